// DUMP and RESTORE, which move keys during slot migration.
#include <algorithm>
#include <utility>

#include "sim/redis/commands/command.h"
#include "sim/redis/persistence/dump_payload.h"
#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void dump(Execution& run) {
  const Entry* entry = run.data.read(run[1]);
  if (entry == nullptr) return;
  if (entry->value.type == ValueType::stream) run.reject_unsimulated("DUMP of a stream");
  if (entry->value.field_deadlines.size() > 0) run.reject_unsimulated("DUMP of field TTLs");
  run.bulk(dump_value(entry->value));
}

// Adds with 64-bit wraparound, like Redis. A TTL that overflows gives a deadline in the past.
std::int64_t wrapped_sum(std::int64_t left, std::int64_t right) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(left) +
                                   static_cast<std::uint64_t>(right));
}

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
  std::int64_t idle_seconds = 0;
};

RestoreOptions read_restore_options(Execution& run) {
  RestoreOptions options;
  for (std::size_t i = 4; i < run.size(); ++i) {
    const bool more = i + 1 < run.size();
    if (equals_lowercase(run[i], "replace")) {
      options.replace = true;
    } else if (equals_lowercase(run[i], "absttl")) {
      options.absolute = true;
    } else if (equals_lowercase(run[i], "idletime") && more) {
      options.idle_seconds = run.non_negative(++i, "ERR Invalid IDLETIME value, must be >= 0");
    } else if (equals_lowercase(run[i], "freq") && more) {
      // The value is ignored: LFU counters are not simulated.
      run.integer_between(++i, 0, 255, "ERR Invalid FREQ value, must be >= 0 and <= 255");
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  return options;
}

// Implements RESTORE. A relative TTL is propagated as an absolute deadline.
void restore(Execution& run) {
  const RestoreOptions options = read_restore_options(run);
  Entry* old = run.data.find(run[1]);
  if (old != nullptr && !options.replace) {
    return run.error("BUSYKEY Target key name already exists.");
  }
  const std::int64_t ttl = run.integer(2);
  if (ttl < 0) return run.error("ERR Invalid TTL value, must be >= 0");
  Value value;
  const RestoreResult read = restore_value(run[3], run.data.limits(), value);
  if (read == RestoreResult::corrupt) {
    return run.error("ERR DUMP payload version or checksum are wrong");
  }
  if (read != RestoreResult::ok) return run.error("ERR Bad data format");
  const bool relative = ttl != 0 && !options.absolute;
  const std::int64_t deadline =
      ttl == 0 ? kNoDeadline : wrapped_sum(ttl, relative ? run.data.command_ms() : 0);
  run.ok();
  if (deadline != kNoDeadline && deadline <= run.data.now_ms() && !run.data.replaying()) {
    if (old != nullptr) run.delete_key(*old);
    return;
  }
  Entry& entry = run.data.set_value(run[1], std::move(value), deadline);
  constexpr std::int64_t kMaxIdleSeconds = 0xffffff;  // The LRU clock of Redis has 24 bits.
  entry.last_access_ms -= std::min(options.idle_seconds, kMaxIdleSeconds) * 1000;
  run.data.signal_modified(entry, EventClass::generic, "restore");
  if (!relative) return run.propagate_verbatim();
  Command* const effect = run.propagate_as();
  if (effect == nullptr) return;
  effect->add(run[0]).add(run[1]).add(IntegerText(deadline).view()).add(run[3]);
  for (std::size_t i = 4; i < run.size(); ++i) effect->add(run[i]);
  effect->add("ABSTTL");
}

constexpr CommandSpec kDumpCommands[] = {
    {"dump", 2, kReads, 1, 1, 1, dump},
    {"restore", -4, kWrites | kDenyOom, 1, 1, 1, restore},
};

}  // namespace

std::span<const CommandSpec> dump_commands() { return kDumpCommands; }

}  // namespace holdfast::sim::redis
