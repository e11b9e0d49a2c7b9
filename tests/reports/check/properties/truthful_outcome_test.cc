#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

constexpr auto kTruth = Check::truthful_outcome;
constexpr std::int64_t kTaken = 1, kUnreachable = 4, kCancelled = 6;
constexpr std::int64_t kReleased = 0, kAlreadyExpired = 1, kNotOwner = 2, kUnknown = 3;

// A has a lease from 0 to 10 s and calls release at 5 s. Each test adds the server events.
HistoryBuilder releasing(std::vector<std::string> nodes = {"n1"}) {
  HistoryBuilder h(std::move(nodes));
  h.at(0).acquires("A", "a", 10'000);
  h.does(Kind::valid_until, "A", 9'900 * kMs);
  h.at(5'000).releases("A");
  return h;
}

std::string answered(HistoryBuilder& h, std::int64_t outcome, std::int64_t ms = 5'002) {
  h.at(ms).released("A", outcome).ends(20'000);
  return state(h.check(), kTruth);
}

TEST(TruthfulOutcome, ReleasedRequiresDeletionOnQuorum) {
  const std::vector<std::string> nodes = {"n1", "n2", "n3"};
  for (const std::size_t deleted : {1U, 2U, 3U}) {
    HistoryBuilder h = releasing(nodes);
    h.at(5'001);
    for (std::size_t i = 0; i < deleted; ++i) h.key(Kind::key_deleted, nodes[i], "A", "a");
    EXPECT_EQ(answered(h, kReleased), deleted >= 2 ? "held" : "violated") << deleted;
  }
}

TEST(TruthfulOutcome, ReleasedRequiresOwnKeyDeletedDuringCall) {
  HistoryBuilder other = releasing();
  other.at(4'000).key(Kind::key_set, "n1", "B", "b", 14'000 * kMs).sorted();
  other.at(5'001).key(Kind::key_deleted, "n1", "A", "b");
  EXPECT_EQ(answered(other, kReleased), "violated");
  HistoryBuilder late = releasing();
  late.at(5'002).released("A", kReleased);
  late.at(5'003).key(Kind::key_deleted, "n1", "A", "a").ends(20'000);
  EXPECT_EQ(state(late.check(), kTruth), "violated");
  late.setup().slack = 5 * kMs;
  EXPECT_EQ(state(late.check(), kTruth), "held");
}

TEST(TruthfulOutcome, ReleasedRequiresValidLease) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a", 10'000);
  h.at(4'000).does(Kind::loss_notified, "A", 2);
  h.at(5'000).releases("A").key(Kind::key_deleted, "n1", "A", "a");
  EXPECT_EQ(answered(h, kReleased), "violated");
}

TEST(TruthfulOutcome, AlreadyExpiredRequiresEndedLease) {
  HistoryBuilder alive = releasing();
  EXPECT_EQ(answered(alive, kAlreadyExpired), "violated");
  HistoryBuilder during = releasing();
  EXPECT_EQ(answered(during, kAlreadyExpired, 9'950), "held");
  HistoryBuilder before;
  before.at(0).acquires("A", "a", 10'000);
  before.at(9'900).does(Kind::valid_until_reached, "A");
  before.at(9'901).releases("A");
  EXPECT_EQ(answered(before, kAlreadyExpired, 9'902), "held");
  HistoryBuilder skewed = releasing();  // Clock drift makes valid_until unknown in true time.
  Event rate;
  rate.kind = Kind::clock_rate;
  rate.actor = skewed.actor("A");
  rate.set_drift_ppm(500'000);
  skewed.add(rate);
  EXPECT_EQ(answered(skewed, kAlreadyExpired), "held");
}

TEST(TruthfulOutcome, NotOwnerRequiresOtherTokenOnQuorum) {
  const std::vector<std::string> nodes = {"n1", "n2", "n3"};
  for (const std::size_t foreign : {1U, 2U}) {
    HistoryBuilder h = releasing(nodes);
    h.at(5'001);
    for (std::size_t i = 0; i < foreign; ++i) {
      h.key(Kind::key_set, nodes[i], "B", "b", 15'000 * kMs);
    }
    EXPECT_EQ(answered(h, kNotOwner), foreign == 2 ? "held" : "violated") << foreign;
  }
}

TEST(TruthfulOutcome, NotOwnerIsWrongAfterSuccessfulDeletion) {
  HistoryBuilder h = releasing();
  h.at(5'001).key(Kind::key_deleted, "n1", "A", "a");
  h.at(5'050).key(Kind::key_set, "n1", "B", "b", 15'000 * kMs);
  EXPECT_EQ(answered(h, kNotOwner, 5'100), "violated");
}

TEST(TruthfulOutcome, UnknownIsNotChecked) {
  HistoryBuilder h = releasing();
  EXPECT_EQ(answered(h, kUnknown), "not checked: no call returned a verifiable result");
}

TEST(TruthfulOutcome, TakenRequiresThatNoQuorumWasFree) {
  const std::vector<std::string> nodes = {"n1", "n2", "n3"};
  for (const std::size_t held : {1U, 2U}) {
    HistoryBuilder h(nodes);
    h.at(0).calls("A").sends("A", "a");
    for (std::size_t i = 0; i < held; ++i) h.key(Kind::key_set, nodes[i], "A", "a", 10'000 * kMs);
    h.at(100).calls("B").sends("B", "b");
    h.at(101).returns("B", kTaken).ends(200);
    EXPECT_EQ(state(h.check(), kTruth), held == 2 ? "held" : "violated") << held;
  }
}

TEST(TruthfulOutcome, OwnLeftoverDoesNotJustifyTaken) {
  HistoryBuilder h;
  h.at(0).calls("B").sends("B", "b:1").sets("B", "b:1", 10'000);
  h.at(100).sends("B", "b:2").at(101).returns("B", kTaken).ends(200);
  EXPECT_EQ(state(h.check(), kTruth), "violated");
}

// B asks for a free lock and does not get it.
HistoryBuilder refused(std::int64_t outcome) {
  HistoryBuilder h;
  h.setup().low_latency = true;
  h.at(100).calls("B").sends("B", "b").at(350).returns("B", outcome);
  return h;
}

TEST(TruthfulOutcome, UncontendedAcquireMustSucceedWithoutFaults) {
  HistoryBuilder h = refused(kUnreachable);
  EXPECT_EQ(state(h.ends(500).check(), kTruth), "violated");
  HistoryBuilder stopped = refused(kCancelled);
  EXPECT_EQ(state(stopped.ends(500).check(), kTruth), "held");
  HistoryBuilder slow = refused(kUnreachable);
  slow.setup().low_latency = false;
  EXPECT_EQ(state(slow.ends(500).check(), kTruth),
            "not checked: no call returned a verifiable result");
}

TEST(TruthfulOutcome, FaultContentionOrLeftoverExcusesFailure) {
  HistoryBuilder fault;
  fault.setup().low_latency = true;
  fault.at(50).happens(Kind::fault_fired, 1);
  fault.at(100).calls("B").sends("B", "b").at(350).returns("B", kUnreachable).ends(500);
  EXPECT_EQ(state(fault.check(), kTruth), "held");
  HistoryBuilder contended;
  contended.setup().low_latency = true;
  contended.at(50).calls("A").sends("A", "a");
  contended.at(100).calls("B").sends("B", "b").at(350).returns("B", kUnreachable);
  contended.at(400).returns("A").ends(500);
  EXPECT_EQ(state(contended.check(), kTruth), "held");
  HistoryBuilder key;
  key.setup().low_latency = true;
  key.at(50).key(Kind::key_set, "n1", "operator", "x", -1);
  key.at(100).calls("B").sends("B", "b").at(350).returns("B", kUnreachable).ends(500);
  EXPECT_EQ(state(key.check(), kTruth), "held");
}

TEST(TruthfulOutcome, NotCheckedForProtocolFiles) {
  HistoryBuilder h = releasing();
  h.setup().claims.claim = history::Claim::until_lost;
  EXPECT_EQ(answered(h, kReleased), "not checked: no call returned a verifiable result");
}

}  // namespace
}  // namespace holdfast::check
