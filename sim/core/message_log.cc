#include "sim/core/message_log.h"

#include <algorithm>
#include <utility>

namespace holdfast::sim {
namespace {

constexpr std::size_t kMaxValueBytes = 24, kMaxTextBytes = 120;

std::string abbreviated(std::string_view text, std::size_t bytes) {
  const std::size_t end = std::min(text.find_first_of("\r\n"), bytes);
  return std::string(text.substr(0, end)) + (end < text.size() ? "..." : "");
}

}  // namespace

std::uint32_t MessageLog::sent(history::Message message) {
  if (messages_.size() == kCapacity) {
    if (messages_[kCapacity / 2].sent >= focus_) return 0;
    messages_.pop_front();
    ++first_id_;
  }
  message.sent = now();
  messages_.push_back(std::move(message));
  return first_id_ + static_cast<std::uint32_t>(messages_.size()) - 1;
}

void MessageLog::append(std::uint32_t id, const Command& command) {
  if (id < first_id_) return;
  for (const char* const bookkeeping : {"PING", "SELECT", "MULTI", "EXEC", "REPLCONF", "PUBLISH"}) {
    if (command[0] == bookkeeping) return;
  }
  std::string& text = messages_[id - first_id_].text;
  text = abbreviated(text + (text.empty() ? "" : "; ") + message_text(command), kMaxTextBytes);
}

void MessageLog::arrived(std::uint32_t id) {
  if (id >= first_id_) messages_[id - first_id_].arrived = now();
}

std::vector<history::Message> MessageLog::finish(Duration max_latency) {
  std::vector<history::Message> all;
  for (history::Message& message : messages_) {
    const history::Nanos end = message.arrived < 0 ? now() : message.arrived;
    message.overdue = end - message.sent > max_latency.count();
    if (!message.text.empty()) all.push_back(std::move(message));
  }
  return all;
}

std::string message_text(const Command& command) {
  std::string text;
  for (std::size_t i = 0; i < command.size(); ++i) {
    text += (i == 0 ? "" : " ") + abbreviated(command[i], kMaxValueBytes);
  }
  return abbreviated(text, kMaxTextBytes);
}

std::string message_text(const Reply& reply) {
  if (reply.is_nil()) return "nil";
  if (reply.type == Reply::Type::integer || reply.type == Reply::Type::boolean) {
    return std::to_string(reply.integer);
  }
  std::string text = reply.text;
  for (const Reply& element : reply.elements) {
    text += (text.empty() ? "" : ", ") + message_text(element);
  }
  return text.empty() ? "(empty)" : abbreviated(text, kMaxTextBytes);
}

}  // namespace holdfast::sim
