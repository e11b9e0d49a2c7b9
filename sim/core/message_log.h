// Records when messages are sent and when they arrive, for the arrows of a timeline. The log only
// observes, so it cannot change a run.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include <holdfast/redis_client.h>

#include "reports/history/history.h"
#include "sim/core/kernel.h"

namespace holdfast::sim {

class MessageLog {
 public:
  static constexpr std::size_t kCapacity = 20'000;

  // In a run with more than kCapacity messages, keeps those around the time `focus`.
  MessageLog(const Kernel& kernel, history::Nanos focus) : kernel_(kernel), focus_(focus) {}

  // Adds a message that is sent now and returns its id. The other functions ignore the id 0.
  std::uint32_t sent(history::Message message);
  void append(std::uint32_t id, const Command& command);  // Adds to a replication message's text.
  void arrived(std::uint32_t id);
  // Returns the messages that have a text. Those that took longer than `max_latency` are overdue.
  std::vector<history::Message> finish(Duration max_latency);

 private:
  history::Nanos now() const { return kernel_.now().time_since_epoch().count(); }

  const Kernel& kernel_;
  history::Nanos focus_;
  std::deque<history::Message> messages_;
  std::uint32_t first_id_ = 1;
};

// Return a short text for a message. Long values, such as scripts, are truncated.
std::string message_text(const Command& command);
std::string message_text(const Reply& reply);

}  // namespace holdfast::sim
