// Each attack of the table has a lock here whose cell would be wrong without it.
#include <gtest/gtest.h>

#include <cstdlib>
#include <set>

#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/suite/baseline.h"
#include "scenarios/src/suite/measure/fault_forms.h"
#include "scenarios/src/suite/measure/form_meter.h"

namespace holdfast::suite {
namespace {

struct AttackCase {
  std::string attack;
  Row row;
  std::string form;
  Column column;
  std::string servers, rest;  // The parts of the lock file.
};
void PrintTo(const AttackCase& one, std::ostream* out) { *out << one.attack; }

const std::string kDurableServer = R"({"n1": {"persistence": "aof_always"}})";
const std::string kWithReplica = R"({"n1": {}, "n2": {"replica_of": "n1"}})";
const std::string kThreeMasters = R"({"n1": {}, "n2": {}, "n3": {}})";
const std::string kSlowRedlock = R"("work": "2.7s", "abort_on_loss": true,
    "lock": {"protocol": "redlock-wall-clock", "ttl": "3s", "retry": "100ms"})";
const std::string kCountedTokens =
    R"("lock": {"ttl": "3s", "fencing": true, "fencing_clock": false}, "work": "1s")";

const std::vector<AttackCase> kAttackCases{
    {"longest finished job", Row::long_work, "", Column::holders, kDurableServer,
     R"("lock": {"ttl": "10s", "watchdog": false}, "work": "5s", "abort_on_loss": true)"},
    {"race at resume", Row::pause, "stopped process", Column::blocked, kDurableServer,
     R"("lock": {"protocol": "semaphore", "permits": 2, "ttl": "2s", "retry": "300ms"},
        "work": "600ms")"},
    {"crash after a long wait", Row::client_crash, "", Column::blocked, kDurableServer,
     R"("work": "1s", "lock": {"options": {"waiter": "backs-off"}, "ttl": "6s", "retry": "100ms",
        "driver": ")" HOLDFAST_SOURCE_DIR R"(/tests/fixtures/locks/polling_lock.py"})"},

    {"late grant", Row::outage, "Redis unreachable", Column::holders, kThreeMasters, kSlowRedlock},
    {"reply within the timeout", Row::network_delay, "slow link to Redis", Column::holders,
     kDurableServer, R"("lock": {"ttl": "10s", "watchdog": false}, "work": "9s")"},
    {"reply just after the timeout", Row::network_delay, "slow link to Redis", Column::holders,
     kDurableServer,
     R"("work": "5s", "lock": {"protocol": "one-token-for-retries", "ttl": "10s", "retry": "200ms",
        "retry_jitter": 0, "request_timeout": "250ms"})"},
    {"write at the last moment", Row::network_delay, "all links slow", Column::holders,
     kDurableServer,
     R"("lock": {"ttl": "10s", "watchdog": false}, "work": "5s", "abort_on_loss": true)"},
    {"clean-up during the write", Row::network_delay, "all links slow", Column::holders,
     R"({"n1": {}, "n2": {}, "n3": {}, "r1": {"replica_of": "n1"}})",
     R"("cluster": {"node_timeout": "1500ms"}, "lock": {"ttl": "2s", "retry": "50ms"},
        "work": "400ms", "abort_on_loss": true)"},
    {"racing replies", Row::network_delay, "all links slow", Column::holders, kWithReplica,
     R"("work": "9s", "lock": {"watchdog": false, "fencing": true, "fencing_clock": false,
        "replicas": 1, "ttl": "30s", "retry": "500ms", "request_timeout": "9s"})"},
    {"lost retries of a renewal", Row::partition, "", Column::holders,
     R"({"n1": {"persistence": "rdb"}})",
     R"("lock": {"ttl": "3s", "fencing": true}, "work": "4.5s", "abort_on_loss": true)"},
    {"ordinary TCP", Row::outage, "Redis unreachable", Column::holders,
     R"({"n1": {}, "n2": {}, "n3": {}, "r1": {"replica_of": "n1"}})",
     R"("cluster": {"node_timeout": "2s"}, "work": "1.8s", "lock": {"watchdog": false, "ttl": "2s",
        "fencing": true, "fencing_clock": false, "wake": "poll", "replicas": 1,
        "retry": "100ms"})"},
    {"outlasted retries", Row::outage, "writes rejected", Column::blocked, kDurableServer,
     R"("lock": {"watchdog": false, "wake": "poll", "ttl": "30s", "retry": "100ms",
        "request_timeout": "9s"}, "work": "15s")"},

    {"largest jump", Row::server_clock, "jump back", Column::blocked, kDurableServer,
     R"("work": "1s", "lock": {"ttl": "3s", "left_to_expire": true, "protocol": {
        "holdfast-protocol": 1, "name": "expires", "claim": "none", "release": [{"send": ["PING"]}],
        "acquire": [{"send": ["SET", "$key", "$token", "NX", "PX", "$lease_ms"],
                     "expect": "OK"}]}})"},
    {"writes rejected after a jump", Row::server_clock, "jump ahead", Column::blocked,
     R"({"n1": {"min_replicas_to_write": 1, "min_replicas_max_lag": "2s"},
         "n2": {"replica_of": "n1"}})",
     R"("lock": {"protocol": "set-nx-px", "ttl": "5s", "retry": "100ms"}, "work": "1s")"},
    {"renewal rejected after a jump", Row::server_clock, "jump ahead", Column::holders,
     R"({"n1": {"min_replicas_to_write": 1, "min_replicas_max_lag": "2s"},
         "n2": {"replica_of": "n1"}})",
     R"("lock": {"ttl": "30s"}, "work": "15s", "abort_on_loss": true)"},
    {"return during the job", Row::minority_outage, "1 server", Column::holders, kThreeMasters,
     R"("lock": {"algorithm": "redlock", "ttl": "3s"}, "work": "5s")"},
    {"late resume", Row::minority_outage, "1 server", Column::holders, kThreeMasters,
     R"("lock": {"algorithm": "redlock", "watchdog": false, "ttl": "3s",
        "request_timeout": "2500ms"}, "work": "2s")"},
    {"racing resets", Row::power_loss, "", Column::blocked,
     R"({"n1": {"persistence": "aof_always"}, "n2": {"persistence": "aof_always"},
         "n3": {"persistence": "aof_always"}, "n4": {"persistence": "aof_always"},
         "n5": {"persistence": "aof_always"}})",
     R"("lock": {"protocol": "redlock-wall-clock", "ttl": "10s", "retry": "500ms"}, "work": "3s",
        "abort_on_loss": true)"},
    {"lost release", Row::power_loss, "", Column::blocked,
     R"({"n1": {"persistence": "aof_everysec"}})", R"("lock": {"ttl": "10s"}, "work": "3s")"},
    {"lost counter", Row::eviction, "", Column::blocked, kWithReplica, kCountedTokens},

    {"latest grant", Row::split_brain, "isolated master", Column::holders,
     R"({"n1": {"sentinels": 3, "down_after": "1s"}, "n2": {"replica_of": "n1"}})",
     R"("lock": {"ttl": "1s", "watchdog": false}, "work": "200ms")"},
    {"rival after the promotion", Row::split_brain, "host name moves", Column::blocked,
     kWithReplica, R"("lock": {"protocol": "set-nx-px", "ttl": "3s"}, "work": "1s")"},
    {"diverged replicas", Row::failover, "planned failover", Column::blocked,
     R"({"n1": {"sentinels": 3, "down_after": "1s"}, "r1": {"replica_of": "n1"},
         "r2": {"replica_of": "n1"}})",
     R"("work": "6s", "abort_on_loss": true, "lock": {"ttl": "2s", "retry": "50ms", "wake": "poll",
        "fencing": true, "replicas": 1, "confirm_renewals": false})"},
    {"slow confirmation", Row::failover, "dead master", Column::holders, kWithReplica,
     R"("work": "2.7s", "lock": {"ttl": "3s", "watchdog": false, "replicas": 1, "retry": "100ms",
        "request_timeout": "900ms"})"},
    {"unreplicated counter", Row::failover, "all replicas lag", Column::blocked, kWithReplica,
     kCountedTokens},
    {"forked counter", Row::split_brain, "isolated master", Column::blocked, kWithReplica,
     kCountedTokens},

    {"bare majority", Row::network_delay, "slow link to Redis", Column::holders, kThreeMasters,
     kSlowRedlock},
    {"write during the overlap", Row::failover, "planned failover", Column::data, kWithReplica,
     R"("lock": {"ttl": "10s"}, "work": "30s", "abort_on_loss": true)"}};

plan::Subject subject_of(const AttackCase& one) {
  model::allow_exec();
  setenv("HOLDFAST_PYTHON", "/usr/bin/python3", 1);  // NOLINT(concurrency-mt-unsafe): one thread
  const std::string text = R"({"servers": )" + one.servers + ", " + one.rest + "}";
  return std::get<plan::Subject>(plan::parse_subject(text, "lock.json"));
}

class AttackTest : public testing::TestWithParam<AttackCase> {};

TEST_P(AttackTest, CellIsWrongWithoutIt) {
  const AttackCase& one = GetParam();
  const plan::Subject subject = subject_of(one);
  const Stage stage(subject);
  const std::vector<FaultForm> forms = forms_of(one.row, stage);
  const auto found = std::ranges::find(forms, one.form, &FaultForm::name);
  ASSERT_NE(found, forms.end());
  const auto measure = [&](const FaultForm& form) {
    return FormMeter(stage, subject.scenario.work.value(), one.row, {}).measure(form).figures;
  };

  FaultForm reduced = *found;
  for (FaultVariant& variant : reduced.variants) {
    std::erase_if(variant.attacks,
                  [&](const Attack* attack) { return attack->name == one.attack; });
  }
  const Figures whole = measure(*found).value();
  const std::optional<Figures> without = measure(reduced);
  if (one.row == Row::long_work) {
    EXPECT_GT(whole.limit(), without.value().limit());  // A job counts only if it has finished.
  } else if (one.column == Column::holders) {
    EXPECT_LT(whole.limit(), without.value().limit());
  } else if (one.column == Column::data) {
    EXPECT_GT(whole.data, without.value().data);
  } else {
    EXPECT_TRUE(is_blocked_longer(whole.blocked, without.value().blocked,
                                  subject.scenario.lock.options.retry));
  }
}

INSTANTIATE_TEST_SUITE_P(Table, AttackTest, testing::ValuesIn(kAttackCases));

TEST(Attacks, EachHasACase) {
  std::set<std::string_view> attacks, tested;
  for (const AttackCase& one : kAttackCases) {
    tested.insert(one.attack);
    const plan::Subject subject = subject_of(one);
    const Stage stage(subject);
    for (const RowInfo& row : kRows) {
      for (const FaultForm& form : forms_of(row.id, stage)) {
        for (const FaultVariant& variant : form.variants) {
          for (const Attack* attack : variant.attacks) attacks.insert(attack->name);
        }
      }
    }
  }
  EXPECT_EQ(attacks, tested);
}

}  // namespace
}  // namespace holdfast::suite
