// Tests that session ids stay unique while closed sessions are recycled.
#include "sim/redis/clients/sessions.h"

#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim::redis {
namespace {

TEST(RedisSessions, ClosedSessionsAreRecycled) {
  Sessions sessions;
  const SessionId stays = sessions.open(1, {});
  for (SessionId id = stays + 1; id <= 10'000; ++id) {
    sessions.recycle_closed();
    ASSERT_EQ(sessions.open(1, {}), id);
    sessions[id].name = "guest";
    ASSERT_TRUE(sessions.is_open(id));
    sessions.closed(sessions[id]);
    ASSERT_FALSE(sessions.is_open(id));
  }
  EXPECT_LT(sessions.kept(), 200U);
  EXPECT_EQ(sessions.open_count(), 1);
  EXPECT_EQ(sessions.opened(), 10'000U);
  EXPECT_TRUE(sessions.is_open(stays));
}

TEST(RedisSessions, RecycledSessionAppearsClosed) {
  Sessions sessions;
  for (int i = 0; i < 100; ++i) sessions.open(1, {});
  sessions[7].name = "seven";
  for (SessionId id = 1; id <= 99; ++id) sessions.closed(sessions[id]);
  sessions.recycle_closed();
  EXPECT_FALSE(sessions.knows(7));
  EXPECT_FALSE(sessions.knows(0));
  EXPECT_FALSE(sessions.knows(101));
  EXPECT_FALSE(sessions[7].open);
  EXPECT_EQ(sessions[7].name, "");
  EXPECT_TRUE(sessions.knows(100));
  std::vector<SessionId> seen;
  sessions.each([&seen](const Session& session) { seen.push_back(session.id); });
  EXPECT_EQ(seen, std::vector<SessionId>{100});
  EXPECT_EQ(sessions.open(1, {}), 101U);
  EXPECT_EQ(sessions[101].name, "");
  sessions.reset();
  EXPECT_EQ(sessions.open(1, {}), 1U);
}

TEST(RedisSessions, QueuedCommandPreventsRecycling) {
  Sessions sessions;
  for (int i = 0; i < 100; ++i) sessions.open(1, {});
  sessions.queue({3, Command{"PING"}});
  for (SessionId id = 1; id <= 100; ++id) sessions.closed(sessions[id]);
  sessions.recycle_closed();
  EXPECT_TRUE(sessions.knows(3));
  sessions.take_arrival();
  sessions.recycle_closed();
  EXPECT_FALSE(sessions.knows(3));
}

}  // namespace
}  // namespace holdfast::sim::redis
