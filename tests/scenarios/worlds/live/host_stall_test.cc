// Tests which violations a host stall can explain.
#include <gtest/gtest.h>

#include <chrono>
#include <variant>

#include "scenarios/src/analysis/live/live_result.h"
#include "scenarios/src/model/parse.h"

namespace holdfast::live {
namespace {

using analysis::may_be_caused_by_stall;

using check::Invariant;
using namespace std::chrono_literals;

class HostStall : public testing::Test {
 public:
  HostStall() {
    auto parsed = model::parse_text(R"({ "holdfast": 1, "name": "x", "description": "x",
      "servers": { "n1": {} }, "lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "1s" },
      "clients": { "A": [ { "acquire": "k" }, { "release": "k" } ] }, "until": "5s",
      "expect": { "mutual-exclusion": "violated" } })",
                                    "x.json");
    scenario = std::get<model::Scenario>(std::move(parsed));
  }
  void violate(Invariant invariant, Duration for_time) {
    check::Finding& finding = check_result[invariant];
    finding.state = check::State::violated;
    finding.witnesses.emplace_back().overlap = {7, 7 + for_time.count()};
  }
  model::Scenario scenario;
  check::CheckResult check_result;
};

TEST_F(HostStall, IgnoresExpectedViolations) {
  EXPECT_FALSE(may_be_caused_by_stall(2s, scenario, check_result));
  violate(Invariant::mutual_exclusion, 1s);
  EXPECT_FALSE(may_be_caused_by_stall(2s, scenario, check_result));
}

TEST_F(HostStall, ExplainsViolationsNoLongerThanTheStall) {
  violate(Invariant::loss_notification, 1s);
  violate(Invariant::bounded_calls, 2s);
  EXPECT_TRUE(may_be_caused_by_stall(2s, scenario, check_result));
  violate(Invariant::bounded_calls, 2001ms);
  EXPECT_FALSE(may_be_caused_by_stall(2s, scenario, check_result));
}

TEST_F(HostStall, DoesNotExplainTimingIndependentViolations) {
  for (const Invariant invariant :
       {Invariant::non_owner_write, Invariant::zombie_renewal, Invariant::token_order}) {
    check_result = {};
    violate(Invariant::loss_notification, 1s);
    violate(invariant, 0s);
    EXPECT_FALSE(may_be_caused_by_stall(2s, scenario, check_result)) << name(invariant);
  }
}

}  // namespace
}  // namespace holdfast::live
