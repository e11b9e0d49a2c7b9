// Set commands.

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/scan.h"
#include "sim/redis/store/set_members.h"

namespace holdfast::sim::redis {

namespace {

void sadd(Execution& run) {
  Entry& set = run.find_or_create(run[1], ValueType::set);
  std::int64_t added = 0;
  for (std::size_t i = 2; i < run.size(); ++i) {
    added += add_member(set.value, run[i], run.data.limits()) ? 1 : 0;
  }
  if (added > 0) {
    run.data.collection_modified(set, EventClass::set, "sadd");
    run.propagate_verbatim(added);
  }
  run.number(added);
}

constexpr auto srem = remove_members<ValueType::set, EventClass::set, &Value::set>;

bool is_member(const Entry* entry, std::string_view member) {
  return entry != nullptr && entry->value.set.find(member) != nullptr;
}

void sismember(Execution& run) {
  run.number(is_member(run.read(run[1], ValueType::set), run[2]) ? 1 : 0);
}

void smismember(Execution& run) {
  const Entry* entry = run.read(run[1], ValueType::set);
  run.array();
  for (std::size_t i = 2; i < run.size(); ++i) {
    run.reply.elements.push_back(Reply::number(is_member(entry, run[i]) ? 1 : 0));
  }
}

void smembers(Execution& run) {
  const Entry* entry = run.read(run[1], ValueType::set);
  run.set();
  if (entry == nullptr) return;
  for (const std::string_view member : members_in_order(entry->value)) run.element(member);
}

void spop_one(Execution& run, Entry& entry) {
  run.bulk(entry.value.set.pick(run.data.random()).name);
  entry.value.set.erase(run.reply.text);
  if (Command* effect = run.propagate_as()) effect->add("SREM").add(run[1]).add(run.reply.text);
  run.data.collection_modified(entry, EventClass::set, "spop");
}

// Propagates SREM or DEL instead of SPOP, so that replicas remove the same members.
void spop_many(Execution& run, Entry& entry, std::int64_t count) {
  StringSet& set = entry.value.set;
  const bool all = count >= static_cast<std::int64_t>(set.size());
  for (const std::size_t slot :
       set.pick_slots(run.data.random(), static_cast<std::size_t>(count))) {
    run.element(set[slot].name);
  }
  for (const Reply& member : run.reply.elements) {
    set.erase(member.text);
    if (all) continue;
    if (Command* effect = run.propagate_as()) effect->add("SREM").add(run[1]).add(member.text);
  }
  if (all) {
    run.data.count_lookup(&entry);  // Redis calls its SUNION code here, which counts a hit.
    const auto taken = static_cast<std::int64_t>(run.reply.elements.size());
    if (Command* effect = run.propagate_as(taken)) effect->add("DEL").add(run[1]);
  }
  run.data.collection_modified(entry, EventClass::set, "spop");
}

void spop(Execution& run) {
  if (run.size() > 3) return run.syntax_error();
  const bool counted = run.size() == 3;
  const std::int64_t count = counted ? run.non_negative(2) : 1;
  Entry* entry = run.find(run[1], ValueType::set);
  if (counted) run.set();
  if (entry == nullptr) return;
  if (!counted) return spop_one(run, *entry);
  if (count > 0) spop_many(run, *entry, count);
}

void sscan(Execution& run, const Value& value, const ScanOptions& options, Reply& found) {
  const auto emit = [&found](const StringSet::Member& member) {
    found.elements.push_back(Reply::bulk(member.name));
  };
  if (value.large) return set_next_cursor(run, scan_members(value.set, options, emit));
  for (const std::string_view member : members_in_order(value)) {
    if (options.matches(member)) found.elements.push_back(Reply::bulk(member));
  }
}

constexpr CommandSpec kSetCommands[] = {
    {"sadd", -3, kWrites | kDenyOom | kFast, 1, 1, 1, sadd},
    {"srem", -3, kWrites | kFast, 1, 1, 1, srem},
    {"sismember", 3, kReads | kFast, 1, 1, 1, sismember},
    {"smismember", -3, kReads | kFast, 1, 1, 1, smismember},
    {"scard", 2, kReads | kFast, 1, 1, 1, count_elements<ValueType::set>},
    {"smembers", 2, kReads, 1, 1, 1, smembers},
    {"spop", -2, kWrites | kFast, 1, 1, 1, spop},
    {"sscan", -3, kReads, 1, 1, 1, scan_key<ValueType::set, sscan>},
};

}  // namespace

std::span<const CommandSpec> set_commands() { return kSetCommands; }

}  // namespace holdfast::sim::redis
