// Remembers for which locks a client has just woken a waiter. The client does not compete with that
// waiter, because a client that reacquires immediately would always be faster.
#pragma once

#include <map>
#include <string>

#include <holdfast/time.h>

namespace holdfast {

class FairnessBackoff {
 public:
  void begin(const std::string& key, Instant now, Duration length) {
    std::erase_if(ends_, [now](const auto& entry) { return entry.second <= now; });
    ends_[key] = now + length;
  }
  // Ends the backoff early, because this client has acquired the lock again.
  void end(const std::string& key) { ends_.erase(key); }
  // Returns when the backoff for `key` ends. That is in the past if there is none.
  Instant until(const std::string& key) const {
    const auto found = ends_.find(key);
    return found == ends_.end() ? Instant::min() : found->second;
  }

 private:
  std::map<std::string, Instant> ends_;
};

}  // namespace holdfast
