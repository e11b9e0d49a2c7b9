#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

constexpr auto kTruth = Invariant::truthful_outcome;
constexpr std::int64_t kTaken = 1, kUnreachable = 4, kCancelled = 6;
constexpr std::int64_t kReleased = 0, kAlreadyExpired = 1, kNotOwner = 2, kUnknown = 3;

// A holds from 0 to 10 s and asks to release at 5 s; what the servers do comes from the test.
HistoryBuilder releasing(std::vector<std::string> nodes = {"n1"}) {
  HistoryBuilder h(std::move(nodes));
  h.at(0).acquires("A", "a", 10'000);
  h.does(Kind::valid_until, "A", 9'900 * kMs);
  h.at(5'000).releases("A");
  return h;
}

std::string answered(HistoryBuilder& h, std::int64_t outcome, std::int64_t ms = 5'002) {
  h.at(ms).released("A", outcome).ends(20'000);
  return state(h.judged(), kTruth);
}

TEST(TruthfulOutcome, ReleasedIsTrueWhenAQuorumWasDeletedWithinTheCall) {
  const std::vector<std::string> nodes = {"n1", "n2", "n3"};
  for (const std::size_t deleted : {1U, 2U, 3U}) {
    HistoryBuilder h = releasing(nodes);
    h.at(5'001);
    for (std::size_t i = 0; i < deleted; ++i) h.key(Kind::key_deleted, nodes[i], "A", "a");
    EXPECT_EQ(answered(h, kReleased), deleted >= 2 ? "held" : "violated") << deleted;
  }
}

TEST(TruthfulOutcome, ReleasedIsUntrueOfSomebodyElsesKeyAndAfterTheCall) {
  HistoryBuilder other = releasing();
  other.at(4'000).key(Kind::key_set, "n1", "B", "b", 14'000 * kMs);
  other.at(5'001).key(Kind::key_deleted, "n1", "A", "b");
  EXPECT_EQ(answered(other, kReleased), "violated");
  HistoryBuilder late = releasing();
  late.at(5'002).released("A", kReleased);
  late.at(5'003).key(Kind::key_deleted, "n1", "A", "a").ends(20'000);
  EXPECT_EQ(state(late.judged(), kTruth), "violated");
  late.setup().slack = 5 * kMs;
  EXPECT_EQ(state(late.judged(), kTruth), "held");
}

TEST(TruthfulOutcome, ReleasedIsUntrueWhenThePromiseHadEndedBefore) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a", 10'000);
  h.at(4'000).does(Kind::loss_notified, "A", 2);
  h.at(5'000).releases("A").key(Kind::key_deleted, "n1", "A", "a");
  EXPECT_EQ(answered(h, kReleased), "violated");
}

TEST(TruthfulOutcome, AlreadyExpiredIsTrueOfALeaseThatIsOver) {
  HistoryBuilder alive = releasing();
  EXPECT_EQ(answered(alive, kAlreadyExpired), "violated");
  HistoryBuilder during = releasing();
  EXPECT_EQ(answered(during, kAlreadyExpired, 9'950), "held");
  HistoryBuilder before;
  before.at(0).acquires("A", "a", 10'000);
  before.at(9'900).does(Kind::valid_until_reached, "A");
  before.at(9'901).releases("A");
  EXPECT_EQ(answered(before, kAlreadyExpired, 9'902), "held");
  HistoryBuilder bent = releasing();  // what the handle said is no longer known in true time
  Event rate;
  rate.kind = Kind::clock_rate;
  rate.actor = bent.actor("A");
  rate.a = 500'000;
  bent.add(rate);
  EXPECT_EQ(answered(bent, kAlreadyExpired), "held");
}

TEST(TruthfulOutcome, NotOwnerIsTrueWhenAQuorumHeldAnotherTokenDuringTheCall) {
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

TEST(TruthfulOutcome, NotOwnerIsUntrueWhenTheReleaseItselfMadeRoomForTheOther) {
  HistoryBuilder h = releasing();
  h.at(5'001).key(Kind::key_deleted, "n1", "A", "a");
  h.at(5'050).key(Kind::key_set, "n1", "B", "b", 15'000 * kMs);
  EXPECT_EQ(answered(h, kNotOwner, 5'100), "violated");
}

TEST(TruthfulOutcome, UnknownClaimsNothing) {
  HistoryBuilder h = releasing();
  EXPECT_EQ(answered(h, kUnknown), "not judged: no answer that can be looked up");
}

TEST(TruthfulOutcome, TakenIsTrueWhenNoQuorumWasFree) {
  const std::vector<std::string> nodes = {"n1", "n2", "n3"};
  for (const std::size_t held : {1U, 2U}) {
    HistoryBuilder h(nodes);
    h.at(0).calls("A").sends("A", "a");
    for (std::size_t i = 0; i < held; ++i) h.key(Kind::key_set, nodes[i], "A", "a", 10'000 * kMs);
    h.at(100).calls("B").sends("B", "b");
    h.at(101).returns("B", kTaken).ends(200);
    EXPECT_EQ(state(h.judged(), kTruth), held == 2 ? "held" : "violated") << held;
  }
}

TEST(TruthfulOutcome, ItsOwnLeftOverIsNobodyElses) {
  HistoryBuilder h;
  h.at(0).calls("B").sends("B", "b:1").sets("B", "b:1", 10'000);
  h.at(100).sends("B", "b:2").at(101).returns("B", kTaken).ends(200);
  EXPECT_EQ(state(h.judged(), kTruth), "violated");
}

// B asks for a free lock and does not get it.
HistoryBuilder refused(std::int64_t outcome) {
  HistoryBuilder h;
  h.setup().calm = true;
  h.at(100).calls("B").sends("B", "b").at(350).returns("B", outcome);
  return h;
}

TEST(TruthfulOutcome, AnUncontendedAcquireSucceedsWhileNothingHasHappened) {
  HistoryBuilder h = refused(kUnreachable);
  EXPECT_EQ(state(h.ends(500).judged(), kTruth), "violated");
  HistoryBuilder stopped = refused(kCancelled);
  EXPECT_EQ(state(stopped.ends(500).judged(), kTruth), "held");
  HistoryBuilder slow = refused(kUnreachable);
  slow.setup().calm = false;
  EXPECT_EQ(state(slow.ends(500).judged(), kTruth), "not judged: no answer that can be looked up");
}

TEST(TruthfulOutcome, AFaultARivalOrALeftOverExcuseTheFailure) {
  HistoryBuilder fault;
  fault.setup().calm = true;
  fault.at(50).happens(Kind::fault_fired, 1);
  fault.at(100).calls("B").sends("B", "b").at(350).returns("B", kUnreachable).ends(500);
  EXPECT_EQ(state(fault.judged(), kTruth), "held");
  HistoryBuilder rival;
  rival.setup().calm = true;
  rival.at(50).calls("A").sends("A", "a");
  rival.at(100).calls("B").sends("B", "b").at(350).returns("B", kUnreachable);
  rival.at(400).returns("A").ends(500);
  EXPECT_EQ(state(rival.judged(), kTruth), "held");
  HistoryBuilder key;
  key.setup().calm = true;
  key.at(50).key(Kind::key_set, "n1", "operator", "x", -1);
  key.at(100).calls("B").sends("B", "b").at(350).returns("B", kUnreachable).ends(500);
  EXPECT_EQ(state(key.judged(), kTruth), "held");
}

TEST(TruthfulOutcome, ALockGivenAsDataClaimsNothing) {
  HistoryBuilder h = releasing();
  h.lock().belief = history::Belief::until_release;
  EXPECT_EQ(answered(h, kReleased), "not judged: no answer that can be looked up");
}

}  // namespace
}  // namespace holdfast::check
