// Of a master's replicas, and of the sentinels that look after them.
#include <fmt/format.h>

#include <string>
#include <string_view>

#include "tests/system/random/random_faults.h"

namespace holdfast::random {
namespace {

void cut_replica(FaultList& faults) {
  const std::string_view replica = faults.draw.word({"n1r", "n1s"});
  const std::string_view mode = faults.draw.word({"hold", "refuse"});
  const std::int64_t how_long = faults.draw.length(10'000);
  faults.add(fmt::format(R"("partition": ["n1", "{}"], "mode": "{}", "for": "{}ms")", replica, mode,
                         how_long));
}

void promote(FaultList& faults) {
  const std::string_view replica = faults.draw.word({"n1r", "n1s"});
  const std::int64_t after = faults.draw.length(10'000);
  const std::string returns =
      faults.draw.coin() ? fmt::format(R"(, "old_master_returns_after": "{}ms")", after) : "";
  faults.add(fmt::format(R"("promote": "{}"{})", replica, returns), Harm::takeover);
  if (!returns.empty()) faults.harms(faults.killed());
}

// As operators and their scripts do it: the others follow the new master. That one may have lagged
// for a while, and an owner may stand still who would have renewed there.
void take_over(FaultList& faults) {
  const std::int64_t ttl = faults.cast.ttl;
  const bool first = faults.draw.coin();
  const std::string_view heir = first ? "n1r" : "n1s";
  const std::string_view other = first ? "n1s" : "n1r";
  const std::string owner = faults.client();
  const Moment when = faults.draw.coin() ? faults.holding(owner) : faults.moment();
  std::int64_t later = 0;
  if (!faults.draw.one_in(3)) {
    later = faults.draw.between(1, ttl);
    faults.add(fmt::format(R"("partition": ["n1", "{}"], "mode": "hold", "for": "{}ms")", heir,
                           later + 1'000),
               when);
  }
  if (faults.draw.coin()) {
    const std::int64_t how_long = faults.draw.between(ttl / 2, 2 * ttl);
    faults.add(fmt::format(R"("pause": "{}", "for": "{}ms")", owner, how_long), when, later);
  }
  if (faults.draw.coin()) faults.add(R"("crash": "n1")", when, later);
  later += faults.draw.length(200);
  faults.add(fmt::format(R"("promote": "{}")", heir), when, later, Harm::takeover);
  for (const std::string_view follower : {other, std::string_view("n1")}) {
    later += faults.draw.length(200);
    faults.add(fmt::format(R"("restart": "{}", "replica_of": "{}")", follower, heir), when, later,
               faults.killed());
  }
}

std::string sentinel(FaultList& faults) {
  return std::string(faults.draw.word({"s1", "s2", "s3"}));
}
void cut_sentinel(FaultList& faults) {
  const std::string_view ends =
      faults.draw.word({R"("s1", "n1")", R"("s2", "n1")", R"("s3", "n1")", R"("s1", "s2")",
                        R"("s2", "s3")", R"("s1", "n1r")"});
  const std::int64_t how_long = faults.draw.length(10'000);
  faults.add(fmt::format(R"("partition": [{}], "for": "{}ms")", ends, how_long));
}
void pause_sentinel(FaultList& faults) {
  const std::string who = sentinel(faults);
  const std::int64_t how_long = faults.draw.length(10'000);
  faults.add(fmt::format(R"("pause": "{}", "for": "{}ms")", who, how_long));
}
void crash_sentinel(FaultList& faults) {
  const std::string who = sentinel(faults);
  const std::int64_t after = faults.draw.length(10'000);
  faults.add(fmt::format(R"("crash": "{}", "restart_after": "{}ms")", who, after));
}

}  // namespace

void strike_replication(FaultList& faults) {
  some(faults, cut_replica);
  if (faults.cast.sentinels) {
    faults.harms(Harm::takeover);  // they see to it by themselves
    some(faults, cut_sentinel);
    some(faults, pause_sentinel);
    some(faults, crash_sentinel);
    return;
  }
  const bool bears_it = faults.cast.servers == Servers::confirmed && faults.cast.durable;
  some(faults, promote, bears_it ? 4 : 12);
  some(faults, take_over, bears_it ? 2 : 12);
}

}  // namespace holdfast::random
