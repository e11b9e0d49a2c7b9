// String commands, including the counters.
#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/set_options.h"
#include "sim/redis/text/float_text.h"
#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

constexpr unsigned kMsetexOptions =
    SetOptions::kTimes | SetOptions::kKeepTtl | SetOptions::kNx | SetOptions::kXx;

void get(Execution& run) {
  if (const Entry* entry = run.read(run[1], ValueType::string)) run.bulk(entry->value.text);
}

void propagate_set(Execution& run, const SetOptions& options, std::int64_t deadline_ms) {
  Command* effect = run.propagate_as();
  if (effect == nullptr) return;
  const bool keeps_pxat = (run.process.version().missing_commands & kSince72) == 0;
  const bool verbatim = options.ttl_index == 0 || (options.is(SetOptions::kPxat) && keeps_pxat);
  if (!verbatim) {
    const IntegerText deadline(deadline_ms);
    effect->add("SET").add(run[1]).add(options.value).add("PXAT").add(deadline.view());
    if (run.process.version().replicates_relative_ttl && !options.absolute()) {
      const IntegerText ttl(deadline_ms - run.data.command_ms());
      run.data.propagation().replicate_instead({"SET", run[1], options.value, "PX", ttl.view()});
    }
    return;
  }
  for (std::size_t i = 0; i < run.size(); ++i) {
    const bool is_get = i > 2 && options.is(SetOptions::kGet) && equals_lowercase(run[i], "get");
    if (!is_get || options.ttl_index != 0) effect->add(run[i]);
  }
}

bool is_condition_met(const Execution& run, const SetOptions& options, const Entry* old) {
  if (options.is(SetOptions::kNx)) return old == nullptr;
  if (options.is(SetOptions::kXx)) return old != nullptr;
  if (options.comparison_index == 0) return true;
  if (old == nullptr) return options.is(SetOptions::kIfNe | SetOptions::kIfDigestNe);
  return meets_comparison(run, options, old->value.text);
}

// Returns true if the deadline has passed and this version (Valkey) deletes such a key at once.
bool deletes_immediately(const Execution& run, std::int64_t deadline_ms) {
  return run.process.version().past_expiry_deletes && run.data.is_master() &&
         !run.data.replaying() && deadline_ms <= run.data.command_ms();
}

// Implements all variants of SET. Returns false if the condition is not met. Replies only with
// the old value, for the option GET.
bool set_generic(Execution& run, const SetOptions& options) {
  std::int64_t deadline_ms = expire_time(run, options);
  if (options.is(SetOptions::kGet)) get(run);
  Entry* old = run.data.find(run[1]);
  if (options.comparison_index != 0) run.check_type(old, ValueType::string);
  if (!is_condition_met(run, options, old)) return false;
  if (options.absolute() && deletes_immediately(run, deadline_ms)) {
    if (old != nullptr) run.delete_key(*old);
    return true;
  }
  if (options.is(SetOptions::kKeepTtl) && old != nullptr) deadline_ms = old->deadline_ms;
  Entry& entry = run.data.set_string(run[1], options.value, deadline_ms);
  run.data.signal_modified(entry, EventClass::string, "set");
  if (options.ttl_index != 0) run.data.notify_event(entry, EventClass::generic, "expire");
  propagate_set(run, options, deadline_ms);
  return true;
}

void set(Execution& run) {
  constexpr unsigned kAccepted = kMsetexOptions | SetOptions::kGet | SetOptions::kComparisons;
  SetOptions options = parse_options(run, 3, run.size(), kAccepted);
  options.value = run[2];
  if (set_generic(run, options) && !options.is(SetOptions::kGet)) run.ok();
}

void digest(Execution& run) {
  if (!run.process.version().compares_digests) {
    return run.error("ERR unknown command '" + std::string(run[0]) +
                     "', with args beginning with: '" + std::string(run[1]) + "' ");
  }
  const Entry* const entry = run.find(run[1], ValueType::string);
  if (entry != nullptr) run.bulk(value_digest(entry->value.text));
}

// Parses the number of pairs of MSETEX, and returns the index of the argument after them.
std::size_t read_pairs_end(const Execution& run) {
  const bool valkey = run.process.version().is_valkey();
  const std::int64_t pairs = run.integer_between(
      1, 1, std::numeric_limits<std::int32_t>::max(),
      valkey ? "ERR invalid numkeys value or out of range" : "ERR invalid numkeys value");
  const auto end = static_cast<std::size_t>(2 + 2 * pairs);
  if (end <= run.size()) return end;
  throw CommandError(valkey ? kSyntaxError : "ERR wrong number of key-value pairs");
}

void msetex(Execution& run) {
  const std::size_t end = read_pairs_end(run);
  const SetOptions options = parse_options(run, end, run.size(), kMsetexOptions);
  const std::int64_t deadline_ms = expire_time(run, options);
  for (std::size_t i = 2; i < end; i += 2) {
    if (!is_condition_met(run, options, run.data.find(run[i]))) return run.number(0);
  }

  const bool expires = options.ttl_index != 0;
  const bool valkey = run.process.version().is_valkey();  // It orders the events differently.
  for (std::size_t i = 2; i < end; i += 2) {
    const Entry* kept = options.is(SetOptions::kKeepTtl) ? run.data.find(run[i]) : nullptr;
    Entry& entry =
        run.data.set_string(run[i], run[i + 1], kept != nullptr ? kept->deadline_ms : deadline_ms);
    if (expires && !valkey) run.data.notify_event(entry, EventClass::generic, "expire");
    run.data.signal_modified(entry, EventClass::string, "set");
    if (expires && valkey) run.data.notify_event(entry, EventClass::generic, "expire");
  }

  run.number(1);
  Command* effect = run.propagate_as(static_cast<std::int64_t>(end / 2) - 1);
  if (effect == nullptr) return;
  for (std::size_t i = 0; i < end; ++i) effect->add(run[i]);
  if (expires) effect->add("PXAT").add(IntegerText(deadline_ms).view());
  if (options.is(SetOptions::kKeepTtl)) effect->add("KEEPTTL");
}

void setnx(Execution& run) {
  run.number(set_generic(run, {.value = run[2], .flags = SetOptions::kNx}) ? 1 : 0);
}

template <std::uint16_t Unit>
void setex(Execution& run) {
  set_generic(run, {.value = run[3], .flags = Unit, .ttl_index = 2});
  run.ok();
}

void getset(Execution& run) {
  get(run);
  run.data.signal_modified(run.data.set_string(run[1], run[2], kNoDeadline), EventClass::string,
                           "set");
  if (Command* effect = run.propagate_as()) effect->add("SET").add(run[1]).add(run[2]);
}

void getdel(Execution& run) {
  get(run);
  Entry* entry = run.data.find(run[1]);
  if (entry != nullptr) run.delete_key(*entry);
}

// Replies nil for a missing key even if the expire time is invalid (conformance case E18).
void getex(Execution& run) {
  const SetOptions options = parse_options(run, 2, run.size(), kGetexOptions);
  Entry* entry = run.read(run[1], ValueType::string);
  if (entry == nullptr) return;
  std::int64_t deadline_ms = expire_time(run, options);
  run.bulk(entry->value.text);
  if (options.ttl_index != 0 && options.absolute() && run.data.is_master() &&
      deadline_ms <= run.data.command_ms()) {
    run.delete_key(*entry);
  } else if (options.ttl_index != 0) {
    run.data.set_deadline(*entry, deadline_ms);
    run.data.signal_modified(*entry, EventClass::generic, "expire");
    if (Command* effect = run.propagate_as()) {
      effect->add("PEXPIREAT").add(run[1]).add(IntegerText(deadline_ms).view());
      if (run.process.version().replicates_relative_ttl) {
        run.data.propagation().replicate_instead(run.command);
      }
    }
  } else if (options.is(SetOptions::kPersist) && entry->deadline_ms != kNoDeadline) {
    run.data.set_deadline(*entry, kNoDeadline);
    run.data.signal_modified(*entry, EventClass::generic, "persist");
    if (Command* effect = run.propagate_as()) effect->add("PERSIST").add(run[1]);
  }
}

void increment(Execution& run, std::int64_t by) {
  Entry* entry = run.find(run[1], ValueType::string);
  std::int64_t value = 0;
  if (entry != nullptr) {
    const auto old = parse_integer(entry->value.text);
    if (!old) return run.error(kNotAnInteger);
    value = *old;
  }
  if (__builtin_add_overflow(value, by, &value)) {
    return run.error("ERR increment or decrement would overflow");
  }
  const IntegerText text(value);
  if (entry != nullptr) {
    run.data.update_string(*entry, text.view());
  } else {
    entry = &run.data.set_string(run[1], text.view(), kNoDeadline);
  }
  run.data.signal_modified(*entry, EventClass::string, "incrby");
  run.propagate_verbatim();
  run.number(value);
}
void incr(Execution& run) { increment(run, 1); }
void decr(Execution& run) { increment(run, -1); }
void incrby(Execution& run) { increment(run, run.integer(2)); }
void decrby(Execution& run) {
  const std::int64_t by = run.integer(2);
  if (by == std::numeric_limits<std::int64_t>::min()) {
    return run.error("ERR decrement would overflow");
  }
  increment(run, -by);
}

// -- Substrings, multiple keys and floats

constexpr std::size_t kMaxStringLength = std::size_t{512} << 20;  // The default proto-max-bulk-len.

std::int64_t length(const Entry* entry) {
  return entry == nullptr ? 0 : static_cast<std::int64_t>(entry->value.text.size());
}

void check_length(std::size_t size, std::size_t more) {
  if (size <= kMaxStringLength && more <= kMaxStringLength - size) return;
  throw CommandError("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
}

void strlen_of(Execution& run) { run.number(length(run.read(run[1], ValueType::string))); }

void append(Execution& run) {
  Entry* entry = run.find(run[1], ValueType::string);
  if (entry == nullptr) {
    entry = &run.data.set_string(run[1], run[2], kNoDeadline);
  } else {
    check_length(entry->value.text.size(), run[2].size());
    run.data.update_string(*entry, entry->value.text + std::string(run[2]));
  }
  run.data.signal_modified(*entry, EventClass::string, "append");
  run.propagate_verbatim();
  run.number(length(entry));
}

void setrange(Execution& run) {
  const std::int64_t offset = run.integer(2);
  if (offset < 0) return run.error("ERR offset is out of range");
  Entry* entry = run.find(run[1], ValueType::string);
  if (run[3].empty()) return run.number(length(entry));
  const auto begin = static_cast<std::size_t>(offset);
  check_length(begin, run[3].size());
  std::string text = entry == nullptr ? std::string() : entry->value.text;
  text.resize(std::max(text.size(), begin + run[3].size()));
  text.replace(begin, run[3].size(), run[3]);
  if (entry == nullptr) entry = &run.data.set_string(run[1], {}, kNoDeadline);
  run.data.update_string(*entry, text);
  run.data.signal_modified(*entry, EventClass::string, "setrange");
  run.propagate_verbatim();
  run.number(length(entry));
}

void getrange(Execution& run) {
  std::int64_t first = run.integer(2);
  std::int64_t last = run.integer(3);
  const Entry* entry = run.read(run[1], ValueType::string);
  run.bulk({});
  const std::int64_t size = length(entry);
  if (size == 0 || (first < 0 && last < 0 && first > last)) return;
  if (first < 0) first = std::max<std::int64_t>(first + size, 0);
  if (last < 0) last = std::max<std::int64_t>(last + size, 0);
  last = std::min(last, size - 1);
  if (first > last) return;
  run.bulk(
      std::string_view(entry->value.text)
          .substr(static_cast<std::size_t>(first), static_cast<std::size_t>(last - first + 1)));
}

void mget(Execution& run) {
  run.array();
  for (std::size_t i = 1; i < run.size(); ++i) {
    const Entry* entry = run.data.read(run[i]);
    const bool text = entry != nullptr && entry->value.type == ValueType::string;
    run.reply.elements.push_back(text ? Reply::bulk(entry->value.text) : Reply());
  }
}

void set_all(Execution& run) {
  for (std::size_t i = 1; i < run.size(); i += 2) {
    run.data.signal_modified(run.data.set_string(run[i], run[i + 1], kNoDeadline),
                             EventClass::string, "set");
  }
  run.propagate_verbatim(static_cast<std::int64_t>(run.size() / 2));
}

void mset(Execution& run) {
  if (run.size() % 2 == 0) return run.wrong_arity();
  set_all(run);
  run.ok();
}

void msetnx(Execution& run) {
  if (run.size() % 2 == 0) return run.wrong_arity();
  for (std::size_t i = 1; i < run.size(); i += 2) {
    if (run.data.find(run[i]) != nullptr) return run.number(0);
  }
  set_all(run);
  run.number(1);
}

// Propagates the result as a SET, because a replica might round differently.
void incrbyfloat(Execution& run) {
  Entry* entry = run.find(run[1], ValueType::string);
  const auto old = entry == nullptr ? std::optional(0.0L) : parse_long_double(entry->value.text);
  const auto by = parse_long_double(run[2]);
  if (!old || !by) return run.error("ERR value is not a valid float");
  const long double value = *old + *by;
  if (!std::isfinite(value)) return run.error("ERR increment would produce NaN or Infinity");
  const std::string text = format_long_double(value);
  if (entry == nullptr) entry = &run.data.set_string(run[1], {}, kNoDeadline);
  run.data.update_string(*entry, text);
  run.data.signal_modified(*entry, EventClass::string, "incrbyfloat");
  if (Command* effect = run.propagate_as()) {
    effect->add("SET").add(run[1]).add(text).add("KEEPTTL");
  }
  run.bulk(text);
}

constexpr CommandSpec kStringCommands[] = {
    {"get", 2, kReads | kFast, 1, 1, 1, get},
    {"digest", 2, kReads | kFast | kSince84, 1, 1, 1, digest},
    {"set", -3, kWrites | kDenyOom, 1, 1, 1, set},
    {"setnx", 3, kWrites | kDenyOom | kFast, 1, 1, 1, setnx},
    {"setex", 4, kWrites | kDenyOom, 1, 1, 1, setex<SetOptions::kEx>},
    {"psetex", 4, kWrites | kDenyOom, 1, 1, 1, setex<SetOptions::kPx>},
    {"msetex", -4, kWrites | kDenyOom | kNumPairs | kSince84OrValkey9, 0, 0, 0, msetex},
    {"getset", 3, kWrites | kDenyOom | kFast, 1, 1, 1, getset},
    {"getdel", 2, kWrites | kFast | kSince62, 1, 1, 1, getdel},
    {"getex", -2, kWrites | kFast | kSince62, 1, 1, 1, getex},
    {"incr", 2, kWrites | kDenyOom | kFast, 1, 1, 1, incr},
    {"decr", 2, kWrites | kDenyOom | kFast, 1, 1, 1, decr},
    {"incrby", 3, kWrites | kDenyOom | kFast, 1, 1, 1, incrby},
    {"decrby", 3, kWrites | kDenyOom | kFast, 1, 1, 1, decrby},
    {"strlen", 2, kReads | kFast, 1, 1, 1, strlen_of},
    {"append", 3, kWrites | kDenyOom | kFast, 1, 1, 1, append},
    {"setrange", 4, kWrites | kDenyOom, 1, 1, 1, setrange},
    {"getrange", 4, kReads, 1, 1, 1, getrange},
    {"substr", 4, kReads, 1, 1, 1, getrange},
    {"mget", -2, kReads | kFast, 1, -1, 1, mget},
    {"mset", -3, kWrites | kDenyOom, 1, -1, 2, mset},
    {"msetnx", -3, kWrites | kDenyOom, 1, -1, 2, msetnx},
    {"incrbyfloat", 3, kWrites | kDenyOom | kFast, 1, 1, 1, incrbyfloat},
};

}  // namespace

std::span<const CommandSpec> string_commands() { return kStringCommands; }

}  // namespace holdfast::sim::redis
