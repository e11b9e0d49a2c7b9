// The messages that a master has sent and its replica has not yet read. Their memory is reused.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <holdfast/redis_client.h>

#include "sim/core/message_log.h"
#include "sim/core/sim_time.h"
#include "sim/redis/persistence/snapshot.h"

namespace holdfast::sim::redis {

struct Message {
  enum class Kind : std::uint8_t {
    effects,   // The writes of one command, script or transaction.
    resume,    // +CONTINUE and the commands that the replica missed.
    snapshot,  // +FULLRESYNC and the whole dataset.
  };
  Kind kind = Kind::effects;
  std::uint32_t log_id = 0;  // See MessageLog.
  SimTime departure{};       // When the message leaves the master's output buffer.
  SimTime arrival{};
  std::string replid;       // Set for `resume` and `snapshot`.
  std::int64_t offset = 0;  // The replication offset of the snapshot.
  std::unique_ptr<Snapshot> data;
  int database = 0;               // The database selected in the stream after the snapshot.
  std::vector<Command> commands;  // Only the first `count` are valid.
  std::size_t count = 0;
  MessageLog* log = nullptr;  // Null unless messages are recorded.

  void add(const Command& command) {
    if (count == commands.size()) commands.emplace_back();
    commands[count++] = command;
    if (log != nullptr) log->append(log_id, command);
  }
};

class Inbox {
 public:
  bool empty() const { return first_ == end_; }
  Message& front() { return messages_[first_]; }
  Message& add(Message::Kind kind, SimTime departure, SimTime arrival) {
    if (end_ == messages_.size()) messages_.emplace_back();
    Message& message = messages_[end_++];
    message.kind = kind;
    message.departure = departure;
    message.arrival = arrival;
    message.count = 0;
    return message;
  }
  Message& back() { return messages_[end_ - 1]; }
  void pop() {
    if (++first_ == end_) clear();
  }
  void clear() { first_ = end_ = 0; }
  // Drops the first message that has not left the master by `now`, and all later ones.
  void drop_unsent(SimTime now) {
    for (std::size_t i = first_; i < end_; ++i) {
      if (messages_[i].departure > now) end_ = i;
    }
  }
  bool has_handshake() const {
    for (std::size_t i = first_; i < end_; ++i) {
      if (messages_[i].kind != Message::Kind::effects) return true;
    }
    return false;
  }

 private:
  std::vector<Message> messages_;
  std::size_t first_ = 0;
  std::size_t end_ = 0;
};

}  // namespace holdfast::sim::redis
