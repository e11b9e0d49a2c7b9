// Tests how real Sentinel failovers are recorded and when clients may connect.
#include "scenarios/src/worlds/live/backends/redis/role_watcher.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/common/history_setup.h"
#include "scenarios/src/worlds/live/backends/redis/command_connection.h"

namespace holdfast::live {
namespace {

using history::Event;
using history::Kind;
using namespace std::chrono_literals;

model::Scenario watched_master() {
  auto parsed = model::parse_text(R"({ "holdfast": 1, "name": "watched", "description": "x",
    "worlds": ["live"],
    "servers": { "n1": { "sentinels": 3, "down_after": "2s" }, "n1r": { "replica_of": "n1" } },
    "guarded": { "stock": {} },
    "lock": { "nodes": ["n1"], "ttl": "1s", "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k" } ] }, "until": "30s" })",
                                  "watched.json");
  return std::get<model::Scenario>(std::move(parsed));
}

class RoleWatcherTest : public testing::Test {
 protected:
  RoleWatcherTest() { worlds::init_history(scenario_, history::World::live, names_); }

  bool poll_until(const std::function<bool()>& state, Duration timeout) {
    for (const Instant end = os::host_now() + timeout; os::host_now() < end;) {
      roles_->poll();
      if (state()) return true;
      const timespec nap{0, 5'000'000};
      nanosleep(&nap, nullptr);
    }
    return false;
  }
  // Returns true if client A can reach `server` through its link.
  bool client_reaches(const std::string& server) {
    const ProxyLink& link = cluster_->link("A", server);
    CommandConnection commands(link.host(), link.port());
    return commands.try_call({"PING"}, 200ms).has_value();
  }
  void kill(const std::string& server) {
    cluster_->server(server).kill_hard();
    cluster_->stop_monitor(server);
  }
  void start_again(const std::string& server) {
    cluster_->close_to_clients(server);
    cluster_->server(server).restart(model::Persistence::none, std::nullopt);
    cluster_->start_monitor(server);
    roles_->restarted(server);
  }
  std::vector<std::string> role_changes() {
    record_->finish(os::host_now(), history::RunEnd::clients_done);
    std::vector<std::string> changes;
    for (const Event& event : names_.events) {
      const std::string node = names_.nodes[event.node];
      if (event.kind == Kind::node_promoted) changes.push_back(node + " promoted");
      if (event.kind == Kind::node_demoted)
        changes.push_back(node + " follows " + names_.nodes[event.master()]);
      if (event.kind == Kind::master_changed)
        changes.push_back(names_.nodes[event.address()] + " is " + node);
    }
    return changes;
  }
  static void set(RedisProcess& server, const std::string& value) {
    ASSERT_TRUE(server.call({"SET", "k", value, "PX", "100000"}).is_ok());
  }

  const model::Scenario scenario_ = watched_master();
  history::History names_;
  std::unique_ptr<TestCluster> cluster_ = std::make_unique<TestCluster>(scenario_, names_);
  std::unique_ptr<LiveHistory> record_ = std::make_unique<LiveHistory>(names_, os::host_now());
  std::unique_ptr<RoleWatcher> roles_ =
      std::make_unique<RoleWatcher>(scenario_, *cluster_, *record_, names_);
};

// This test is slow because Sentinel takes about ten seconds to reconfigure a returning master.
TEST_F(RoleWatcherTest, OldMasterRejoinsAsReplica) {
  EXPECT_TRUE(client_reaches("n1"));
  EXPECT_FALSE(client_reaches("n1r"));
  kill("n1");
  ASSERT_TRUE(poll_until([&] { return client_reaches("n1r"); }, 10s));
  set(cluster_->server("n1r"), "of n1r");
  start_again("n1");
  EXPECT_TRUE(client_reaches("n1")) << "the old master must be reachable until it is demoted";
  set(cluster_->server("n1"), "of n1");
  ASSERT_TRUE(
      poll_until([&] { return cluster_->master_of("n1") == "n1r" && !client_reaches("n1"); }, 20s));
  ASSERT_TRUE(poll_until(
      [&] { return cluster_->server("n1").info("replication", "master_link_status") == "up"; },
      10s));
  cluster_->stop_sentinels();
  poll_until([] { return false; }, 50ms);
  worlds::LockKeys keys(names_);
  cluster_->record_server_events(*record_, keys, os::host_now());
  EXPECT_EQ(role_changes(),
            (std::vector<std::string>{"n1r promoted", "n1 is n1r", "n1 follows n1r"}));
  EXPECT_TRUE(names_.setup.evidence.server_keys);
  // The full resync replaced n1's value with the new master's.
  std::vector<std::string> values;
  const auto n1 = static_cast<history::NodeId>(names_.nodes.find("n1"));
  for (const Event& event : names_.events) {
    if (event.kind == Kind::key_set && event.node == n1) {
      values.emplace_back(names_.tokens[event.token]);
    }
  }
  EXPECT_EQ(values, (std::vector<std::string>{"of n1", "of n1r"}));
}

// Sentinel persists the promotion in the server's configuration file.
TEST_F(RoleWatcherTest, PromotionSurvivesRestart) {
  kill("n1");
  ASSERT_TRUE(poll_until([&] { return client_reaches("n1r"); }, 10s));
  kill("n1r");
  start_again("n1r");
  EXPECT_EQ(cluster_->master_of("n1r"), "");
  EXPECT_TRUE(client_reaches("n1r"));
}

}  // namespace
}  // namespace holdfast::live
