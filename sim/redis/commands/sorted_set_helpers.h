// Helpers that several sorted set commands share.
#pragma once

#include <algorithm>
#include <string_view>

#include "sim/redis/commands/command.h"

namespace holdfast::sim::redis {

void set_score(Value& set, std::string_view name, double score, const EncodingLimits& limits);

// Appends a member to the array reply. In RESP3, `paired` nests the name and score in an array.
void reply_member(Execution& run, const SortedSet::Member& member, bool with_score, bool paired);

// Pops up to `count` members from one end, calls emit(member) for each, and signals the change.
template <class Emit>
void pop_members(Execution& run, Entry& entry, bool highest, std::size_t count, Emit emit) {
  SortedSet& set = entry.value.sorted;
  count = std::min(count, set.size());
  const std::size_t first = highest ? set.size() - count : 0;
  for (std::size_t i = 0; i < count; ++i) {
    emit(set[highest ? set.size() - 1 - i : i]);
  }
  set.erase_ranks(first, count);
  run.data.collection_modified(entry, EventClass::sorted_set, highest ? "zpopmax" : "zpopmin");
}

}  // namespace holdfast::sim::redis
