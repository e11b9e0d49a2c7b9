// Tests which clock, if any, is blamed for an early expiry.
#include <gtest/gtest.h>

#include "reports/explain/text.h"
#include "tests/reports/sample_histories.h"

namespace holdfast::report {
namespace {

// Returns the causes when B acquires at `at_ms` and A then makes a stale write.
std::string causes_with_second_owner(HistoryBuilder h, std::int64_t at_ms,
                                     const std::string& node = "n1") {
  acquires(h.at(at_ms).calls("B"), "B", "b1", at_ms, {node});
  access(h, "B", 1, 0, kAcceptedWrite, at_ms + 2);
  access(h, "A", 2, 0, kAcceptedWrite, at_ms + 100);
  return text_of(explained(std::move(h.ends(at_ms + 200))).causes);
}

// A's renewal reaches only n1. As in a live run, the key is recorded again when n1r is promoted.
HistoryBuilder copy_without_renewals() {
  HistoryBuilder h = sample_history({"n1"}, "copy");
  h.setup().world = history::World::live;
  h.setup().nodes.push_back({h.node("n1r"), h.node("n1"), false});
  h.lock().watchdog = true;
  acquires(h.at(200).calls("A"), "A", "a1", 200);
  h.at(201).key(Kind::key_set, "n1r", "", "a1", 10'200 * kMs);
  h.at(3'500).does(Kind::renewal_sent, "A");
  h.at(3'501).key(Kind::key_ttl_changed, "n1", "A", "a1", 13'501 * kMs);
  h.at(5'000).at_node(Kind::node_promoted, "n1r");
  h.at_node(Kind::master_changed, "n1r", h.node("n1"));
  h.at(5'001).key(Kind::key_set, "n1r", "", "a1", 10'201 * kMs);
  return h;
}

TEST(ExplainClocks, UnrenewedReplicaKeyExpiresOnTime) {
  HistoryBuilder h = copy_without_renewals();
  h.at(10'201).key(Kind::key_expired, "n1r", "", "a1");
  const std::string causes = causes_with_second_owner(std::move(h), 10'300, "n1r");
  EXPECT_NE(
      causes.find(
          "A's key expired on n1r at the end of its TTL of 10 s; no renewal had extended it\n"),
      std::string::npos)
      << causes;
  EXPECT_EQ(causes.find("clock"), std::string::npos) << causes;
}

TEST(ExplainClocks, ListsServerOnceIfKeyIsRecordedTwice) {
  HistoryBuilder h = copy_without_renewals();
  h.at(6'000).does(Kind::validity_checked, "A", 15'898 * kMs, 1, "a1");
  const std::string sentence = explained(std::move(h.ends(20'000))).sentence;
  EXPECT_NE(sentence.find("n1 until 13.501 s (no longer the master), n1r until 10.201 s"),
            std::string::npos)
      << sentence;
  EXPECT_EQ(sentence.find("n1r until"), sentence.rfind("n1r until")) << sentence;
}

// n1's clock runs fast from 1 s to 5 s. Both rate changes move the key's deadline.
TEST(ExplainClocks, MeasuresEarlyExpiryFromClientCommand) {
  HistoryBuilder h = sample_history({"n1"}, "slew");
  acquires(h.at(200).calls("A"), "A", "a1", 200);
  h.at(1'000).key(Kind::key_ttl_changed, "n1", "", "a1", 9'000 * kMs);
  h.at_node(Kind::clock_rate, "n1", 83'333);
  h.at(7'000).key(Kind::key_ttl_changed, "n1", "", "a1", 9'700 * kMs);
  h.at_node(Kind::clock_rate, "n1", 0);
  h.at(9'700).key(Kind::key_expired, "n1", "", "a1");
  const std::string causes = causes_with_second_owner(std::move(h), 9'800);
  EXPECT_NE(causes.find("n1's clock drifted by +8.333 %\n"
                        "A's key expired on n1 by the server's own clock, 500 ms before the end of "
                        "its TTL of 10 s\n"),
            std::string::npos)
      << causes;
}

TEST(ExplainClocks, DoesNotBlameServerClockForShortTtl) {
  HistoryBuilder h = sample_history({"n1"}, "less");
  h.at(200).calls("A").sends("A", "a1").sets("A", "a1", 4'000).returns("A");
  h.at(4'200).key(Kind::key_expired, "n1", "", "a1");
  const std::string causes = causes_with_second_owner(std::move(h), 4'300);
  EXPECT_NE(causes.find("A's key expired on n1, 6 s before the end of its TTL of 10 s: A had set "
                        "that deadline\n"),
            std::string::npos)
      << causes;
}

// The drift is configured, not injected as a fault. The lease's drift allowance covers 500 ppm.
TEST(ExplainClocks, BlamesSlowClientClockForLongValidity) {
  for (const std::int64_t ppm : {-200'000, -500}) {
    HistoryBuilder h = sample_history({"n1"}, "slow");
    h.does(Kind::clock_rate, "A", ppm);
    acquires(h.at(200).calls("A"), "A", "a1", 200);
    h.at(10'200).key(Kind::key_expired, "n1", "", "a1");
    const std::string causes = causes_with_second_owner(std::move(h), 10'300);
    const bool named = causes.find("A's clock drifted by -20 %\n") == 0;
    EXPECT_EQ(named, ppm == -200'000) << causes;
    EXPECT_EQ(causes.find("ppm"), std::string::npos) << causes;
  }
}

TEST(ExplainClocks, EndOfDriftIsNotCause) {
  HistoryBuilder h = sample_history({"n1"}, "right");
  acquires(h.at(200).calls("A"), "A", "a1", 200);
  h.at(1'000).does(Kind::clock_rate, "A", -1'000'000);
  h.at(2'000).does(Kind::clock_rate, "A", 0);
  EXPECT_EQ(describe(h.history, h.history.events.back()), "A's clock stopped drifting");
  h.at(10'200).key(Kind::key_expired, "n1", "", "a1");
  const std::string causes = causes_with_second_owner(std::move(h), 10'300);
  EXPECT_NE(causes.find("A's clock froze\n"), std::string::npos) << causes;
  EXPECT_EQ(causes.find("stopped drifting"), std::string::npos) << causes;
}

}  // namespace
}  // namespace holdfast::report
