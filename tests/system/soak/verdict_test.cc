// What counts as a violation, and what explains one.
#include "tests/system/soak/verdict.h"

#include <gtest/gtest.h>

namespace holdfast::soak {
namespace {

using namespace std::chrono_literals;

Instant at(Duration since_begin) { return Instant(100s + since_begin); }

GrantRecord grant(const std::string& name, Duration asked, Duration had, Duration promised_to,
                  std::int64_t token = 0) {
  static std::int64_t next = 100;  // tokens in the order of the grants, unless said otherwise
  return {name, at(asked), at(had), at(promised_to), token == 0 ? ++next : token};
}

Seen seen(std::vector<GrantRecord> grants) {
  Seen all;
  all.begun = at(0s);
  all.grants = std::move(grants);
  return all;
}

TEST(SoakVerdict, PromisesThatFollowEachOtherAreKept) {
  const Figures figures = judge(
      seen({grant("b", 1s, 3s, 5s, 2), grant("a", 0s, 1s, 3s, 1), grant("c", 4s, 5s, 5s, 3)}));
  EXPECT_EQ(figures.acquisitions, 3U);
  EXPECT_EQ(figures.promise_violations, 0U);
}

TEST(SoakVerdict, APromiseThatIsGivenAgainCountsOnceHoweverOftenItIs) {
  const Figures figures = judge(seen({grant("a", 0s, 1s, 10s, 1), grant("b", 1s, 2s, 3s, 2),
                                      grant("c", 4s, 5s, 6s, 3), grant("d", 10s, 11s, 12s, 4)}));
  EXPECT_EQ(figures.promise_violations, 1U);
  EXPECT_EQ(figures.unexplained, 1U);
  EXPECT_EQ(figures.lines, std::vector<std::string>{
                               "2.000 s: a was promised the lock until 10.000 s, b and 1 more too; "
                               "nothing explains it"});
}

TEST(SoakVerdict, AnUpheavalBetweenTheTwoGrantsExplainsIt) {
  Seen all = seen({grant("a", 0s, 1s, 5s), grant("b", 3s, 4s, 6s)});
  all.upheavals = {{at(2s), at(2s), "n1 was killed"}, {at(4500ms), at(9s), "too late"}};
  const Figures figures = judge(all);
  EXPECT_EQ(figures.promise_violations, 1U);
  EXPECT_EQ(figures.unexplained, 0U);
  EXPECT_EQ(figures.lines.at(0),
            "4.000 s: a was promised the lock until 5.000 s, b too; n1 was killed at 2.000 s");
}

TEST(SoakVerdict, AnUpheavalExplainsOnlyTheLossOfWhatItMayHaveCost) {
  Seen all = seen({grant("a", 0s, 1s, 5s, 7), grant("b", 3s, 4s, 6s, 7)});
  const auto unexplained = [&all](const Lost& lost) {
    all.upheavals = {{at(2s), at(2s), "n1 was killed", lost}};
    return judge(all).unexplained;
  };
  EXPECT_EQ(unexplained({6, 7}), 0U);
  EXPECT_EQ(unexplained({7, 9}), 2U);  // the replica had it
  EXPECT_EQ(unexplained({5, 6}), 2U);  // none had, and one was to confirm it
}

TEST(SoakVerdict, APromiseOfADeadServerEndsWithItsLease) {
  Seen all = seen({grant("a", 0s, 1s, 9s, 7), grant("b", 3s, 4s, 6s, 8)});
  all.upheavals = {{at(2s), at(2s), "n1 was killed"}};
  all.ttl = 2s;
  EXPECT_EQ(judge(all).unexplained, 0U);
  all.ttl = 1999ms;
  EXPECT_EQ(judge(all).unexplained, 1U);
}

TEST(SoakVerdict, ARenewalMayBeLostWhereTheGrantIsNot) {
  Seen all = seen({grant("a", 0s, 1s, 5s, 7), grant("b", 3s, 4s, 6s, 8)});
  all.upheavals = {{at(2s), at(2s), "n1 was killed", {7, 7}}};
  all.ttl = 3s;
  EXPECT_EQ(judge(all).unexplained, 0U);
  all.ttl = 4s;
  EXPECT_EQ(judge(all).unexplained, 1U);
}

TEST(SoakVerdict, AWriteOfAnEarlierGrantAfterOneOfALaterIsStale) {
  Seen all = seen({grant("a", 0s, 1s, 2s, 7), grant("b", 3s, 4s, 5s, 7)});
  all.fenced = {"a", "b", "b"};
  EXPECT_EQ(judge(all).stale_accepted, 0U);
  all.fenced = {"a", "b", "a", "b"};
  EXPECT_EQ(judge(all).stale_accepted, 1U);
}

TEST(SoakVerdict, GrantsWhoseOrderIsNotKnownAreNotStale) {
  Seen all = seen({grant("a", 0s, 4s, 5s), grant("b", 1s, 2s, 3s)});
  all.fenced = {"a", "b"};
  EXPECT_EQ(judge(all).stale_accepted, 0U);
}

TEST(SoakVerdict, TokensThatFallBackAreFoundOnce) {
  const Figures figures = judge(seen({grant("a", 0s, 1s, 2s, 7), grant("b", 2s, 3s, 4s, 2),
                                      grant("c", 4s, 5s, 6s, 7), grant("d", 6s, 7s, 8s, 8)}));
  EXPECT_EQ(figures.tokens_repeated, 1U);
  EXPECT_EQ(figures.lines, std::vector<std::string>{
                               "3.000 s: b has token 2, a before it had 7; nothing explains it"});
}

TEST(SoakVerdict, AValueOfTheCounterThatComesTwiceIsALostUpdate) {
  Seen all = seen({grant("a", 0s, 1s, 2s), grant("b", 3s, 4s, 5s)});
  all.counter = {{1, "a"}, {2, "b"}};
  EXPECT_EQ(judge(all).lost_updates, 0U);
  all.counter = {{1, "a"}, {1, "b"}};
  const Figures figures = judge(all);
  EXPECT_EQ(figures.lost_updates, 1U);
  EXPECT_EQ(figures.unexplained, 1U);
}

TEST(SoakVerdict, AWriteThatTheMachineHeldUpIsNotTheLocksFault) {
  Seen all = seen({grant("a", 0s, 1s, 2s), grant("b", 3s, 4s, 5s)});
  all.grants[0].wrote_late = true;
  all.counter = {{1, "b"}, {1, "a"}};
  all.fenced = {"b", "a"};  // and this one is: the register has its tokens
  const Figures figures = judge(all);
  EXPECT_EQ(figures.lost_updates, 1U);
  EXPECT_EQ(figures.stood_still, 1U);
  EXPECT_EQ(figures.stale_accepted, 1U);
  EXPECT_EQ(figures.unexplained, 1U);
}

TEST(SoakRecord, ALineComesBackAsItWasAndATornOneDoesNot) {
  GrantRecord record = grant("w2:17", 1s, 2s, 3s, 42);
  record.stale_refused = 1;
  record.told_lost = true;
  const std::string line = to_line(record);
  EXPECT_EQ(parse_grant_record(line), record);
  EXPECT_EQ(parse_grant_record(line.substr(0, line.size() - 2)), std::nullopt);
}

}  // namespace
}  // namespace holdfast::soak
