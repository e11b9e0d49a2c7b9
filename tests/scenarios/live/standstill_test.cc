// Which findings a machine that stood still excuses.
#include "scenarios/live/standstill.h"

#include <gtest/gtest.h>

#include <chrono>
#include <variant>

#include "scenarios/format/parse.h"

namespace holdfast::live {
namespace {

using check::Invariant;
using namespace std::chrono_literals;

class Standstill : public testing::Test {
 public:
  Standstill() {
    auto parsed = scenario::parse_text(R"({ "holdfast": 1, "name": "x", "description": "x",
      "servers": { "n1": {} }, "lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "1s" },
      "clients": { "A": [ { "acquire": "k" }, { "release": "k" } ] }, "until": "5s",
      "expect": { "mutual-exclusion": "violated" } })",
                                       "x.json");
    scenario = std::get<scenario::Scenario>(std::move(parsed));
  }
  void violate(Invariant invariant, Duration for_time) {
    check::Finding& finding = judgement[invariant];
    finding.state = check::State::violated;
    finding.witnesses.emplace_back().overlap = {7, 7 + for_time.count()};
  }
  scenario::Scenario scenario;
  check::Judgement judgement;
};

TEST_F(Standstill, ExcusesNothingWhereAllIsAsExpected) {
  EXPECT_FALSE(may_owe_to(2s, scenario, judgement));
  violate(Invariant::mutual_exclusion, 1s);
  EXPECT_FALSE(may_owe_to(2s, scenario, judgement));
}

TEST_F(Standstill, ExcusesWhatLastedNoLonger) {
  violate(Invariant::late_loss, 1s);
  violate(Invariant::bounded_calls, 2s);
  EXPECT_TRUE(may_owe_to(2s, scenario, judgement));
  violate(Invariant::bounded_calls, 2001ms);
  EXPECT_FALSE(may_owe_to(2s, scenario, judgement));
}

TEST_F(Standstill, ExcusesNobodyWhoTouchedWhatWasAnothers) {
  for (const Invariant invariant :
       {Invariant::foreign_touch, Invariant::zombie_renewal, Invariant::token_order}) {
    judgement = {};
    violate(Invariant::late_loss, 1s);
    violate(invariant, 0s);
    EXPECT_FALSE(may_owe_to(2s, scenario, judgement)) << name(invariant);
  }
}

}  // namespace
}  // namespace holdfast::live
