// Commands that set, read and remove a key's TTL.

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/set_options.h"
#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

namespace {

enum class Unit : std::uint8_t { seconds, milliseconds };

void propagate_deadline(Execution& run, std::int64_t when) {
  Command* effect = run.propagate_as();
  if (effect == nullptr) return;
  effect->add("PEXPIREAT").add(run[1]).add(IntegerText(when).view());
  for (std::size_t i = 3; i < run.size(); ++i) effect->add(run[i]);
}

void expire_generic(Execution& run, std::int64_t base, Unit unit) {
  if (run.size() > 3 && !run.process.version().conditional_expire) return run.wrong_arity();
  const ExpireOptions options = parse_expire_options(run, 3, run.size());
  const std::int64_t when =
      run.deadline_ms(2, base, unit == Unit::seconds ? 1000 : 1, /*positive=*/false);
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
void expire(Execution& run) { expire_generic(run, run.data.command_ms(), Unit::seconds); }
void pexpire(Execution& run) { expire_generic(run, run.data.command_ms(), Unit::milliseconds); }
void expireat(Execution& run) { expire_generic(run, 0, Unit::seconds); }
void pexpireat(Execution& run) { expire_generic(run, 0, Unit::milliseconds); }

// Rounds to the nearest second if `unit` is seconds (conformance case E12).
void ttl_generic(Execution& run, Unit unit, bool absolute) {
  const Entry* entry = run.data.read_no_touch(run[1]);
  if (entry == nullptr) return run.number(-2);
  if (entry->deadline_ms == kNoDeadline) return run.number(-1);
  std::int64_t time_ms = entry->deadline_ms;
  if (!absolute) time_ms -= run.data.command_ms();
  if (time_ms < 0) time_ms = 0;
  run.number(unit == Unit::milliseconds ? time_ms : (time_ms + 500) / 1000);
}
void ttl(Execution& run) { ttl_generic(run, Unit::seconds, false); }
void pttl(Execution& run) { ttl_generic(run, Unit::milliseconds, false); }
void expiretime(Execution& run) { ttl_generic(run, Unit::seconds, true); }
void pexpiretime(Execution& run) { ttl_generic(run, Unit::milliseconds, true); }

void persist(Execution& run) {
  Entry* entry = run.data.find(run[1]);
  if (entry == nullptr || entry->deadline_ms == kNoDeadline) return run.number(0);
  run.data.set_deadline(*entry, kNoDeadline);
  run.data.signal_modified(*entry, EventClass::generic, "persist");
  run.propagate_verbatim();
  run.number(1);
}

constexpr CommandSpec kTtlCommands[] = {
    {"expire", -3, kWrites | kFast, 1, 1, 1, expire},
    {"pexpire", -3, kWrites | kFast, 1, 1, 1, pexpire},
    {"expireat", -3, kWrites | kFast, 1, 1, 1, expireat},
    {"pexpireat", -3, kWrites | kFast, 1, 1, 1, pexpireat},
    {"ttl", 2, kReads | kFast, 1, 1, 1, ttl},
    {"pttl", 2, kReads | kFast, 1, 1, 1, pttl},
    {"expiretime", 2, kReads | kFast | kSince70, 1, 1, 1, expiretime},
    {"pexpiretime", 2, kReads | kFast | kSince70, 1, 1, 1, pexpiretime},
    {"persist", 2, kWrites | kFast, 1, 1, 1, persist},
};

}  // namespace

std::span<const CommandSpec> ttl_commands() { return kTtlCommands; }

}  // namespace holdfast::sim::redis
