// Publishes keyspace notifications as set by notify-keyspace-events (conformance case E23).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sim/redis/store/key_listener.h"

namespace holdfast::sim::redis {

class PubSub;

class KeyspaceEvents {
 public:
  explicit KeyspaceEvents(PubSub& pubsub) : pubsub_(pubsub) {}

  // Normalizes a notify-keyspace-events value: sorts the letters and uses "A" where possible.
  // Returns nullopt if a letter is invalid.
  static std::optional<std::string> canonical(std::string_view letters);
  static std::string for_config_get(std::string canonical);  // Omits "n" after "A", like Redis.
  void configure(std::string_view letters);                  // Takes a result of canonical().
  bool is_enabled() const { return classes_ != 0; }

  void publish(const Entry& entry, EventClass kind, std::string_view event);

 private:
  PubSub& pubsub_;
  std::uint32_t classes_ = 0;
};

}  // namespace holdfast::sim::redis
