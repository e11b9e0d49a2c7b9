// BLPOP, BRPOP, BLMOVE, BRPOPLPUSH, BZPOPMIN, BZPOPMAX: take from a list or a sorted set, or wait
// until there is something (FID-E21).
#include <vector>

#include "sim/redis/clients/blocking.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/commands/list_ends.h"
#include "sim/redis/keys/sorted_set_scores.h"

namespace holdfast::sim::redis {

namespace {

std::string take(Entry& entry, End end) {
  std::string item = end_item(entry, end);
  drop_end(entry, end);
  return item;
}

Command pop_from(const Command& command, std::string_view key) {
  return Command{command[0], key, "0"};
}

// use(entry, key) for the first of the keys that there is, behind its name in the answer.
template <class Use>
void take_first(Execution& run, ValueType type, Use use) {
  std::int64_t timeout_ms = 0;
  if (!read_timeout(run, run[run.size() - 1], timeout_ms)) return;
  std::vector<std::string_view> keys;
  for (std::size_t i = 1; i + 1 < run.size(); ++i) {
    keys.push_back(run[i]);
    Entry* entry = nullptr;
    if (!run.find(run[i], type, entry)) return;
    if (entry == nullptr) continue;
    run.array();
    run.element(run[i]);
    return use(*entry, run[i]);
  }
  block_for_keys(run, {type, keys, pop_from, timeout_ms});
}

void pop(Execution& run, End end) {
  take_first(run, ValueType::list, [&](Entry& entry, std::string_view key) {
    run.element(take(entry, end));
    run.data.changed(entry, EventClass::list, pop_event(end));
    if (Command* effect = run.changed_as())
      effect->add(end == End::tail ? "RPOP" : "LPOP").add(key);
  });
}
void blpop(Execution& run) { pop(run, End::head); }
void brpop(Execution& run) { pop(run, End::tail); }

void pop_scored(Execution& run, bool highest) {
  take_first(run, ValueType::sorted_set, [&](Entry& entry, std::string_view key) {
    pop_members(run, entry, highest, 1,
                [&run](const SortedSet::Member& member) { show_member(run, member, true, false); });
    if (Command* effect = run.changed_as()) effect->add(pop_word(highest)).add(key);
  });
}
void bzpopmin(Execution& run) { pop_scored(run, false); }
void bzpopmax(Execution& run) { pop_scored(run, true); }

struct Move {
  std::string_view from;
  std::string_view to;
  End take;
  End put;
};

Command same_again(const Command& command, std::string_view) { return command; }

void move(Execution& run, const Move& move) {
  std::int64_t timeout_ms = 0;
  if (!read_timeout(run, run[run.size() - 1], timeout_ms)) return;
  Entry* source = nullptr;
  if (!run.find(move.from, ValueType::list, source)) return;
  if (source == nullptr && cannot_block(run)) return;  // nil
  if (source == nullptr) {
    return block_for_keys(run, {ValueType::list, {&move.from, 1}, same_again, timeout_ms});
  }
  Entry* target = nullptr;
  if (!run.find(move.to, ValueType::list, target)) return;
  const std::string item = take(*source, move.take);
  Entry& list = run.data.open(move.to, ValueType::list);
  push_item(run, list, move.put, item);
  run.data.touched(list, EventClass::list, push_event(move.put));
  run.data.changed(*source, EventClass::list, pop_event(move.take));
  run.bulk(item);
  if (Command* effect = run.changed_as()) {
    const auto word = [](End end) { return end == End::tail ? "right" : "left"; };
    effect->add("LMOVE").add(move.from).add(move.to).add(word(move.take)).add(word(move.put));
  }
}

void blmove(Execution& run) {
  Move wanted{run[1], run[2], End::head, End::head};
  if (!read_end(run, 3, wanted.take) || !read_end(run, 4, wanted.put)) return;
  move(run, wanted);
}

void brpoplpush(Execution& run) { move(run, {run[1], run[2], End::tail, End::head}); }

constexpr std::uint32_t kPops = kWrites | kNotInScript | kBlocking;
constexpr CommandSpec kBlockingCommands[] = {
    {"blpop", -3, kPops, 1, -2, 1, blpop},
    {"brpop", -3, kPops, 1, -2, 1, brpop},
    {"blmove", 6, kPops | kGrows, 1, 2, 1, blmove},
    {"brpoplpush", 4, kPops | kGrows, 1, 2, 1, brpoplpush},
    {"bzpopmin", -3, kPops | kFast, 1, -2, 1, bzpopmin},
    {"bzpopmax", -3, kPops | kFast, 1, -2, 1, bzpopmax},
};

}  // namespace

std::span<const CommandSpec> blocking_commands() { return kBlockingCommands; }

}  // namespace holdfast::sim::redis
