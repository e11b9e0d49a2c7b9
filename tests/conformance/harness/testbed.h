// The servers and client connections of one case, either real or simulated.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include <holdfast/redis_client.h>

#include "tests/conformance/harness/case.h"

namespace holdfast::conformance {

// Servers with RDB persistence save after one second, which keeps the cases short.
inline constexpr const char* kSavePoints = "1 1";

// The result of waiting for a reply.
struct Response {
  enum class Kind : std::uint8_t {
    reply,
    no_reply,  // No reply arrived before the timeout.
    closed,    // The server closed the connection.
    refused,   // The server is not running.
  };
  Kind kind = Kind::no_reply;
  Reply reply = {};
  Duration at{};  // Arrival time, by Testbed::now().
};

enum class LinkDirection : std::uint8_t { to_server, to_client };

class Testbed {
 public:
  Testbed() = default;
  Testbed(const Testbed&) = delete;
  Testbed& operator=(const Testbed&) = delete;
  virtual ~Testbed() = default;

  virtual bool exact() const = 0;  // Returns true if simulated, where times need no tolerance.
  virtual Duration now() = 0;      // Returns host time or simulated time.
  virtual void sleep(Duration time) = 0;

  // Sends the commands in one write.
  virtual void send(const Connection& connection, std::span<const Command> commands) = 0;
  // Sends a command without its last few bytes.
  virtual void send_partial(const Connection& connection, const Command& command) = 0;
  virtual Response receive(const Connection& connection, Duration timeout) = 0;
  // Closes the client's end with FIN or, if `reset`, with RST. Discards unread replies.
  virtual void close(const Connection& connection, bool reset) = 0;
  // Returns true if a TCP connection to the server can be established.
  virtual bool connects(const Connection& connection) = 0;
  virtual void hold_link(const Connection& connection, LinkDirection way, bool held) = 0;
  virtual void drop_next_reply(const Connection& connection) = 0;  // Also resets the connection.

  // The remaining functions act on servers.
  virtual void step_clock(std::string_view node, Duration by) = 0;
  virtual void set_clock_rate(std::string_view node, std::int64_t ppm) = 0;
  virtual void pause(std::string_view node, bool paused) = 0;
  virtual void kill(std::string_view node) = 0;
  // Marks the current AOF contents as durable. On a real server, lose_power() cuts off the rest.
  virtual void mark_synced(std::string_view node) = 0;
  virtual void lose_power(std::string_view node) = 0;
  // Removes the last `bytes` from the AOF of a stopped server.
  virtual void truncate_aof(std::string_view node, std::int64_t bytes) = 0;
  virtual void fail_saves(std::string_view node) = 0;  // Makes RDB saves fail.
  virtual void restart(std::string_view node, Persistence persistence) = 0;
  virtual void promote(std::string_view node) = 0;
  virtual void follow(std::string_view node, std::string_view master) = 0;
  virtual void hold_stream(std::string_view replica, bool held) = 0;
  virtual void break_replication(std::string_view replica, bool cut) = 0;
  virtual std::int64_t offset(std::string_view node) = 0;  // Returns the replication offset.
  virtual void slow_fsync(std::string_view node, Duration by) = 0;  // Delays every later fsync.
  // Partitions a node from all other nodes, but not from clients. Held messages are delivered when
  // the partition heals. Requires a Sentinel or cluster topology.
  virtual void isolate(std::string_view node, bool isolated) = 0;
  virtual std::uint16_t port(std::string_view node) = 0;  // Returns 0 for an unknown node.
};

}  // namespace holdfast::conformance
