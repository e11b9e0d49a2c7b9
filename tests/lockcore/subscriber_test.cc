// A node's subscriptions, on a connection that the test plays.
#include "lockcore/src/redis/subscriber.h"

#include <gtest/gtest.h>

#include "tests/lockcore/manual_env.h"

namespace holdfast::test {
namespace {

class Subscriptions : public testing::Test {
 protected:
  Subscription listen(const char* channel) { return Subscription(node_, channel, changed_); }
  void push(const char* kind, const char* channel) {
    const Reply message = Reply::array({Reply::bulk(kind), Reply::bulk(channel), Reply::bulk("")});
    connection_->listener->pushed(message);
  }
  std::vector<Command> told() { return std::exchange(connection_->told, {}); }

  ManualEnv env_;
  Signal changed_{env_};
  std::shared_ptr<ManualClient> connection_ = std::make_shared<ManualClient>();
  std::shared_ptr<Subscriber> node_ = std::make_shared<Subscriber>(connection_);
};

using Told = std::vector<Command>;

TEST_F(Subscriptions, OfOneChannelShareOneOfTheNodes) {
  Subscription first = listen("c");
  Subscription second = listen("c");
  Subscription other = listen("d");
  EXPECT_EQ(told(), (Told{{"SUBSCRIBE", "c"}, {"SUBSCRIBE", "d"}}));
  first.end();
  first.end();
  EXPECT_EQ(told(), Told{});
  second.end();
  EXPECT_EQ(told(), (Told{{"UNSUBSCRIBE", "c"}}));
}

TEST_F(Subscriptions, HearMessagesOfTheirChannel) {
  Subscription one = listen("c");
  Subscription other = listen("d");
  push("message", "c");
  EXPECT_TRUE(one.heard());
  EXPECT_FALSE(other.heard());
  one.forget();
  push("unsubscribe", "c");
  push("message", "nobody's");
  connection_->listener->pushed(Reply::error("NOPERM no"));
  EXPECT_FALSE(one.heard());
}

TEST_F(Subscriptions, HearThatTheyBegin) {
  Subscription one = listen("c");
  EXPECT_FALSE(one.heard());
  push("subscribe", "c");
  EXPECT_TRUE(one.heard());
  Subscription late = listen("c");
  EXPECT_TRUE(late.heard());
}

TEST_F(Subscriptions, BeginAnewOnEachConnection) {
  Subscription one = listen("c");
  push("subscribe", "c");
  told();
  one.forget();
  EXPECT_TRUE(connection_->listener->disconnected());
  Subscription late = listen("c");
  EXPECT_FALSE(late.heard());
  connection_->listener->connected();
  EXPECT_EQ(told(), (Told{{"SUBSCRIBE", "c"}}));
  EXPECT_FALSE(one.heard());
  push("subscribe", "c");
  EXPECT_TRUE(one.heard());
  EXPECT_TRUE(late.heard());
}

TEST_F(Subscriptions, NeedNoConnectionWhenThereAreNone) {
  {
    const Subscription dropped = listen("c");
    told();
  }
  EXPECT_EQ(told(), Told{});  // a dying process sends nothing
  EXPECT_FALSE(connection_->listener->disconnected());
}

}  // namespace
}  // namespace holdfast::test
