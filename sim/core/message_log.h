// Records when messages are sent and when they arrive, and what the servers do with commands, for
// timelines and explanations. The log only observes, so it cannot change a run.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/redis_client.h>

#include "reports/history/history.h"
#include "sim/core/kernel.h"
#include "sim/core/node.h"

namespace holdfast::sim {

// Remembers the scripts that clients send, so that an EVALSHA can be shown by its source.
class ScriptSources {
 public:
  // Returns the shortened source of the script that `command` runs or loads, or "".
  std::string source_of(const Command& command);

 private:
  std::map<std::string, std::string> by_hash_;
};

class MessageLog {
 public:
  static constexpr std::size_t kCapacity = history::kMostMessages;

  // If `focus` is set, keeps only the kCapacity messages around that time.
  MessageLog(const Kernel& kernel, std::optional<history::Nanos> focus)
      : kernel_(kernel), focus_(focus) {}

  // Adds a message that is sent now and returns its id. The other functions ignore the id 0.
  std::uint32_t sent(history::Message message);
  std::uint32_t sent(history::ActorId client, history::NodeId node, const Command& command);
  std::uint32_t sent(history::ActorId client, history::NodeId node, const Reply& reply);
  void append(std::uint32_t id, const Command& command);  // Adds to a replication message's text.
  void arrived(std::uint32_t id);

  // Who has sent a driver's command, as far as the simulation has seen that.
  struct Origin {
    history::Sender sender = {};
    history::Witness witness = history::Witness::none;
  };
  // Each of the next commands takes one of these.
  void set_origins(std::vector<Origin> origins) {
    origins_ = std::move(origins);
    next_origin_ = 0;
  }

  // These follow a client's command through a server, in this order.
  using Session = std::pair<history::NodeId, SessionId>;
  void opened(Session session) { unanswered_.erase(session); }  // Servers reuse session ids.
  void delivered(Session session, std::uint32_t id);
  void runs(Session session, const Command& command, std::uint32_t number, bool writes);
  // Adds a command that the node's running script or transaction has called.
  void called(history::NodeId node, const Command& command, const Reply& reply, bool writes);
  // Gives the reply to the session's oldest unanswered command, and returns that command's id.
  std::uint32_t replied(Session session, const Reply& reply);
  void answers(std::uint32_t reply, std::uint32_t command) { commands_[reply] = command; }

  // Moves the messages that have a text into `history`. Those that took longer than `max_latency`
  // are overdue.
  void finish(Duration max_latency, history::History& history);

 private:
  history::Nanos now() const { return kernel_.now().time_since_epoch().count(); }
  // Returns a dummy for the id 0, and for a message that was discarded.
  history::Message& at(std::uint32_t id) {
    return id < first_id_ ? discarded_ : messages_[id - first_id_];
  }

  const Kernel& kernel_;
  std::optional<history::Nanos> focus_;
  std::deque<history::Message> messages_;
  std::uint32_t first_id_ = 1;
  history::Message discarded_;
  ScriptSources scripts_;
  std::vector<Origin> origins_;
  std::size_t next_origin_ = 0;
  std::map<Session, std::deque<std::uint32_t>> unanswered_;
  std::map<history::NodeId, std::uint32_t> running_;  // The command that each node began last.
  std::map<std::uint32_t, std::uint32_t> commands_;   // Maps a reply's id to its command's id.
};

// Return a short text for a message, in printable ASCII. Long keys lose their middle, and
// values are as in history::value_text().
std::string message_text(const Command& command);
std::string message_text(const Reply& reply);

// Adds an entry to Message::calls. Keeps the first and the last few calls of a long script.
void add_call(history::Message& message, std::string text);

}  // namespace holdfast::sim
