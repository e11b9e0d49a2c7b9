// The blocking pops: BLPOP, BRPOP, BLMOVE, BRPOPLPUSH, BZPOPMIN and BZPOPMAX.
#include <vector>

#include "sim/redis/clients/blocking.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/commands/list_ends.h"
#include "sim/redis/commands/sorted_set_helpers.h"

namespace holdfast::sim::redis {

namespace {

std::string pop_item(Entry& entry, End end) {
  std::string item = end_item(entry, end);
  drop_end(entry, end);
  return item;
}

Command retry_on_key(const Command& command, std::string_view key) {
  return Command{command[0], key, "0"};
}

// Replies with the name of the first existing key and calls visit(entry, key) to pop from it.
// Blocks the client if none of the keys exists.
template <class Visitor>
void pop_first_or_block(Execution& run, ValueType type, Visitor visit) {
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
    return visit(*entry, run[i]);
  }
  block_for_keys(run, {type, keys, retry_on_key, timeout_ms});
}

void blocking_pop(Execution& run, End end) {
  pop_first_or_block(run, ValueType::list, [&](Entry& entry, std::string_view key) {
    run.element(pop_item(entry, end));
    run.data.collection_modified(entry, EventClass::list, pop_event(end));
    if (Command* effect = run.propagate_as())
      effect->add(end == End::tail ? "RPOP" : "LPOP").add(key);
  });
}
void blpop(Execution& run) { blocking_pop(run, End::head); }
void brpop(Execution& run) { blocking_pop(run, End::tail); }

void pop_scored(Execution& run, bool highest) {
  pop_first_or_block(run, ValueType::sorted_set, [&](Entry& entry, std::string_view key) {
    pop_members(run, entry, highest, 1, [&run](const SortedSet::Member& member) {
      reply_member(run, member, true, false);
    });
    if (Command* effect = run.propagate_as()) effect->add(pop_command_name(highest)).add(key);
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

Command retry_unchanged(const Command& command, std::string_view) { return command; }

void move(Execution& run, const Move& move) {
  std::int64_t timeout_ms = 0;
  if (!read_timeout(run, run[run.size() - 1], timeout_ms)) return;
  Entry* source = nullptr;
  if (!run.find(move.from, ValueType::list, source)) return;
  if (source == nullptr && cannot_block(run)) return;  // The reply is nil.
  if (source == nullptr) {
    return block_for_keys(run, {ValueType::list, {&move.from, 1}, retry_unchanged, timeout_ms});
  }
  Entry* target = nullptr;
  if (!run.find(move.to, ValueType::list, target)) return;
  const std::string item = pop_item(*source, move.take);
  Entry& list = run.data.find_or_create(move.to, ValueType::list);
  push_item(run, list, move.put, item);
  run.data.signal_modified(list, EventClass::list, push_event(move.put));
  run.data.collection_modified(*source, EventClass::list, pop_event(move.take));
  run.bulk(item);
  if (Command* effect = run.propagate_as()) {
    const auto word = [](End end) { return end == End::tail ? "right" : "left"; };
    effect->add("LMOVE").add(move.from).add(move.to).add(word(move.take)).add(word(move.put));
  }
}

void blmove(Execution& run) {
  Move request{run[1], run[2], End::head, End::head};
  if (!read_end(run, 3, request.take) || !read_end(run, 4, request.put)) return;
  move(run, request);
}

void brpoplpush(Execution& run) { move(run, {run[1], run[2], End::tail, End::head}); }

constexpr std::uint32_t kPops = kWrites | kNoScript | kBlocking;
constexpr CommandSpec kBlockingCommands[] = {
    {"blpop", -3, kPops, 1, -2, 1, blpop},
    {"brpop", -3, kPops, 1, -2, 1, brpop},
    {"blmove", 6, kPops | kDenyOom, 1, 2, 1, blmove},
    {"brpoplpush", 4, kPops | kDenyOom, 1, 2, 1, brpoplpush},
    {"bzpopmin", -3, kPops | kFast, 1, -2, 1, bzpopmin},
    {"bzpopmax", -3, kPops | kFast, 1, -2, 1, bzpopmax},
};

}  // namespace

std::span<const CommandSpec> blocking_commands() { return kBlockingCommands; }

}  // namespace holdfast::sim::redis
