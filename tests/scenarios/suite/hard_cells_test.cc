// Locks whose cells the general rules of the meter get wrong.
#include <gtest/gtest.h>

#include <cstdlib>

#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/suite/baseline.h"

namespace holdfast::suite {
namespace {

struct HardCell {
  std::string harm;
  Row row;
  std::string form;
  Column column;
  Duration time;  // The tolerance or the blocked time that a run aimed at this harm shows.
  std::string servers, rest;  // The parts of the lock file.
};
void PrintTo(const HardCell& one, std::ostream* out) { *out << one.harm; }

const std::string kDurableServer = R"({"n1": {"persistence": "aof_always"}})";
const std::string kWithReplica = R"({"n1": {}, "n2": {"replica_of": "n1"}})";
const std::string kThreeMasters = R"({"n1": {}, "n2": {}, "n3": {}})";
const std::string kSlowRedlock = R"("work": "2.7s", "abort_on_loss": true,
    "lock": {"protocol": "redlock-wall-clock", "ttl": "3s", "retry": "100ms"})";
const std::string kCountedTokens =
    R"("lock": {"ttl": "3s", "fencing": true, "fencing_clock": false}, "work": "1s")";

// Each needs a run of aimed_runs.cc.
const std::vector<HardCell> kAimedAt{
    {"longest finished job", Row::long_work, "", Column::holders, Ms(9'800), kDurableServer,
     R"("lock": {"ttl": "10s", "watchdog": false}, "work": "5s", "abort_on_loss": true)"},
    {"crash after a long wait", Row::client_crash, "", Column::blocked, Ms(11'800), kDurableServer,
     R"("work": "1s", "lock": {"options": {"waiter": "backs-off"}, "ttl": "6s", "retry": "100ms",
        "driver": ")" HOLDFAST_SOURCE_DIR R"(/tests/fixtures/locks/polling_lock.py"})"},
    {"late grant", Row::outage, "Redis unreachable", Column::holders, Ms(2'810), kThreeMasters,
     kSlowRedlock},
    {"reply within the timeout", Row::network_delay, "slow link to Redis", Column::holders, Ms(980),
     kDurableServer, R"("lock": {"ttl": "10s", "watchdog": false}, "work": "9s")"},
    {"reply just after the timeout", Row::network_delay, "slow link to Redis", Column::holders,
     Ms(239), kDurableServer,
     R"("work": "5s", "lock": {"protocol": "one-token-for-retries", "ttl": "10s", "retry": "200ms",
        "retry_jitter": 0, "request_timeout": "250ms"})"},
    {"write at the last moment", Row::network_delay, "all links slow", Column::holders, Ms(1'230),
     kDurableServer,
     R"("lock": {"ttl": "10s", "watchdog": false}, "work": "5s", "abort_on_loss": true)"},
    {"lost retries of a renewal", Row::partition, "", Column::holders, Ms(1'450),
     R"({"n1": {"persistence": "rdb"}})",
     R"("lock": {"ttl": "3s", "fencing": true}, "work": "4.5s", "abort_on_loss": true)"},
    {"racing replies", Row::network_delay, "all links slow", Column::holders, Ms(5'200),
     kWithReplica,
     R"("work": "9s", "lock": {"watchdog": false, "fencing": true, "fencing_clock": false,
        "replicas": 1, "ttl": "30s", "retry": "500ms", "request_timeout": "9s"})"},
    {"diverged replicas", Row::failover, "planned failover", Column::blocked, Ms(5'900),
     R"({"n1": {"sentinels": 3, "down_after": "1s"}, "r1": {"replica_of": "n1"},
         "r2": {"replica_of": "n1"}})",
     R"("work": "6s", "abort_on_loss": true, "lock": {"ttl": "2s", "retry": "50ms", "wake": "poll",
        "fencing": true, "replicas": 1, "confirm_renewals": false})"},
    {"renewal rejected after a jump", Row::server_clock, "jump ahead", Column::holders, Ms(16'900),
     R"({"n1": {"min_replicas_to_write": 1, "min_replicas_max_lag": "2s"},
         "n2": {"replica_of": "n1"}})",
     R"("lock": {"ttl": "30s"}, "work": "15s", "abort_on_loss": true)"},
    {"release rejected after a jump", Row::server_clock, "jump ahead", Column::blocked, Ms(5'100),
     R"({"n1": {"min_replicas_to_write": 1, "min_replicas_max_lag": "2s"},
         "n2": {"replica_of": "n1"}})",
     R"("lock": {"protocol": "set-nx-px", "ttl": "5s", "retry": "100ms"}, "work": "1s")"},
    {"return during the job", Row::minority_outage, "1 server", Column::holders, Ms(0),
     kThreeMasters, R"("lock": {"algorithm": "redlock", "ttl": "3s"}, "work": "5s")"},
    {"late resume", Row::minority_outage, "1 server", Column::holders, Ms(0), kThreeMasters,
     R"("lock": {"algorithm": "redlock", "watchdog": false, "ttl": "3s",
        "request_timeout": "2500ms"}, "work": "2s")"},
    {"lost release", Row::power_loss, "", Column::blocked, Ms(9'000),
     R"({"n1": {"persistence": "aof_everysec"}})", R"("lock": {"ttl": "10s"}, "work": "3s")"},
    {"lost counter", Row::eviction, "", Column::blocked, Ms(9'100), kWithReplica, kCountedTokens},
    {"latest grant", Row::split_brain, "isolated master", Column::holders, Ms(0),
     R"({"n1": {"sentinels": 3, "down_after": "1s"}, "n2": {"replica_of": "n1"}})",
     R"("lock": {"ttl": "1s", "watchdog": false}, "work": "200ms")"},
    {"slow confirmation", Row::failover, "dead master", Column::holders, Ms(0), kWithReplica,
     R"("work": "2.7s", "lock": {"ttl": "3s", "watchdog": false, "replicas": 1, "retry": "100ms",
        "request_timeout": "900ms"})"},
    {"unreplicated counter", Row::failover, "all replicas lag", Column::blocked, Ms(9'100),
     kWithReplica, kCountedTokens},
    {"forked counter", Row::split_brain, "isolated master", Column::blocked, Ms(11'600),
     kWithReplica, kCountedTokens},
    {"write during the overlap", Row::failover, "planned failover", Column::data, Ms(0),
     kWithReplica, R"("lock": {"ttl": "10s"}, "work": "30s", "abort_on_loss": true)"},
    {"bare majority", Row::network_delay, "slow link to Redis", Column::holders, Ms(88),
     kThreeMasters, kSlowRedlock}};

const std::vector<HardCell> kFoundAtRandom{
    {"race at resume", Row::pause, "stopped process", Column::blocked, Ms(2'100), kDurableServer,
     R"("lock": {"protocol": "semaphore", "permits": 2, "ttl": "2s", "retry": "300ms"},
        "work": "600ms")"},
    {"clean-up during the write", Row::network_delay, "all links slow", Column::holders, Ms(1'300),
     R"({"n1": {}, "n2": {}, "n3": {}, "r1": {"replica_of": "n1"}})",
     R"("cluster": {"node_timeout": "1500ms"}, "lock": {"ttl": "2s", "retry": "50ms"},
        "work": "400ms", "abort_on_loss": true)"},
    {"ordinary TCP", Row::outage, "Redis unreachable", Column::holders, Ms(0),
     R"({"n1": {}, "n2": {}, "n3": {}, "r1": {"replica_of": "n1"}})",
     R"("cluster": {"node_timeout": "2s"}, "work": "1.8s", "lock": {"watchdog": false, "ttl": "2s",
        "fencing": true, "fencing_clock": false, "wake": "poll", "replicas": 1,
        "retry": "100ms"})"},
    {"outlasted retries", Row::outage, "writes rejected", Column::blocked, Ms(900), kDurableServer,
     R"("lock": {"watchdog": false, "wake": "poll", "ttl": "30s", "retry": "100ms",
        "request_timeout": "9s"}, "work": "15s")"},
    {"largest jump", Row::server_clock, "jump back", Column::blocked, Ms(9'000), kDurableServer,
     R"("work": "1s", "lock": {"ttl": "3s", "left_to_expire": true, "protocol": {
        "holdfast-protocol": 1, "name": "expires", "claim": "none", "release": [{"send": ["PING"]}],
        "acquire": [{"send": ["SET", "$key", "$token", "NX", "PX", "$lease_ms"],
                     "expect": "OK"}]}})"},
    {"racing resets", Row::power_loss, "", Column::blocked, Ms(10'200),
     R"({"n1": {"persistence": "aof_always"}, "n2": {"persistence": "aof_always"},
         "n3": {"persistence": "aof_always"}, "n4": {"persistence": "aof_always"},
         "n5": {"persistence": "aof_always"}})",
     R"("lock": {"protocol": "redlock-wall-clock", "ttl": "10s", "retry": "500ms"}, "work": "3s",
        "abort_on_loss": true)"},
    {"rival after the promotion", Row::split_brain, "host name moves", Column::blocked, Ms(3'100),
     kWithReplica, R"("lock": {"protocol": "set-nx-px", "ttl": "3s"}, "work": "1s")"},
    {"sync that ends with the lease", Row::restart, "", Column::holders, Ms(550),
     R"({"n1": {"persistence": "aof_always"},
         "r1": {"persistence": "aof_always", "replica_of": "n1"},
         "r2": {"persistence": "aof_always", "replica_of": "n1"}})",
     R"("lock": {"replicas": 1, "ttl": "10s", "retry": "500ms"}, "work": "15s")"},
    {"retry that TCP delays", Row::partition, "", Column::holders, Ms(5'400),
     R"({"n1": {"persistence": "aof_everysec"}})",
     R"("work": "30s", "lock": {"fencing": true, "ttl": "10s", "retry": "1s",
        "request_timeout": "1s"})"}};

// Measures the form as a test without requirements does.
void expect_cell(const HardCell& one, bool has_random_pass) {
  model::allow_exec();
  setenv("HOLDFAST_PYTHON", "/usr/bin/python3", 1);  // NOLINT(concurrency-mt-unsafe): one thread
  const std::string text = R"({"servers": )" + one.servers + ", " + one.rest + "}";
  const auto subject = std::get<plan::Subject>(plan::parse_subject(text, "lock.json"));
  const Meter meter(subject, subject.scenario.work.value(), {});
  RowPlan plan = meter.plan(one.row, {}, {});
  std::erase_if(plan.forms,
                [&](const RowPlan::Form& form) { return form.faults.name != one.form; });
  if (!has_random_pass) plan.forms.at(0).pass = {};

  const Figures figures = meter.measure(plan, 0).figures.value();
  if (one.row == Row::long_work) {
    EXPECT_GE(figures.limit().count(), one.time.count());  // A job counts only if it has finished.
  } else if (one.column == Column::holders) {
    EXPECT_LE(figures.limit().count(), (one.time + one.time / 100).count());
  } else if (one.column == Column::data) {
    EXPECT_EQ(figures.data, Data::damaged);
  } else {
    EXPECT_FALSE(is_blocked_longer(one.time, figures.blocked, subject.scenario.lock.options.retry))
        << figures.blocked.count();
  }
}

class AimedRun : public testing::TestWithParam<HardCell> {};
TEST_P(AimedRun, CorrectsTheCell) { expect_cell(GetParam(), /*has_random_pass=*/false); }
INSTANTIATE_TEST_SUITE_P(Table, AimedRun, testing::ValuesIn(kAimedAt));

class RandomIncident : public testing::TestWithParam<HardCell> {};
TEST_P(RandomIncident, CorrectsTheCell) { expect_cell(GetParam(), /*has_random_pass=*/true); }
INSTANTIATE_TEST_SUITE_P(Table, RandomIncident, testing::ValuesIn(kFoundAtRandom));

}  // namespace
}  // namespace holdfast::suite
