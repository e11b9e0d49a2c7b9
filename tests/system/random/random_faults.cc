#include "tests/system/random/random_faults.h"

#include <fmt/format.h>

#include <string>
#include <string_view>

namespace holdfast::random {
namespace {

void pause_client(FaultList& faults) {
  const std::string target = faults.client();
  const std::string_view thread =
      faults.draw.word({"", "", "", "", R"("thread": "caller", )", R"("thread": "watchdog", )"});
  const std::int64_t duration = faults.span();
  const Trigger when = faults.draw.coin() ? faults.at_failpoint(target) : faults.random_trigger();
  faults.add(fmt::format(R"("pause": "{}", {}"for": "{}ms")", target, thread, duration), when);
}
void crash_client(FaultList& faults) {
  const std::string target = faults.client();
  const std::int64_t after = faults.draw.length(5'000);
  const Trigger when = faults.draw.coin() ? faults.at_failpoint(target) : faults.random_trigger();
  faults.add(fmt::format(R"("crash": "{}", "restart_after": "{}ms")", target, after), when);
}

void pause_server(FaultList& faults) {
  const std::string target = faults.server();
  const std::int64_t duration = faults.span();
  faults.add(fmt::format(R"("pause": "{}", "for": "{}ms")", target, duration));
}
void crash_server(FaultList& faults) {
  const std::string target = faults.server();
  const std::int64_t after = faults.span();
  const std::string_view power_loss = faults.draw.true_or_false();
  faults.add(fmt::format(R"("crash": "{}", "power_loss": {}, "restart_after": "{}ms")", target,
                         power_loss, after),
             faults.crash_class());
}
void restart_server(FaultList& faults) {
  faults.add(fmt::format(R"("restart": "{}")", faults.server()), faults.crash_class());
}
// Cuts the power of all servers at once and restarts them shortly afterwards.
void fail_power(FaultList& faults) {
  const Trigger when =
      faults.draw.coin() ? faults.while_holding(faults.client()) : faults.random_trigger();
  const std::int64_t outage = faults.draw.length(faults.topology.ttl);
  for (const std::string& target : faults.servers()) {
    const std::int64_t after = outage + faults.draw.length(200);
    faults.add(
        fmt::format(R"("crash": "{}", "power_loss": true, "restart_after": "{}ms")", target, after),
        when, 0, faults.crash_class());
  }
}
void error_reply(FaultList& faults) {
  const std::string target = faults.server();
  const std::string_view text = faults.draw.word(
      {"LOADING Redis is loading the dataset in memory",
       "READONLY You can't write against a read only replica.",
       "OOM command not allowed when used memory > 'maxmemory'.",
       "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist "
       "to disk.",
       "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
       "NOREPLICAS Not enough good replicas to write.",
       "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
       "NOAUTH Authentication required."});
  const std::string_view writes_only = faults.draw.true_or_false();
  const std::string to =
      faults.draw.coin() ? fmt::format(R"(, "client": "{}")", faults.client()) : "";
  const std::int64_t duration = faults.span();
  faults.add(fmt::format(R"("error": "{}", "text": "{}", "writes_only": {}{}, "for": "{}ms")",
                         target, text, writes_only, to, duration));
}
void slow_fsync(FaultList& faults) {
  const std::string target = faults.server();
  const std::int64_t by = faults.draw.length(faults.topology.ttl);
  const std::int64_t duration = faults.span();
  faults.add(
      fmt::format(R"("slow_fsync": "{}", "by": "{}ms", "for": "{}ms")", target, by, duration));
}
// Pauses or restarts the server of the guarded resource. It keeps its data and highest fencing
// token.
void disturb_resource(FaultList& faults) {
  const std::int64_t duration = faults.span();
  const std::string_view how =
      faults.draw.word({R"("pause": "guarded", "for")", R"("crash": "guarded", "restart_after")"});
  faults.add(fmt::format(R"({}: "{}ms")", how, duration));
}

// Returns a random [client, server] pair as JSON.
std::string link(FaultList& faults) {
  const std::string one = faults.client();
  if (faults.draw.one_in(6)) return fmt::format(R"(["{}", "guarded"])", one);
  const bool asks_sentinel = faults.topology.sentinels && faults.draw.coin();
  const std::string other =
      asks_sentinel ? std::string(faults.draw.word({"s1", "s2", "s3"})) : faults.server();
  return fmt::format(R"(["{}", "{}"])", one, other);
}
void partition(FaultList& faults) {
  const std::string ends = link(faults);
  const std::string_view how =
      faults.draw.word({R"("direction": "both")", R"("direction": "to_server")",
                        R"("direction": "to_client")", R"("mode": "refuse")"});
  const std::int64_t duration = faults.span();
  faults.add(fmt::format(R"("partition": {}, {}, "for": "{}ms")", ends, how, duration));
}
void reset(FaultList& faults) { faults.add(fmt::format(R"("reset": {})", link(faults))); }
void delay(FaultList& faults) {
  const std::string ends = link(faults);
  const std::string_view way = faults.draw.word({"both", "to_server", "to_client"});
  const std::int64_t duration = faults.span();
  const std::int64_t by = faults.draw.length(faults.topology.ttl);
  faults.add(fmt::format(R"("delay": {}, "by": "{}ms", "direction": "{}", "for": "{}ms")", ends, by,
                         way, duration));
}
void drop_reply(FaultList& faults) {
  const std::string ends = link(faults);
  const std::string_view reset = faults.draw.true_or_false();
  const std::int64_t count = faults.draw.between(1, 3);
  faults.add(fmt::format(R"("drop_reply": {}, "count": {}, "reset": {})", ends, count, reset));
}

void lose_keys(FaultList& faults) {
  const std::string target = faults.server();
  faults.add(faults.draw.coin() ? fmt::format(R"("flush": "{}")", target)
                                : fmt::format(R"("evict": "{}", "key": "k")", target),
             FaultClass::keys_lost);
}

}  // namespace

void add_several(FaultList& faults, FaultGenerator one) {
  int count = 1;
  while (count < 12 && faults.draw.coin()) ++count;
  for (; count > 0; --count) one(faults);
}

void maybe_add(FaultList& faults, FaultGenerator one, std::uint64_t in) {
  if (faults.draw.one_in(in)) add_several(faults, one);
}

FaultList random_faults(Draw& draw, const Topology& topology) {
  FaultList faults(draw, topology);
  for (const FaultGenerator one : {pause_client, crash_client, pause_server, partition, reset,
                                   delay, drop_reply, error_reply, disturb_resource}) {
    maybe_add(faults, one);
  }
  if (topology.durable) maybe_add(faults, slow_fsync);
  // Keep faults that void the guarantees rare, so that most scenarios still test the guarantees.
  const bool tolerated = topology.servers == Deployment::majority || topology.durable;
  maybe_add(faults, crash_server, tolerated ? 3 : 12);
  maybe_add(faults, restart_server, tolerated ? 3 : 12);
  maybe_add(faults, fail_power, topology.servers == Deployment::majority ? 2 : 12);
  if (topology.has_replicas()) add_replication_faults(faults);
  add_clock_faults(faults);
  maybe_add(faults, lose_keys, 12);
  return faults;
}

}  // namespace holdfast::random
