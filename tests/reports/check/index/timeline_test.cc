// Tests the index of a history, and the assumptions under which it is built.
#include <gtest/gtest.h>

#include "reports/check/index/timeline_builder.h"
#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

TEST(Timeline, StoredKeyEndsAtCrashButItsSpanLastsUntilRestart) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(1'000).at_node(Kind::node_crashed, "n1");
  h.key(Kind::key_dropped, "n1", "", "a1", static_cast<int>(history::DropCause::restart));
  h.at(3'000).at_node(Kind::node_started, "n1", 0, 2).ends(4'000);

  TimelineBuilder builder;
  const Timeline& timeline = builder.build(h.history);
  ASSERT_EQ(timeline.keys.size(), 1U);
  EXPECT_EQ(timeline.keys[0].removed.at, 1'000 * kMs);
  EXPECT_EQ(timeline.key_spans[timeline.keys[0].last_span].to, 3'000 * kMs);
}

TEST(Timeline, RenewalsContinueAStoredKeyAndANewOwnerEndsIt) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(1'000).at_node(Kind::clock_stepped, "n1", kMs);  // Starts a span, but sets no deadline.
  h.at(2'000).key(Kind::key_ttl_changed, "n1", "A", "a1", 12'000 * kMs);
  const auto renewal = static_cast<EventIndex>(h.history.events.size() - 1);
  h.at(3'000).acquires("B", "b1", 10'000).ends(4'000);

  TimelineBuilder builder;
  const Timeline& timeline = builder.build(h.history);
  ASSERT_EQ(timeline.keys.size(), 2U);
  const StoredKey& first = timeline.keys[0];
  EXPECT_EQ(timeline.deadlines(first).size(), 2U);
  EXPECT_EQ(timeline.deadline_before(first, renewal).deadline, 10'000 * kMs);
  EXPECT_EQ(timeline.deadline_before(first, renewal + 1).deadline, 12'000 * kMs);
  EXPECT_EQ(first.removed.at, 3'000 * kMs);
  EXPECT_FALSE(timeline.keys[1].removed.happened());
  EXPECT_EQ(timeline.keys[1].removed.at, 4'000 * kMs);
}

// Redisson's token names the thread, and a failed acquire does not report it.
TEST(Timeline, KeyOfAFailedAcquireIsNotThatOfAnEarlierLeaseWithItsToken) {
  for (const bool watchdog : {false, true}) {
    HistoryBuilder h;
    h.setup().claims.records_requests = false;
    h.lock().watchdog = watchdog;
    h.at(0).acquires("A", "thread-1", 10'000).releases("A");
    h.key(Kind::key_deleted, "n1", "A", "thread-1").released("A");
    h.at(1'000).calls("A").sets("A", "thread-1", 10'000);
    h.history.events.back().grant = h.grant("A");
    h.at(2'000).returns("A", 1).ends(3'000);

    // A watchdog that survived the release could have written the second key.
    TimelineBuilder builder;
    const Timeline& timeline = builder.build(h.history);
    ASSERT_EQ(timeline.keys.size(), 2U);
    EXPECT_EQ(timeline.keys[1].grant == timeline.keys[0].grant, watchdog);
  }
}

TEST(TimelineDeathTest, AbortsOnUnorderedEventsAndUnknownNames) {
  HistoryBuilder unordered;
  unordered.at(2).calls("A").ends(1);
  EXPECT_DEATH(unordered.check(), "event.at");

  HistoryBuilder unknown;
  unknown.add({.kind = Kind::node_crashed, .node = 9});
  EXPECT_DEATH(unknown.check(), "event.node");
}

}  // namespace
}  // namespace holdfast::check
