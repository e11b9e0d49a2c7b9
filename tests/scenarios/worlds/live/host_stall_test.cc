// Tests which violations a host stall can explain.
#include <gtest/gtest.h>

#include <chrono>
#include <variant>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/run/live/live_result.h"

namespace holdfast::live {
namespace {

using run::may_be_caused_by_stall;

using check::Check;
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
  void violate(Check check, Duration for_time) {
    check::Status& status = check_result[check];
    status.state = check::State::violated;
    status.findings.emplace_back().overlap = {7, 7 + for_time.count()};
  }
  model::Scenario scenario;
  check::CheckResult check_result;
};

TEST_F(HostStall, IgnoresExpectedViolations) {
  EXPECT_FALSE(may_be_caused_by_stall(2s, scenario, check_result));
  violate(Check::mutual_exclusion, 1s);
  EXPECT_FALSE(may_be_caused_by_stall(2s, scenario, check_result));
}

TEST_F(HostStall, ExplainsViolationsNoLongerThanTheStall) {
  violate(Check::loss_notification, 1s);
  violate(Check::bounded_calls, 2s);
  EXPECT_TRUE(may_be_caused_by_stall(2s, scenario, check_result));
  violate(Check::bounded_calls, 2001ms);
  EXPECT_FALSE(may_be_caused_by_stall(2s, scenario, check_result));
}

TEST_F(HostStall, DoesNotExplainTimingIndependentViolations) {
  for (const Check check : {Check::non_owner_write, Check::zombie_renewal, Check::token_order}) {
    check_result = {};
    violate(Check::loss_notification, 1s);
    violate(check, 0s);
    EXPECT_FALSE(may_be_caused_by_stall(2s, scenario, check_result)) << name(check);
  }
}

}  // namespace
}  // namespace holdfast::live
