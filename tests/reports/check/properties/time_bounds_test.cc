// Tests the checks with time bounds: loss-notification and bounded-calls.
#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

constexpr auto kNotification = Check::loss_notification;
constexpr auto kBounded = Check::bounded_calls;

// A's validity window times out at 9.9 s.
HistoryBuilder expired() {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(9'900).does(Kind::valid_until_reached, "A");
  return h;
}

TEST(LossNotification, MustBeImmediate) {
  HistoryBuilder notified = expired();
  notified.does(Kind::loss_notified, "A").ends(20'000);
  EXPECT_EQ(state(notified.check(), kNotification), "held");
  HistoryBuilder late = expired();
  late.at(12'000).does(Kind::loss_notified, "A").ends(20'000);
  const CheckResult check_result = late.check();
  ASSERT_EQ(state(check_result, kNotification), "violated");
  EXPECT_EQ(check_result[kNotification].findings.at(0).overlap.begin, 9'900 * kMs);
  EXPECT_EQ(check_result[kNotification].findings.at(0).overlap.end, 12'000 * kMs);
  EXPECT_EQ(state(expired().ends(20'000).check(), kNotification), "violated");
  late.setup().slack = 3'000 * kMs;  // The tolerance of a live run.
  EXPECT_EQ(state(late.check(), kNotification), "held");
}

TEST(LossNotification, AllowsNotificationBeforeTimeout) {
  for (const std::int64_t reason : {1, 4}) {  // LossReason::stolen and LossReason::released.
    HistoryBuilder h;
    h.at(0).acquires("A", "a1", 10'000).at(100).does(Kind::loss_notified, "A", reason).ends(20'000);
    EXPECT_EQ(state(h.check(), kNotification),
              reason == 1 ? "held" : "not checked: no lease was lost");
  }
}

TEST(LossNotification, PauseOfAnyThreadPostponesDeadline) {
  for (const std::int64_t scope : {0, 1, 2}) {
    for (const std::int64_t notified : {15'000, 15'500}) {
      HistoryBuilder h;
      h.at(0).acquires("A", "a1", 10'000);
      h.at(5'000).does(Kind::process_paused, "A", scope);
      h.at(9'900).does(Kind::valid_until_reached, "A");
      h.at(15'000).does(Kind::process_resumed, "A", scope);
      h.at(notified).does(Kind::loss_notified, "A").ends(20'000);
      EXPECT_EQ(state(h.check(), kNotification), notified == 15'000 ? "held" : "violated");
    }
  }
}

TEST(LossNotification, HeldMustReturnFalseAfterWindow) {
  for (const bool began_before : {true, false}) {
    HistoryBuilder h = expired();
    h.does(Kind::loss_notified, "A");
    h.at(10'000).does(Kind::held_returned, "A", 1, (began_before ? 9'800 : 9'950) * kMs);
    EXPECT_EQ(state(h.ends(20'000).check(), kNotification), began_before ? "held" : "violated");
  }
}

TEST(LossNotification, LockWithoutExpiryMustNotConfirmVanishedKey) {
  for (const bool requested : {true, false}) {
    for (const bool vanished : {true, false}) {
      HistoryBuilder h;
      h.setup().claims.claim = history::Claim::until_lost;
      h.at(0).acquires("A", "a1", vanished ? 10'000 : -1);
      if (vanished) h.at(10'000).key(Kind::key_expired, "n1", "", "a1");
      h.at(12'000).does(Kind::held_called, "A", requested ? 1 : 0);
      h.does(Kind::held_returned, "A", 1, 12'000 * kMs).ends(13'000);
      EXPECT_EQ(state(h.check(), kNotification),
                requested && vanished ? "violated" : "not checked: no lease was lost");
    }
  }
}

TEST(LossNotification, NotCheckedWithoutLostLease) {
  const std::string none = "not checked: no lease was lost";
  HistoryBuilder released;
  released.at(0).acquires("A", "a1", 10'000).at(100).releases("A").ends(20'000);
  EXPECT_EQ(state(released.check(), kNotification), none);
  HistoryBuilder crashed;
  crashed.at(0).acquires("A", "a1", 10'000).at(100).does(Kind::process_crashed, "A");
  EXPECT_EQ(state(crashed.ends(20'000).check(), kNotification), none);
  HistoryBuilder protocol = expired();
  protocol.ends(20'000).setup().claims.claim = history::Claim::deadline;
  EXPECT_EQ(state(protocol.check(), kNotification), none);
}

TEST(BoundedCalls, DetectsSlowCall) {
  for (const std::int64_t took : {500, 600}) {
    HistoryBuilder h;
    h.at(0).calls("A", 500).at(took).returns("A", 1).ends(1'000);
    EXPECT_EQ(state(h.check(), kBounded), took == 500 ? "held" : "violated");
    HistoryBuilder r;
    r.at(0).acquires("A", "a1", 10'000).releases("A").at(took).released("A").ends(1'000);
    EXPECT_EQ(state(r.check(), kBounded), took == 500 ? "held" : "violated");
  }
}

TEST(BoundedCalls, CallMustReturnUnlessClientCrashes) {
  HistoryBuilder open;
  open.at(0).calls("A", 500).ends(1'000);
  EXPECT_EQ(state(open.check(), kBounded), "violated");
  HistoryBuilder died;
  died.at(0).calls("A", 500).at(400).does(Kind::process_crashed, "A").ends(1'000);
  EXPECT_EQ(state(died.check(), kBounded), "held");
}

TEST(BoundedCalls, ExcludesPausedTime) {
  for (const std::int64_t pause : {200, 50}) {
    HistoryBuilder h;
    h.at(0).calls("A", 500).at(100).does(Kind::process_paused, "A");
    h.at(100 + pause).does(Kind::process_resumed, "A").at(650).returns("A").ends(1'000);
    EXPECT_EQ(state(h.check(), kBounded), pause == 200 ? "held" : "violated");
  }
}

TEST(BoundedCalls, SlowClockExtendsBound) {
  for (const std::int64_t ppm : {-500'000, 0, 500'000}) {
    HistoryBuilder h;
    h.at(0).does(Kind::clock_rate, "A", ppm).calls("A", 500).at(900).returns("A").ends(1'000);
    EXPECT_EQ(state(h.check(), kBounded), ppm < 0 ? "held" : "violated");
  }
  HistoryBuilder frozen;  // The clock is frozen from 100 to 600 ms.
  frozen.at(0).calls("A", 500).at(100).does(Kind::clock_rate, "A", -1'000'000);
  frozen.at(600).does(Kind::clock_rate, "A", 0).at(990).returns("A").ends(1'100);
  EXPECT_EQ(state(frozen.check(), kBounded), "held");
}

TEST(BoundedCalls, NotCheckedWithoutBound) {
  HistoryBuilder h;
  h.at(0).calls("A", 0).at(600).returns("A", 1).ends(1'000);
  EXPECT_EQ(state(h.check(), kBounded), "not checked: no call had a time bound");
}

}  // namespace
}  // namespace holdfast::check
