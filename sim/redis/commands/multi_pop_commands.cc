// LMPOP, ZMPOP, BLMPOP, BZMPOP: take several items from the first of several keys that has any.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include "sim/redis/clients/blocking.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/commands/list_ends.h"
#include "sim/redis/keys/sorted_set_scores.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

// numkeys key... LEFT|RIGHT|MIN|MAX [COUNT n]
struct MultiPop {
  std::vector<std::string_view> keys;
  bool from_end = false;  // RIGHT, MAX
  std::int64_t count = 1;
};

bool read_side(Execution& run, std::size_t index, ValueType type, bool& from_end) {
  const bool list = type == ValueType::list;
  from_end = same_word(run[index], list ? "right" : "max");
  if (from_end || same_word(run[index], list ? "left" : "min")) return true;
  run.syntax_error();
  return false;
}

// From the argument `index` on; false after an error answer.
bool read_multi_pop(Execution& run, std::size_t index, ValueType type, MultiPop& wanted) {
  constexpr std::int64_t kHighestCount = std::numeric_limits<std::int64_t>::max();
  std::int64_t keys = 0;
  if (!run.integer_between(index, 1, kHighestCount, keys, "ERR numkeys should be greater than 0")) {
    return false;
  }
  const std::size_t first = index + 1;
  if (static_cast<std::size_t>(keys) >= run.size() - first) return run.syntax_error(), false;
  const std::size_t side = first + static_cast<std::size_t>(keys);
  for (std::size_t i = first; i < side; ++i) wanted.keys.push_back(run[i]);
  if (!read_side(run, side, type, wanted.from_end)) return false;
  for (std::size_t i = side + 1; i < run.size(); i += 2) {
    const bool again = i != side + 1;
    if (again || !same_word(run[i], "count") || i + 1 == run.size()) {
      return run.syntax_error(), false;
    }
    if (!run.integer_between(i + 1, 1, kHighestCount, wanted.count,
                             "ERR count should be greater than 0")) {
      return false;
    }
  }
  return true;
}

void take_items(Execution& run, Entry& entry, End end, std::int64_t count, Reply& items) {
  for (std::int64_t taken = 0; taken < count; ++taken) {
    items.elements.push_back(Reply::bulk(end_item(entry, end)));
    drop_end(entry, end);
  }
  run.data.changed(entry, EventClass::list, pop_event(end));
}

void take_members(Execution& run, Entry& entry, bool highest, std::int64_t count, Reply& items) {
  pop_members(
      run, entry, highest, static_cast<std::size_t>(count),
      [&items](const SortedSet::Member& member) { items.elements.push_back(scored_pair(member)); });
}

// True when there was something to take, or an error answer.
bool take_several(Execution& run, ValueType type, const MultiPop& wanted) {
  for (const std::string_view key : wanted.keys) {
    Entry* entry = nullptr;
    if (!run.find(key, type, entry)) return true;
    if (entry == nullptr) continue;
    const auto present = static_cast<std::int64_t>(entry->value.elements());
    const std::int64_t count = std::min(wanted.count, present);
    Reply items = Reply::array({});
    std::string_view word = pop_word(wanted.from_end);
    if (type == ValueType::list) {
      word = wanted.from_end ? "RPOP" : "LPOP";
      take_items(run, *entry, wanted.from_end ? End::tail : End::head, count, items);
    } else {
      take_members(run, *entry, wanted.from_end, count, items);
    }
    run.array();
    run.element(key);
    run.reply.elements.push_back(std::move(items));
    if (Command* effect = run.changed_as(count)) effect->add(word).add(key).add(count);
    return true;
  }
  return false;
}

void multi_pop(Execution& run, ValueType type) {
  MultiPop wanted;
  if (!read_multi_pop(run, 1, type, wanted)) return;
  if (!take_several(run, type, wanted)) run.no_array();
}
void lmpop(Execution& run) { multi_pop(run, ValueType::list); }
void zmpop(Execution& run) { multi_pop(run, ValueType::sorted_set); }

// The side and the count stand behind the keys.
Command several_from(const Command& command, std::string_view key) {
  Command again{command[0], "0", "1", key};
  const auto side = static_cast<std::size_t>(3 + *parse_integer(command[2]));
  for (std::size_t i = side; i < command.size(); ++i) again.add(command[i]);
  return again;
}

void blocking_multi_pop(Execution& run, ValueType type) {
  MultiPop wanted;
  std::int64_t timeout_ms = 0;
  if (!read_multi_pop(run, 2, type, wanted) || !read_timeout(run, run[1], timeout_ms)) return;
  if (take_several(run, type, wanted)) return;
  block_for_keys(run, {type, wanted.keys, several_from, timeout_ms});
}
void blmpop(Execution& run) { blocking_multi_pop(run, ValueType::list); }
void bzmpop(Execution& run) { blocking_multi_pop(run, ValueType::sorted_set); }

constexpr CommandSpec kMultiPopCommands[] = {
    {"lmpop", -4, kWrites | kCountsKeysFirst | kSince70, 0, 0, 0, lmpop},
    {"zmpop", -4, kWrites | kCountsKeysFirst | kSince70, 0, 0, 0, zmpop},
    {"blmpop", -5, kWrites | kBlocking | kCountsKeysSecond | kSince70, 0, 0, 0, blmpop},
    {"bzmpop", -5, kWrites | kBlocking | kCountsKeysSecond | kSince70, 0, 0, 0, bzmpop},
};

}  // namespace

std::span<const CommandSpec> multi_pop_commands() { return kMultiPopCommands; }

}  // namespace holdfast::sim::redis
