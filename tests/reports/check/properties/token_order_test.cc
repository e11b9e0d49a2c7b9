#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

constexpr auto kOrder = Check::token_order;

// Makes the client acquire the lock at `ms` with this fencing token and release it 50 ms later.
void holds(HistoryBuilder& h, const std::string& client, std::int64_t ms, std::int64_t token) {
  const std::string name = client + std::to_string(ms);
  h.at(ms).calls(client).sends(client, name).sets(client, name, 1'000);
  h.at(ms + 1).returns_token(client, token);
  h.at(ms + 50).releases(client).key(Kind::key_deleted, "n1", client, name);
  h.at(ms + 51).released(client);
}

TEST(TokenOrder, AllowsIncreasingTokens) {
  HistoryBuilder h;
  holds(h, "A", 0, 1);
  holds(h, "B", 100, 2);
  holds(h, "A", 200, 7);
  EXPECT_EQ(state(h.ends(300).check(), kOrder), "held");
}

TEST(TokenOrder, DetectsLowerOrEqualToken) {
  for (const std::int64_t later : {4, 5, 6}) {
    HistoryBuilder h;
    holds(h, "A", 0, 5);
    holds(h, "B", 100, 6);
    holds(h, "C", 200, later);
    const CheckResult check_result = h.ends(300).check();
    ASSERT_EQ(state(check_result, kOrder), "violated");
    const auto& findings = check_result[kOrder].findings;
    ASSERT_EQ(findings.size(), 1u);
    EXPECT_EQ(h.history.actors[findings[0].first_actor], "B");  // B has the highest token.
    EXPECT_EQ(h.history.actors[findings[0].second_actor], "C");
  }
}

// Makes two concurrent acquires: B sends its attempt before A's acquire returns.
void overlapping(HistoryBuilder& h, std::int64_t first, std::int64_t second) {
  h.at(0).calls("A").sends("A", "a").calls("B").sends("B", "b");
  h.at(10).returns_token("A", first);
  h.at(20).returns_token("B", second).ends(30);
}

TEST(TokenOrder, ConcurrentGrantsNeedOnlyDistinctTokens) {
  HistoryBuilder swapped;
  overlapping(swapped, 2, 1);
  EXPECT_EQ(state(swapped.check(), kOrder), "held");
  HistoryBuilder shared;
  overlapping(shared, 2, 2);
  const CheckResult check_result = shared.check();
  ASSERT_EQ(state(check_result, kOrder), "violated");
  EXPECT_EQ(check_result[kOrder].findings.size(), 1u);
}

TEST(TokenOrder, LocksAreIndependent) {
  HistoryBuilder h;
  h.add_lock("M", {"n1"});
  holds(h, "A", 0, 5);
  holds(h, "A", 100, 6);
  h.on("M");
  holds(h, "B", 200, 1);
  EXPECT_EQ(state(h.ends(300).check(), kOrder), "held");
}

TEST(TokenOrder, NotCheckedWithFewerThanTwoTokens) {
  HistoryBuilder h;
  holds(h, "A", 0, 1);
  holds(h, "B", 100, 0);
  EXPECT_EQ(state(h.ends(300).check(), kOrder),
            "not checked: fewer than two fencing tokens were issued");
}

}  // namespace
}  // namespace holdfast::check
