#include "sim/redis/store/observed_keys.h"

namespace holdfast::sim::redis {

void ObservedKeys::capture(Dataset& data, std::string_view key) {
  Entry& entry = data.intern(key);
  if (entry.watch == 0) return;
  for (std::size_t i = 0; i < count_; ++i) {
    if (keys_[i].entry == &entry) return;
  }

  if (count_ == keys_.size()) keys_.emplace_back();
  Before& before = keys_[count_++];
  before.entry = &entry;
  before.value.clear();
  before.deadline = -1;

  if (!entry.present() || data.is_expired(entry)) return;
  before.value.assign(entry.value.text);
  before.deadline = data.describe(entry).deadline;
}

void ObservedKeys::report(const Dataset& data, const Command& command,
                          ServerObserver& observer) const {
  for (std::size_t i = 0; i < count_; ++i) {
    const Before& before = keys_[i];
    ServerObserver::Key key = data.describe(*before.entry);
    key.value = before.value;
    key.deadline = before.deadline;
    observer.command_executed(key, command, before.entry->changed_by == data.command());
  }
}

}  // namespace holdfast::sim::redis
