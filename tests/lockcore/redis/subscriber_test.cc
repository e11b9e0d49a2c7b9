// Tests Subscriber with a manually driven connection.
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
  std::vector<Command> pubsub_sent() { return std::exchange(connection_->pubsub_sent, {}); }

  ManualEnv env_;
  Signal changed_{env_};
  std::shared_ptr<ManualClient> connection_ = std::make_shared<ManualClient>();
  std::shared_ptr<Subscriber> node_ = std::make_shared<Subscriber>(connection_);
};

using Commands = std::vector<Command>;

TEST_F(Subscriptions, ShareOneSubscribePerChannel) {
  Subscription first = listen("c");
  Subscription second = listen("c");
  Subscription other = listen("d");
  EXPECT_EQ(pubsub_sent(), (Commands{{"SUBSCRIBE", "c"}, {"SUBSCRIBE", "d"}}));
  first.end();
  first.end();
  EXPECT_EQ(pubsub_sent(), Commands{});
  second.end();
  EXPECT_EQ(pubsub_sent(), (Commands{{"UNSUBSCRIBE", "c"}}));
}

TEST_F(Subscriptions, ReceiveOnlyTheirOwnChannel) {
  Subscription one = listen("c");
  Subscription other = listen("d");
  push("message", "c");
  EXPECT_TRUE(one.notified());
  EXPECT_FALSE(other.notified());
  one.clear();
  push("unsubscribe", "c");
  push("message", "unused");
  connection_->listener->pushed(Reply::error("NOPERM no"));
  EXPECT_FALSE(one.notified());
}

TEST_F(Subscriptions, AreNotifiedByConfirmation) {
  Subscription one = listen("c");
  EXPECT_FALSE(one.notified());
  push("subscribe", "c");
  EXPECT_TRUE(one.notified());
  EXPECT_FALSE(one.has_turn());
}

TEST_F(Subscriptions, KeepTheChannelOnlyIfItIsInNoQueue) {
  Subscription woken = listen("c");
  push("subscribe", "c");
  push("message", "c");
  EXPECT_TRUE(woken.has_turn());
  pubsub_sent();
  woken.end();

  Subscription giving_up = listen("c");
  giving_up.mark_queued();
  EXPECT_EQ(pubsub_sent(), Commands{});
  giving_up.end();
  EXPECT_EQ(pubsub_sent(), (Commands{{"UNSUBSCRIBE", "c"}}));
}

TEST_F(Subscriptions, KeepOnlyTheLatestIdleChannels) {
  for (int i = 0; i <= 16; ++i) {
    const std::string channel = std::to_string(i);
    Subscription woken = listen(channel.c_str());
    push("subscribe", channel.c_str());
    push("message", channel.c_str());
    pubsub_sent();
    woken.end();
  }
  EXPECT_EQ(pubsub_sent(), (Commands{{"UNSUBSCRIBE", "0"}}));
  EXPECT_FALSE(connection_->listener->disconnected());
}

TEST_F(Subscriptions, ResubscribeAfterReconnect) {
  Subscription one = listen("c");
  push("subscribe", "c");
  pubsub_sent();
  one.clear();
  EXPECT_TRUE(connection_->listener->disconnected());
  Subscription late = listen("c");
  EXPECT_FALSE(late.notified());
  connection_->listener->connected();
  EXPECT_EQ(pubsub_sent(), (Commands{{"SUBSCRIBE", "c"}}));
  EXPECT_FALSE(one.notified());
  push("subscribe", "c");
  EXPECT_TRUE(one.notified());
  EXPECT_TRUE(late.notified());
}

TEST_F(Subscriptions, DoNotReconnectWhenUnused) {
  {
    const Subscription dropped = listen("c");
    pubsub_sent();
  }
  EXPECT_EQ(pubsub_sent(), Commands{});  // The destructor must not send anything.
  EXPECT_FALSE(connection_->listener->disconnected());
}

}  // namespace
}  // namespace holdfast::test
