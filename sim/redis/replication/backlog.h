// The replication offset and the backlog of recent commands, which serves partial resyncs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <holdfast/redis_client.h>

namespace holdfast::sim::redis {

// Returns the size of the command's RESP encoding, in bytes.
std::int64_t wire_size(const Command& command);

class Backlog {
 public:
  void set_capacity(std::int64_t bytes) { capacity_ = bytes; }  // repl-backlog-size

  // Empties the backlog and sets the offset.
  void restart(std::int64_t offset);
  void append(const Command& command);

  std::int64_t offset() const { return offset_; }
  std::int64_t begins_after() const { return begins_after_; }
  // Returns true if a replica at `offset` can continue with a partial resync.
  bool covers(std::int64_t offset) const;
  // Visits every command after `offset`.
  template <class Visitor>
  void after(std::int64_t offset, Visitor visit) const {
    for (std::size_t i = 0; i < used_; ++i) {
      if (records_[i].end > offset) visit(records_[i].command);
    }
  }

  std::string replid;  // The id of the stream. It is empty until the first sync.
  int database = 0;    // The database of the stream's last SELECT.

 private:
  struct Record {
    std::int64_t end = 0;  // The offset just after this command.
    Command command;
  };
  void trim();

  std::int64_t capacity_ = 1 << 20;
  std::int64_t offset_ = 0;
  std::int64_t begins_after_ = 0;
  std::vector<Record> records_;  // Only the first used_ are valid.
  std::size_t used_ = 0;
};

}  // namespace holdfast::sim::redis
