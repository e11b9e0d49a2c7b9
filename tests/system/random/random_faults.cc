#include "tests/system/random/random_faults.h"

#include <fmt/format.h>

#include <string>
#include <string_view>

namespace holdfast::random {
namespace {

void pause_client(FaultList& faults) {
  const std::string who = faults.client();
  const std::string_view lane =
      faults.draw.word({"", "", "", "", R"("thread": "caller", )", R"("thread": "watchdog", )"});
  const std::int64_t how_long = faults.span();
  const Moment when = faults.draw.coin() ? faults.passing(who) : faults.moment();
  faults.add(fmt::format(R"("pause": "{}", {}"for": "{}ms")", who, lane, how_long), when);
}
void crash_client(FaultList& faults) {
  const std::string who = faults.client();
  const std::int64_t after = faults.draw.length(5'000);
  const Moment when = faults.draw.coin() ? faults.passing(who) : faults.moment();
  faults.add(fmt::format(R"("crash": "{}", "restart_after": "{}ms")", who, after), when);
}

void pause_server(FaultList& faults) {
  const std::string who = faults.server();
  const std::int64_t how_long = faults.span();
  faults.add(fmt::format(R"("pause": "{}", "for": "{}ms")", who, how_long));
}
void crash_server(FaultList& faults) {
  const std::string who = faults.server();
  const std::int64_t after = faults.span();
  const std::string_view power_loss = faults.draw.true_or_false();
  faults.add(fmt::format(R"("crash": "{}", "power_loss": {}, "restart_after": "{}ms")", who,
                         power_loss, after),
             faults.killed());
}
void restart_server(FaultList& faults) {
  faults.add(fmt::format(R"("restart": "{}")", faults.server()), faults.killed());
}
// Of the whole room, for a moment.
void fail_power(FaultList& faults) {
  const Moment when = faults.draw.coin() ? faults.holding(faults.client()) : faults.moment();
  const std::int64_t dark = faults.draw.length(faults.cast.ttl);
  for (const std::string& who : faults.servers()) {
    const std::int64_t after = dark + faults.draw.length(200);
    faults.add(
        fmt::format(R"("crash": "{}", "power_loss": true, "restart_after": "{}ms")", who, after),
        when, 0, faults.killed());
  }
}
void answer_error(FaultList& faults) {
  const std::string who = faults.server();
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
  const std::int64_t how_long = faults.span();
  faults.add(fmt::format(R"("error": "{}", "text": "{}", "writes_only": {}{}, "for": "{}ms")", who,
                         text, writes_only, to, how_long));
}
void slow_fsync(FaultList& faults) {
  const std::string who = faults.server();
  const std::int64_t by = faults.draw.length(faults.cast.ttl);
  const std::int64_t how_long = faults.span();
  faults.add(fmt::format(R"("slow_fsync": "{}", "by": "{}ms", "for": "{}ms")", who, by, how_long));
}
// The resource's own server keeps its data, and with them the highest token.
void strike_guarded(FaultList& faults) {
  const std::int64_t how_long = faults.span();
  const std::string_view how =
      faults.draw.word({R"("pause": "guarded", "for")", R"("crash": "guarded", "restart_after")"});
  faults.add(fmt::format(R"({}: "{}ms")", how, how_long));
}

// A client and whom it talks to.
std::string link(FaultList& faults) {
  const std::string one = faults.client();
  if (faults.draw.one_in(6)) return fmt::format(R"(["{}", "guarded"])", one);
  const bool asks_sentinel = faults.cast.sentinels && faults.draw.coin();
  const std::string other =
      asks_sentinel ? std::string(faults.draw.word({"s1", "s2", "s3"})) : faults.server();
  return fmt::format(R"(["{}", "{}"])", one, other);
}
void cut(FaultList& faults) {
  const std::string ends = link(faults);
  const std::string_view how =
      faults.draw.word({R"("direction": "both")", R"("direction": "to_server")",
                        R"("direction": "to_client")", R"("mode": "refuse")"});
  const std::int64_t how_long = faults.span();
  faults.add(fmt::format(R"("partition": {}, {}, "for": "{}ms")", ends, how, how_long));
}
void reset(FaultList& faults) { faults.add(fmt::format(R"("reset": {})", link(faults))); }
void delay(FaultList& faults) {
  const std::string ends = link(faults);
  const std::string_view way = faults.draw.word({"both", "to_server", "to_client"});
  const std::int64_t how_long = faults.span();
  const std::int64_t by = faults.draw.length(faults.cast.ttl);
  faults.add(fmt::format(R"("delay": {}, "by": "{}ms", "direction": "{}", "for": "{}ms")", ends, by,
                         way, how_long));
}
void drop_reply(FaultList& faults) {
  const std::string ends = link(faults);
  const std::string_view reset = faults.draw.true_or_false();
  const std::int64_t count = faults.draw.between(1, 3);
  faults.add(fmt::format(R"("drop_reply": {}, "count": {}, "reset": {})", ends, count, reset));
}

void lose_keys(FaultList& faults) {
  const std::string who = faults.server();
  faults.add(faults.draw.coin() ? fmt::format(R"("flush": "{}")", who)
                                : fmt::format(R"("evict": "{}", "key": "k")", who),
             Harm::keys_lost);
}

}  // namespace

void several(FaultList& faults, FaultClass one) {
  int count = 1;
  while (count < 12 && faults.draw.coin()) ++count;
  for (; count > 0; --count) one(faults);
}

void some(FaultList& faults, FaultClass one, std::uint64_t in) {
  if (faults.draw.one_in(in)) several(faults, one);
}

FaultList random_faults(Draw& draw, const Cast& cast) {
  FaultList faults(draw, cast);
  for (const FaultClass one : {pause_client, crash_client, pause_server, cut, reset, delay,
                               drop_reply, answer_error, strike_guarded}) {
    some(faults, one);
  }
  if (cast.durable) some(faults, slow_fsync);
  // What few locks can bear is rare, so that most scenarios stay inside.
  const bool bears_it = cast.servers == Servers::majority || cast.durable;
  some(faults, crash_server, bears_it ? 3 : 12);
  some(faults, restart_server, bears_it ? 3 : 12);
  some(faults, fail_power, cast.servers == Servers::majority ? 2 : 12);
  if (cast.has_replicas()) strike_replication(faults);
  strike_clocks(faults);
  some(faults, lose_keys, 12);
  return faults;
}

}  // namespace holdfast::random
