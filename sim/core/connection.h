// A simulated TCP connection: one ordered stream of messages in each direction.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include <holdfast/redis_client.h>

#include "reports/history/event.h"
#include "sim/core/kernel.h"
#include "sim/core/node.h"
#include "sim/core/ring.h"
#include "sim/core/sim_time.h"

namespace holdfast::sim {

struct Link;

// The client end of a connection.
class ConnectionListener {
 public:
  virtual void on_message() = 0;  // One more message is ready for Network::read().

 protected:
  ~ConnectionListener() = default;
};

struct Request {
  enum class Kind : std::uint8_t { connect, command, close };
  SimTime due{};
  Kind kind = Kind::command;
  bool bypasses_partition = false;
  std::uint32_t log_id = 0;  // See MessageLog.
  Command command = {};
  SimTime sent{};
};

// The base of a message between servers that is not RESP, such as a snapshot. It is immutable once
// sent, and the receiver knows its type from the protocol.
struct Payload {};

struct Response {
  enum class Kind : std::uint8_t {
    accepted,
    refused,
    reply,
    push,    // An out-of-band message, such as a pub/sub message.
    closed,  // `reply.text` holds the reason.
  };
  SimTime due{};
  Kind kind = Kind::reply;
  bool bypasses_partition = false;
  std::uint32_t log_id = 0;  // See MessageLog.
  Reply reply = {};
  std::shared_ptr<const Payload> payload = {};  // If set, a push carries this instead of `reply`.
};

// One direction of a connection. Holds the unread messages, followed by those still in flight.
template <class Message>
class Stream {
 public:
  bool in_flight() const { return arrived_ < messages_.size(); }
  Message& next_in_flight() { return messages_[arrived_]; }
  void arrive() {
    ++arrived_;
    lost_at.reset();
  }
  bool empty() const { return messages_.empty(); }
  std::size_t size() const { return messages_.size(); }
  Message& operator[](std::size_t index) { return messages_[index]; }

  // Appends a message, and delays it if it would overtake an earlier one.
  void push(Message&& message) {
    if (message.due < last_due_) message.due = last_due_;
    last_due_ = message.due;
    messages_.push_back(std::move(message));
  }
  Message take() {  // Removes the oldest unread message.
    --arrived_;
    return messages_.pop_front();
  }
  void truncate(std::size_t size) {
    messages_.truncate(size);
    if (arrived_ > size) arrived_ = size;
    if (arrived_ < size) return;
    last_due_ = SimTime{};
    lost_at.reset();
  }
  void drop_in_flight(Kernel& kernel) {  // Keeps the messages that have arrived.
    kernel.cancel(event);
    truncate(arrived_);
  }
  void discard(Kernel& kernel) {  // Drops all messages and cancels their delivery.
    kernel.cancel(event);
    truncate(0);
  }

  EventId event = {};                   // The event that delivers next_in_flight().
  std::optional<SimTime> lost_at = {};  // When a partition first swallowed next_in_flight().

 private:
  Ring<Message> messages_;
  std::size_t arrived_ = 0;
  SimTime last_due_{};
};

struct Connection {
  std::uint32_t index = 0;               // The position in the network's connection pool.
  Link* link = nullptr;                  // Null while this pool entry is unused.
  ConnectionListener* client = nullptr;  // Null once the client has closed the connection.
  history::NodeId address = 0;           // The address that the client connected to.
  std::uint16_t port = 0;                // See Node::open_session_on().
  SessionId session = 0;                 // 0 before the server accepts and after it closes.
  bool server_done = false;              // The server end is closed.
  bool ends_in_order = false;     // The server has closed it with FIN, and no reset has followed.
  bool resetting = false;         // A reset is on its way to the client; replies are discarded.
  bool dropping_replies = false;  // A reply was dropped, so all later replies are dropped too.
  bool stalled = false;           // See PartitionMode::stall.
  std::size_t awaited = 0;        // The responses that the client has yet to get.
  std::vector<std::size_t> open_exchanges;  // Indices into Network::exchanges().
  Stream<Request> requests;
  Stream<Response> responses;
};

}  // namespace holdfast::sim
