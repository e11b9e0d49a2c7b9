// Remembers the state of the observed keys that the current command uses. The ServerObserver gets
// that earlier state when the command ends.
#pragma once

#include "sim/redis/store/dataset.h"

namespace holdfast::sim::redis {

class ObservedKeys {
 public:
  void clear() { count_ = 0; }
  // Records the key's value and deadline, unless the key is unobserved or already recorded.
  void capture(Dataset& data, std::string_view key);
  // Calls ServerObserver::command_executed() for each recorded key.
  void report(const Dataset& data, const Command& command, ServerObserver& observer) const;

 private:
  struct Before {
    Entry* entry = nullptr;
    std::int64_t deadline = -1;
    std::string value;
  };

  std::vector<Before> keys_;  // Only the first count_ are valid. The others keep their memory.
  std::size_t count_ = 0;
};

}  // namespace holdfast::sim::redis
