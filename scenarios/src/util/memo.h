// Remembers the results of a pure function across threads.
#pragma once

#include <map>
#include <mutex>

namespace holdfast::util {

template <typename Key, typename Value>
class Memo {
 public:
  // Returns compute(), which runs only if no earlier call with `key` has returned. Other threads
  // wait meanwhile, so it must not use this object.
  Value get(const Key& key, const auto& compute) {
    const std::lock_guard lock(mutex_);
    const auto found = known_.find(key);
    return found != known_.end() ? found->second : (known_[key] = compute());
  }

 private:
  std::mutex mutex_;
  std::map<Key, Value> known_;
};

}  // namespace holdfast::util
