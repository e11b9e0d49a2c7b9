// Commands that find, rename and delete keys.
#include <algorithm>
#include <array>
#include <utility>

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/scan.h"
#include "sim/redis/commands/set_options.h"
#include "sim/redis/text/glob.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void del(Execution& run) {
  std::int64_t count = 0;
  for (std::size_t i = 1; i < run.size(); ++i) {
    Entry* entry = run.data.find_no_touch(run[i]);
    if (entry == nullptr) continue;
    run.data.remove(*entry);
    run.data.signal_modified(*entry, EventClass::generic, "del");
    ++count;
  }
  if (count > 0) run.propagate_verbatim(count);
  run.number(count);
}

void exists(Execution& run) {
  std::int64_t count = 0;
  for (std::size_t i = 1; i < run.size(); ++i) {
    count += run.data.read_no_touch(run[i]) != nullptr ? 1 : 0;
  }
  run.number(count);
}

void type(Execution& run) {
  const Entry* entry = run.data.read_no_touch(run[1]);
  run.status(type_name(entry == nullptr ? ValueType::none : entry->value.type));
}

// Lists keys in insertion order. Redis does not guarantee any order.
void keys(Execution& run) {
  run.array();
  run.data.keys().each([&run](const Entry& entry) {
    if (!run.data.is_expired(entry) && matches_glob(run[1], entry.name)) run.element(entry.name);
  });
}

void scan(Execution& run) {
  ScanOptions options{.cursor = read_cursor(run[1])};
  read_scan_options(run, 2, true, options);
  Reply& found = begin_scan_reply(run);
  const Keyspace& all = run.data.keys();
  const auto visit = [&](std::size_t slot) {
    if (!all[slot].present()) return false;
    if (!options.matches(all[slot].name)) return true;
    const std::string& name = all[slot].name;
    const Entry* entry = options.type ? run.data.read_no_touch(name) : run.data.find_no_touch(name);
    if (entry == nullptr) return true;
    if (!options.type || equals_lowercase(*options.type, type_name(entry->value.type))) {
      found.elements.push_back(Reply::bulk(entry->name));
    }
    return true;
  };
  set_next_cursor(run, scan_slots(
                           all.size(), options,
                           [&all](std::size_t slot) { return all[slot].sequence; }, visit));
}

void rename_generic(Execution& run, bool only_new) {
  Entry* source = run.data.find(run[1]);
  if (source == nullptr) return run.error("ERR no such key");
  if (run[1] == run[2]) return only_new ? run.number(0) : run.ok();
  if (only_new && run.data.find(run[2]) != nullptr) return run.number(0);
  run.data.find_no_touch(run[2]);  // Deletes the destination if it has expired.
  const std::int64_t deadline = source->deadline_ms;
  Value value = source->value;
  run.data.remove(*source);
  Entry& target = run.data.set_value(run[2], std::move(value), deadline);
  run.data.signal_modified(*source, EventClass::generic, "rename_from");
  run.data.signal_modified(target, EventClass::generic, "rename_to");
  run.propagate_verbatim();
  only_new ? run.number(1) : run.ok();
}

void rename(Execution& run) { rename_generic(run, false); }

void renamenx(Execution& run) { rename_generic(run, true); }

// -- Compare-and-delete without a script: DELEX (Redis 8.4, Valkey 9.2) and DELIFEQ (Valkey 9)

void delifeq(Execution& run) {
  Entry* entry = run.find(run[1], ValueType::string);
  if (entry == nullptr || entry->value.text != run[2]) return run.number(0);
  run.delete_key(*entry);
  run.number(1);
}

// Valkey needs a condition, and checks it first, and Redis only once it has found a string.
void delex(Execution& run) {
  const auto parse = [&run] { return parse_options(run, 2, run.size(), SetOptions::kComparisons); };
  const bool is_valkey = run.process.version().is_valkey();
  if (is_valkey && run.size() < 4) return run.wrong_arity();
  if (is_valkey) parse();
  if (run.size() != 2 && run.size() != 4) return run.wrong_arity();
  Entry* entry = is_valkey ? run.find(run[1], ValueType::string) : run.data.find(run[1]);
  if (entry == nullptr) return run.number(0);
  if (run.size() == 4) {
    if (entry->value.type != ValueType::string) {
      return run.error("ERR Key should be of string type if conditions are specified");
    }
    const auto is_condition = [&](const char* name) { return equals_lowercase(run[2], name); };
    if (std::ranges::none_of(std::array{"ifeq", "ifne", "ifdeq", "ifdne"}, is_condition)) {
      return run.error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    }
    if (!meets_comparison(run, parse(), entry->value.text)) return run.number(0);
  }
  run.delete_key(*entry);
  run.number(1);
}

constexpr CommandSpec kKeyCommands[] = {
    {"rename", 3, kWrites, 1, 2, 1, rename},
    {"renamenx", 3, kWrites | kFast, 1, 2, 1, renamenx},
    {"del", -2, kWrites, 1, -1, 1, del},
    {"unlink", -2, kWrites | kFast, 1, -1, 1, del},
    {"exists", -2, kReads | kFast, 1, -1, 1, exists},
    {"type", 2, kReads | kFast, 1, 1, 1, type},
    {"keys", 2, kReads, 0, 0, 0, keys},
    {"scan", -2, kReads, 0, 0, 0, scan},
    {"delex", -2, kWrites | kFast | kSince84, 1, 1, 1, delex},
    {"delifeq", 3, kWrites | kFast | kValkey9, 1, 1, 1, delifeq},
};

}  // namespace

std::span<const CommandSpec> key_commands() { return kKeyCommands; }

}  // namespace holdfast::sim::redis
