#include "sim/redis/clients/keyspace_events.h"

#include "sim/redis/clients/pubsub.h"
#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

namespace {

// The letters in CONFIG GET order. "A" is an alias for the first kClassesInAll of them.
constexpr std::string_view kEventLetters = "g$lshzxetdnKEm";
constexpr std::size_t kClassesInAll = 10;
constexpr std::uint32_t kAll = (1U << kClassesInAll) - 1;

std::optional<std::uint32_t> parse(std::string_view letters) {
  std::uint32_t classes = 0;
  for (const char letter : letters) {
    const std::size_t at = kEventLetters.find(letter);
    if (letter == 'A') {
      classes |= kAll;
    } else if (at != std::string_view::npos) {
      classes |= 1U << at;
    } else {
      return std::nullopt;
    }
  }
  return classes;
}

bool has(std::uint32_t classes, char letter) {
  return (classes >> kEventLetters.find(letter) & 1U) != 0;
}

}  // namespace

std::optional<std::string> KeyspaceEvents::canonical(std::string_view letters) {
  const auto classes = parse(letters);
  if (!classes) return std::nullopt;
  const bool all = (*classes & kAll) == kAll;
  std::string text = all ? "A" : "";
  for (std::size_t i = all ? kClassesInAll : 0; i < kEventLetters.size(); ++i) {
    if ((*classes >> i & 1U) != 0) text.push_back(kEventLetters[i]);
  }
  return text;
}

std::string KeyspaceEvents::for_config_get(std::string canonical) {
  if (canonical.starts_with('A')) std::erase(canonical, 'n');
  return canonical;
}

void KeyspaceEvents::configure(std::string_view letters) {
  classes_ = parse(letters).value_or(0);
  if (!has(classes_, 'K') && !has(classes_, 'E')) classes_ = 0;  // No channel type is enabled.
}

void KeyspaceEvents::publish(const Entry& entry, EventClass kind, std::string_view event) {
  if (!has(classes_, static_cast<char>(kind))) return;
  const auto channel = [&entry](std::string_view space, std::string_view name) {
    std::string text("__");
    text.append(space).append("@").append(IntegerText(entry.database).view()).append("__:");
    return text.append(name);
  };
  if (has(classes_, 'K')) pubsub_.publish(channel("keyspace", entry.name), event);
  if (has(classes_, 'E')) pubsub_.publish(channel("keyevent", event), entry.name);
}

}  // namespace holdfast::sim::redis
