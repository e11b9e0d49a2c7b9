// Random faults of replicas and Sentinels.
#include <fmt/format.h>

#include <string>
#include <string_view>

#include "tests/system/random/random_faults.h"

namespace holdfast::random {
namespace {

void partition_replica(FaultList& faults) {
  const std::string_view replica = faults.draw.word({"n1r", "n1s"});
  const std::string_view mode = faults.draw.word({"hold", "refuse"});
  const std::int64_t duration = faults.draw.length(10'000);
  faults.add(fmt::format(R"("partition": ["n1", "{}"], "mode": "{}", "for": "{}ms")", replica, mode,
                         duration));
}

void promote(FaultList& faults) {
  const std::string_view replica = faults.draw.word({"n1r", "n1s"});
  const std::int64_t after = faults.draw.length(10'000);
  const std::string returns =
      faults.draw.coin() ? fmt::format(R"(, "old_master_returns_after": "{}ms")", after) : "";
  faults.add(fmt::format(R"("promote": "{}"{})", replica, returns), FaultClass::failover);
  if (!returns.empty()) faults.add_class(faults.crash_class());
}

// Adds a manual failover: promotes one replica and points the other servers at it. The replica may
// lag, and the lock holder may be paused so that it cannot renew on the new master.
void manual_failover(FaultList& faults) {
  const std::int64_t ttl = faults.topology.ttl;
  const bool first = faults.draw.coin();
  const std::string_view promoted = first ? "n1r" : "n1s";
  const std::string_view other = first ? "n1s" : "n1r";
  const std::string owner = faults.client();
  const Trigger when = faults.draw.coin() ? faults.while_holding(owner) : faults.random_trigger();
  std::int64_t later = 0;
  if (!faults.draw.one_in(3)) {
    later = faults.draw.between(1, ttl);
    faults.add(fmt::format(R"("partition": ["n1", "{}"], "mode": "hold", "for": "{}ms")", promoted,
                           later + 1'000),
               when);
  }
  if (faults.draw.coin()) {
    const std::int64_t duration = faults.draw.between(ttl / 2, 2 * ttl);
    faults.add(fmt::format(R"("pause": "{}", "for": "{}ms")", owner, duration), when, later);
  }
  if (faults.draw.coin()) faults.add(R"("crash": "n1")", when, later);
  later += faults.draw.length(200);
  faults.add(fmt::format(R"("promote": "{}")", promoted), when, later, FaultClass::failover);
  for (const std::string_view follower : {other, std::string_view("n1")}) {
    later += faults.draw.length(200);
    faults.add(fmt::format(R"("restart": "{}", "replica_of": "{}")", follower, promoted), when,
               later, faults.crash_class());
  }
}

std::string sentinel(FaultList& faults) {
  return std::string(faults.draw.word({"s1", "s2", "s3"}));
}
void partition_sentinel(FaultList& faults) {
  const std::string_view ends =
      faults.draw.word({R"("s1", "n1")", R"("s2", "n1")", R"("s3", "n1")", R"("s1", "s2")",
                        R"("s2", "s3")", R"("s1", "n1r")"});
  const std::int64_t duration = faults.draw.length(10'000);
  faults.add(fmt::format(R"("partition": [{}], "for": "{}ms")", ends, duration));
}
void pause_sentinel(FaultList& faults) {
  const std::string target = sentinel(faults);
  const std::int64_t duration = faults.draw.length(10'000);
  faults.add(fmt::format(R"("pause": "{}", "for": "{}ms")", target, duration));
}
void crash_sentinel(FaultList& faults) {
  const std::string target = sentinel(faults);
  const std::int64_t after = faults.draw.length(10'000);
  faults.add(fmt::format(R"("crash": "{}", "restart_after": "{}ms")", target, after));
}

}  // namespace

void add_replication_faults(FaultList& faults) {
  maybe_add(faults, partition_replica);
  if (faults.topology.sentinels) {
    faults.add_class(FaultClass::failover);  // Sentinels can start a failover at any time.
    maybe_add(faults, partition_sentinel);
    maybe_add(faults, pause_sentinel);
    maybe_add(faults, crash_sentinel);
    return;
  }
  const bool tolerated =
      faults.topology.servers == Deployment::confirmed && faults.topology.durable;
  maybe_add(faults, promote, tolerated ? 4 : 12);
  maybe_add(faults, manual_failover, tolerated ? 2 : 12);
}

}  // namespace holdfast::random
