// Who is behind an endpoint, and may it vote: the value, and the asking.
#include "lockcore/src/redis/servers.h"

#include <gtest/gtest.h>

#include "lockcore/src/lock/identify.h"
#include "tests/lockcore/manual_env.h"

namespace holdfast::test {
namespace {

constexpr std::string_view kServer =
    "# Server\r\nredis_version:7.0.15\r\nrun_id:abc\r\nuptime_in_seconds:42\r\n";
constexpr std::string_view kMaster = "# Replication\r\nrole:master\r\nconnected_slaves:0\r\n";

TEST(Servers, AreNamedTwiceByOneAddressOrByOneNameWithoutAny) {
  const Endpoint n1{"n1"}, n2{"n2"};
  const Endpoint here{"a", "10.0.0.1", 6379}, again{"b", "10.0.0.1", 6379};
  const Endpoint beside{"a", "10.0.0.1", 6380}, socket{"a", {}, 0, "/tmp/a"};
  EXPECT_EQ(find_duplicate_endpoint({n1, n2, here, beside, socket}), "");
  EXPECT_TRUE(
      find_duplicate_endpoint({n1, n2, n1}).starts_with("nodes 'n1' and 'n1' are the same"));
  EXPECT_TRUE(
      find_duplicate_endpoint({n1, here, again}).starts_with("nodes 'a' and 'b' are the same"));
  EXPECT_TRUE(
      find_duplicate_endpoint({socket, n1, socket}).starts_with("nodes 'a' and 'a' are the same"));
}

TEST(ReadInfo, FindsItsThreeFields) {
  const auto info = read_info(kServer, kMaster);
  ASSERT_TRUE(info);
  EXPECT_EQ(info->run_id, "abc");
  EXPECT_TRUE(info->master);
  EXPECT_EQ(info->uptime, seconds(42));
  EXPECT_FALSE(read_info(kServer, "role:slave")->master);
}

TEST(ReadInfo, HasNoneWhenOneIsMissingOrNoNumber) {
  EXPECT_FALSE(read_info("run_id:abc\r\n", kMaster));
  EXPECT_FALSE(read_info("uptime_in_seconds:42\r\n", kMaster));
  EXPECT_FALSE(read_info(kServer, "connected_slaves:0\r\n"));
  EXPECT_FALSE(read_info("run_id:abc\r\nuptime_in_seconds:soon\r\n", kMaster));
  EXPECT_FALSE(read_info("run_id:abc\r\nuptime_in_seconds:9223372036854775807\r\n", kMaster));
  EXPECT_FALSE(read_info("xrun_id:abc\r\nuptime_in_seconds:42\r\n", kMaster));
}

ServerInfo info_of(std::string run_id, Duration uptime = seconds(100), bool master = true) {
  return {std::move(run_id), master, uptime};
}

TEST(Servers, AYoungOneDoesNotCountUntilTheOldestLeaseIsOver) {
  Servers servers(1);
  servers.learn(0, info_of("a", seconds(3)), at(seconds(10)));
  EXPECT_EQ(servers.objection(0, seconds(10), at(seconds(10))), Objection::young);
  // It may be up for little more than two seconds: its clock has begun three since.
  EXPECT_EQ(servers.objection(0, seconds(10), at(milliseconds(17'999))), Objection::young);
  EXPECT_EQ(servers.objection(0, seconds(10), at(seconds(18))), Objection::none);
  EXPECT_EQ(servers.objection(0, {}, at(seconds(10))), Objection::none);
}

TEST(Servers, AReplicaNeverCounts) {
  Servers servers(1);
  servers.learn(0, info_of("a", seconds(100), false), at(seconds(0)));
  EXPECT_EQ(servers.objection(0, {}, at(seconds(0))), Objection::not_a_master);
}

TEST(Servers, OneBehindSeveralEndpointsVotesWhereItWasSeenFirst) {
  Servers servers(4);
  const Instant now = at(seconds(0));
  servers.learn(2, info_of("s"), now);
  servers.learn(0, info_of("s"), now);
  servers.learn(1, info_of("s"), now);
  const auto objection = [&](std::size_t node) { return servers.objection(node, {}, now); };
  EXPECT_EQ(objection(2), Objection::none);
  EXPECT_EQ(objection(0), Objection::same_server);
  EXPECT_EQ(objection(1), Objection::same_server);
  EXPECT_EQ(objection(3), Objection::none);  // nothing is known of it yet
  EXPECT_EQ(servers.first_seen_at(0), 2u);
  // The first moves on: the next one votes, alone.
  servers.learn(2, info_of("t"), now);
  EXPECT_EQ(objection(0), Objection::none);
  EXPECT_EQ(objection(1), Objection::same_server);
  // And comes back: it is the latest now.
  servers.learn(2, info_of("s"), now);
  EXPECT_EQ(objection(0), Objection::none);
  EXPECT_EQ(objection(2), Objection::same_server);
}

TEST(Servers, EachOtherOneIsAnotherLife) {
  Servers servers(2);
  const Instant now = at(seconds(0));
  EXPECT_EQ(servers.life(0), 0u);
  EXPECT_TRUE(servers.learn(0, info_of("a"), now));
  EXPECT_FALSE(servers.learn(0, info_of("a"), now));
  EXPECT_TRUE(servers.learn(0, info_of("b"), now));
  EXPECT_EQ(servers.life(0), 2u);
  EXPECT_EQ(servers.life(1), 0u);
}

TEST(Servers, OneThatHidesItsAgeCountsOnlyWhereAgeDoesNotMatter) {
  Servers servers(1);
  servers.refuse(0, "NOPERM no");
  EXPECT_EQ(servers.objection(0, seconds(1), at(seconds(0))), Objection::unidentified);
  EXPECT_EQ(servers.objection(0, {}, at(seconds(0))), Objection::none);
  EXPECT_EQ(servers.refusal(0), "NOPERM no");
  servers.learn(0, info_of("a"), at(seconds(0)));
  EXPECT_EQ(servers.refusal(0), "");
}

class Identify : public testing::Test {
 protected:
  class NobodyObserves final : public Observer {
    void on_event(const LockEvent&) override {}
  };
  Running<bool> ask() {
    Running<bool> running(env_, identify(nodes_, 0, link_, at(seconds(1))));
    env_.settle();
    return running;
  }
  static std::vector<CallResult> both(Reply server, Reply replication) {
    std::vector<CallResult> results;
    results.push_back(classify(std::move(server)));
    results.push_back(classify(std::move(replication)));
    return results;
  }
  ManualEnv env_;
  NobodyObserves observer_;
  std::shared_ptr<ManualClient> client_ = std::make_shared<ManualClient>();
  std::shared_ptr<Link> link_ = std::make_shared<Link>(client_);
  std::shared_ptr<ClientContext> nodes_ = std::make_shared<ClientContext>(
      ClientContext{env_, &observer_, std::vector<Endpoint>{{"n1"}}});
};

TEST_F(Identify, AsksOnceAConnectionInOneRoundTrip) {
  auto running = ask();
  ASSERT_FALSE(running.done());
  EXPECT_EQ(client_->sent, (std::vector<Command>{{"INFO", "server"}, {"INFO", "replication"}}));
  client_->answer(both(Reply::bulk(kServer), Reply::bulk(kMaster)));
  ASSERT_TRUE(running.done());
  EXPECT_TRUE(running.value());
  EXPECT_EQ(nodes_->servers.life(0), 1u);

  auto again = ask();
  ASSERT_TRUE(again.done());
  EXPECT_TRUE(again.value());
  EXPECT_EQ(client_->sent.size(), 2u);
}

TEST_F(Identify, ARefusalIsAnAnswer) {
  for (const char* text : {"NOPERM this user has no permissions to run the 'info' command",
                           "ERR unknown command 'INFO'", "unsupported command 'info'"}) {
    link_->identified = 0;
    auto running = ask();
    client_->answer(both(Reply::error(text), Reply::error(text)));
    ASSERT_TRUE(running.done());
    EXPECT_TRUE(running.value());
    EXPECT_NE(nodes_->servers.refusal(0), "");
  }
}

TEST_F(Identify, AnErrorThatPassesIsAskedAgain) {
  auto running = ask();
  const Reply loading = Reply::error("LOADING Redis is loading the dataset in memory");
  client_->answer(both(loading, loading));
  ASSERT_TRUE(running.done());
  EXPECT_FALSE(running.value());
  EXPECT_EQ(nodes_->servers.refusal(0), "");
  auto again = ask();
  EXPECT_FALSE(again.done());
  EXPECT_EQ(client_->sent.size(), 4u);
  client_->answer(both(Reply::bulk(kServer), Reply::bulk(kMaster)));
}

TEST_F(Identify, WhatLacksAFieldIsARefusal) {
  auto running = ask();
  client_->answer(both(Reply::bulk("# Server\r\n"), Reply::bulk(kMaster)));
  ASSERT_TRUE(running.done());
  EXPECT_NE(nodes_->servers.refusal(0), "");
}

}  // namespace
}  // namespace holdfast::test
