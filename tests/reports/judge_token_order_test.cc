#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

constexpr auto kOrder = Invariant::token_order;

// `who` acquires at `ms` with that fencing token, and is done 50 ms later.
void holds(HistoryBuilder& h, const std::string& who, std::int64_t ms, std::int64_t token) {
  const std::string name = who + std::to_string(ms);
  h.at(ms).calls(who).sends(who, name).sets(who, name, 1'000);
  h.at(ms + 1).returns_token(who, token);
  h.at(ms + 50).releases(who).key(Kind::key_deleted, "n1", who, name);
  h.at(ms + 51).released(who);
}

TEST(TokenOrder, HigherTokensOneAfterTheOtherKeepIt) {
  HistoryBuilder h;
  holds(h, "A", 0, 1);
  holds(h, "B", 100, 2);
  holds(h, "A", 200, 7);
  EXPECT_EQ(state(h.ends(300).judged(), kOrder), "held");
}

TEST(TokenOrder, ALaterGrantWithALowerOrTheSameTokenViolatesIt) {
  for (const std::int64_t later : {4, 5, 6}) {
    HistoryBuilder h;
    holds(h, "A", 0, 5);
    holds(h, "B", 100, 6);
    holds(h, "C", 200, later);
    const Judgement judgement = h.ends(300).judged();
    ASSERT_EQ(state(judgement, kOrder), "violated");
    const auto& witnesses = judgement[kOrder].witnesses;
    ASSERT_EQ(witnesses.size(), 1u);
    EXPECT_EQ(h.history.actors[witnesses[0].first_actor], "B");  // the highest before it
    EXPECT_EQ(h.history.actors[witnesses[0].second_actor], "C");
  }
}

// B's winning attempt was sent before A's acquire had returned: either order is right.
void overlapping(HistoryBuilder& h, std::int64_t first, std::int64_t second) {
  h.at(0).calls("A").sends("A", "a").calls("B").sends("B", "b");
  h.at(10).returns_token("A", first);
  h.at(20).returns_token("B", second).ends(30);
}

TEST(TokenOrder, WhatOverlapsMayComeInEitherOrderButShareNoToken) {
  HistoryBuilder swapped;
  overlapping(swapped, 2, 1);
  EXPECT_EQ(state(swapped.judged(), kOrder), "held");
  HistoryBuilder shared;
  overlapping(shared, 2, 2);
  const Judgement judgement = shared.judged();
  ASSERT_EQ(state(judgement, kOrder), "violated");
  EXPECT_EQ(judgement[kOrder].witnesses.size(), 1u);
}

TEST(TokenOrder, EachLockCountsForItself) {
  HistoryBuilder h;
  h.add_lock("M", {"n1"});
  holds(h, "A", 0, 5);
  holds(h, "A", 100, 6);
  h.on("M");
  holds(h, "B", 200, 1);
  EXPECT_EQ(state(h.ends(300).judged(), kOrder), "held");
}

TEST(TokenOrder, WithoutTwoTokensThereIsNothingToJudge) {
  HistoryBuilder h;
  holds(h, "A", 0, 1);
  holds(h, "B", 100, 0);
  EXPECT_EQ(state(h.ends(300).judged(), kOrder), "not judged: no two grants with fencing tokens");
}

}  // namespace
}  // namespace holdfast::check
