// Commands that set, read and remove a key's TTL.

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/set_options.h"
#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

namespace {

void propagate_deadline(Execution& run, std::int64_t when) {
  Command* effect = run.propagate_as();
  if (effect == nullptr) return;
  effect->add("PEXPIREAT").add(run[1]).add(IntegerText(when).view());
  for (std::size_t i = 3; i < run.size(); ++i) effect->add(run[i]);
}

// `Unit` is the option of SET that reads its time in the same way.
template <std::uint16_t Unit>
void expire(Execution& run) {
  if (run.size() > 3 && !run.process.version().conditional_expire) {
    note_needed_version("EXPIRE with a condition", run.process, &VersionTraits::conditional_expire);
    return run.wrong_arity();
  }
  const ExpireOptions options = parse_expire_options(run, 3, run.size());
  const std::int64_t when = expire_time(run, {.flags = Unit, .ttl_index = 2}, /*positive=*/false);
  Entry* entry = run.data.find(run[1]);
  if (entry == nullptr || !options.allow(entry->deadline_ms, when)) return run.number(0);
  // A master deletes the key if the deadline has passed. A replica waits for the master's DEL.
  if (run.data.is_master() && !run.data.replaying() && when <= run.data.command_ms()) {
    run.delete_key(*entry);
  } else {
    run.data.set_deadline(*entry, when);
    run.data.signal_modified(*entry, EventClass::generic, "expire");
    propagate_deadline(run, when);
    if (run.process.version().replicates_relative_ttl) {
      run.data.propagation().replicate_instead(run.command);
    }
  }
  run.number(1);
}

// Rounds seconds to the nearest (conformance case E12).
template <std::uint16_t Unit>
void ttl(Execution& run) {
  const Entry* entry = run.data.read_no_touch(run[1]);
  if (entry == nullptr) return run.number(-2);
  if (entry->deadline_ms == kNoDeadline) return run.number(-1);
  const SetOptions unit{.flags = Unit};
  std::int64_t time_ms = entry->deadline_ms;
  if (!unit.absolute()) time_ms -= run.data.command_ms();
  if (time_ms < 0) time_ms = 0;
  run.number(unit.is(SetOptions::kPx | SetOptions::kPxat) ? time_ms : (time_ms + 500) / 1000);
}

void persist(Execution& run) {
  Entry* entry = run.data.find(run[1]);
  if (entry == nullptr || entry->deadline_ms == kNoDeadline) return run.number(0);
  run.data.set_deadline(*entry, kNoDeadline);
  run.data.signal_modified(*entry, EventClass::generic, "persist");
  run.propagate_verbatim();
  run.number(1);
}

constexpr CommandSpec kTtlCommands[] = {
    {"expire", -3, kWrites | kFast, 1, 1, 1, expire<SetOptions::kEx>},
    {"pexpire", -3, kWrites | kFast, 1, 1, 1, expire<SetOptions::kPx>},
    {"expireat", -3, kWrites | kFast, 1, 1, 1, expire<SetOptions::kExat>},
    {"pexpireat", -3, kWrites | kFast, 1, 1, 1, expire<SetOptions::kPxat>},
    {"ttl", 2, kReads | kFast, 1, 1, 1, ttl<SetOptions::kEx>},
    {"pttl", 2, kReads | kFast, 1, 1, 1, ttl<SetOptions::kPx>},
    {"expiretime", 2, kReads | kFast | kSince70, 1, 1, 1, ttl<SetOptions::kExat>},
    {"pexpiretime", 2, kReads | kFast | kSince70, 1, 1, 1, ttl<SetOptions::kPxat>},
    {"persist", 2, kWrites | kFast, 1, 1, 1, persist},
};

}  // namespace

std::span<const CommandSpec> ttl_commands() { return kTtlCommands; }

}  // namespace holdfast::sim::redis
