// Substring commands, multi-key string commands and INCRBYFLOAT.
#include <algorithm>
#include <cmath>

#include "sim/redis/commands/command.h"
#include "sim/redis/text/float_text.h"

namespace holdfast::sim::redis {

namespace {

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
    std::string text = entry->value.text;
    text.append(run[2]);
    run.data.update_string(*entry, text);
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

constexpr CommandSpec kStringExtraCommands[] = {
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

std::span<const CommandSpec> string_extra_commands() { return kStringExtraCommands; }

}  // namespace holdfast::sim::redis
