// Hash commands, which reentrant and read-write locks use.
#include <cmath>

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/scan.h"
#include "sim/redis/text/float_text.h"
#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

namespace {

// Implements HSET and HMSET, which differ only in their reply.
void hset(Execution& run) {
  if (run.size() % 2 != 0) return run.wrong_arity();
  Entry& hash = run.find_or_create(run[1], ValueType::hash);
  std::int64_t added = 0;
  for (std::size_t i = 2; i + 1 < run.size(); i += 2) {
    added += set_field(hash.value, run[i], run[i + 1], run.data.limits()) ? 1 : 0;
    hash.value.field_deadlines.erase(run[i]);
  }
  run.data.collection_modified(hash, EventClass::hash, "hset");
  run.propagate_verbatim(static_cast<std::int64_t>(run.size() / 2) - 1);
  run.spec.name == "hmset" ? run.ok() : run.number(added);
}

void hsetnx(Execution& run) {
  Entry& hash = run.find_or_create(run[1], ValueType::hash);
  if (run.data.field_of(&hash, run[2]) != nullptr) return run.number(0);
  set_field(hash.value, run[2], run[3], run.data.limits());
  run.data.collection_modified(hash, EventClass::hash, "hset");
  run.propagate_verbatim();
  run.number(1);
}

void hget(Execution& run) {
  const Entry* entry = run.read(run[1], ValueType::hash);
  if (const std::string* value = run.data.field_of(entry, run[2])) run.bulk(*value);
}

void hmget(Execution& run) {
  const Entry* entry = run.read(run[1], ValueType::hash);
  run.array();
  for (std::size_t i = 2; i < run.size(); ++i) {
    const std::string* value = run.data.field_of(entry, run[i]);
    run.reply.elements.push_back(value == nullptr ? Reply() : Reply::bulk(*value));
  }
}

constexpr auto hdel = remove_members<ValueType::hash, EventClass::hash, &Value::fields>;

void hexists(Execution& run) {
  const Entry* entry = run.read(run[1], ValueType::hash);
  run.number(run.data.field_of(entry, run[2]) != nullptr ? 1 : 0);
}

void hstrlen(Execution& run) {
  const Entry* entry = run.read(run[1], ValueType::hash);
  const std::string* value = run.data.field_of(entry, run[2]);
  run.number(value == nullptr ? 0 : static_cast<std::int64_t>(value->size()));
}

void list_fields(Execution& run, bool names, bool values) {
  const Entry* entry = run.read(run[1], ValueType::hash);
  names&& values ? run.map() : run.array();
  if (entry == nullptr) return;
  const FieldTable& fields = entry->value.fields;
  for (std::size_t at = 0; const FieldTable::Member* field = fields.next(at);) {
    if (run.data.has_passed(entry->field_deadline_ms(field->name))) continue;
    if (names) run.element(field->name);
    if (values) run.element(field->value);
  }
}
void hgetall(Execution& run) { list_fields(run, true, true); }
void hkeys(Execution& run) { list_fields(run, true, false); }
void hvals(Execution& run) { list_fields(run, false, true); }

void hincrby(Execution& run) {
  const std::int64_t by = run.integer(3);
  Entry* entry = run.find(run[1], ValueType::hash);
  std::int64_t value = 0;
  if (const std::string* old = run.data.field_of(entry, run[2])) {
    const auto parsed = parse_integer(*old);
    if (!parsed) return run.error("ERR hash value is not an integer");
    value = *parsed;
  }
  if (__builtin_add_overflow(value, by, &value)) {
    return run.error("ERR increment or decrement would overflow");
  }
  Entry& hash = run.data.find_or_create(run[1], ValueType::hash);
  set_field(hash.value, run[2], IntegerText(value).view(), run.data.limits());
  run.data.collection_modified(hash, EventClass::hash, "hincrby");
  run.propagate_verbatim();
  run.number(value);
}

void hincrbyfloat(Execution& run) {
  const auto by = parse_long_double(run[3]);
  if (!by) return run.error("ERR value is not a valid float");
  if (std::isinf(*by)) return run.error("ERR value is NaN or Infinity");
  Entry* entry = run.find(run[1], ValueType::hash);
  long double value = *by;
  if (const std::string* old = run.data.field_of(entry, run[2])) {
    const auto parsed = parse_long_double(*old);
    if (!parsed) return run.error("ERR hash value is not a float");
    value += *parsed;
  }
  if (!std::isfinite(value)) return run.error("ERR increment would produce NaN or Infinity");
  const std::string text = format_long_double(value);
  Entry& hash = run.data.find_or_create(run[1], ValueType::hash);
  set_field(hash.value, run[2], text, run.data.limits());
  run.data.collection_modified(hash, EventClass::hash, "hincrbyfloat");
  if (Command* effect = run.propagate_as()) {
    *effect = hash.field_deadline_ms(run[2]) == kNoDeadline
                  ? Command{"HSET", run[1], run[2], text}
                  : Command{"HSETEX", run[1], "KEEPTTL", "FIELDS", "1", run[2], text};
  }
  run.bulk(text);
}

void hscan(Execution& run, const Value& value, const ScanOptions& options, Reply& found) {
  const FieldTable& fields = value.fields;
  const auto emit = [&found](const FieldTable::Member& field) {
    found.elements.push_back(Reply::bulk(field.name));
    found.elements.push_back(Reply::bulk(field.value));
  };
  if (value.large) return set_next_cursor(run, scan_members(fields, options, emit));
  for (std::size_t at = 0; const FieldTable::Member* field = fields.next(at);) {
    if (options.matches(field->name)) emit(*field);
  }
}

constexpr CommandSpec kHashCommands[] = {
    {"hset", -4, kWrites | kDenyOom | kFast, 1, 1, 1, hset},
    {"hmset", -4, kWrites | kDenyOom | kFast, 1, 1, 1, hset},
    {"hsetnx", 4, kWrites | kDenyOom | kFast, 1, 1, 1, hsetnx},
    {"hget", 3, kReads | kFast, 1, 1, 1, hget},
    {"hmget", -3, kReads | kFast, 1, 1, 1, hmget},
    {"hdel", -3, kWrites | kFast, 1, 1, 1, hdel},
    {"hexists", 3, kReads | kFast, 1, 1, 1, hexists},
    {"hlen", 2, kReads | kFast, 1, 1, 1, count_elements<ValueType::hash>},
    {"hstrlen", 3, kReads | kFast, 1, 1, 1, hstrlen},
    {"hgetall", 2, kReads, 1, 1, 1, hgetall},
    {"hkeys", 2, kReads, 1, 1, 1, hkeys},
    {"hvals", 2, kReads, 1, 1, 1, hvals},
    {"hincrby", 4, kWrites | kDenyOom | kFast, 1, 1, 1, hincrby},
    {"hincrbyfloat", 4, kWrites | kDenyOom | kFast, 1, 1, 1, hincrbyfloat},
    {"hscan", -3, kReads, 1, 1, 1, scan_key<ValueType::hash, hscan>},
};

}  // namespace

std::span<const CommandSpec> hash_commands() { return kHashCommands; }

}  // namespace holdfast::sim::redis
