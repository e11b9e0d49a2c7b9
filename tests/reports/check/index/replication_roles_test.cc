#include "reports/check/index/replication_roles.h"

#include <gtest/gtest.h>

namespace holdfast::check {
namespace {

// Server 1 starts as the master of 2 and 3. Returns "y" or "n" for each event: are the roles
// settled?
std::string settled_after_each(const std::vector<history::Event>& events) {
  history::History history;
  history.setup.nodes = {{1, 0}, {2, 1}, {3, 1}};
  history.events = events;
  ReplicationRoles roles(history);
  std::string answers;
  for (const history::Event& event : events) {
    roles.read(event);
    answers += roles.are_settled() ? 'y' : 'n';
  }
  return answers;
}

TEST(ReplicationRoles, SettleWhenClientsAndRunningServersFollowOneMaster) {
  using enum history::Kind;
  const auto on = [](history::NodeId node, history::Kind kind) {
    return history::Event{.kind = kind, .node = node};
  };
  const history::Event promoted = on(2, node_promoted),
                       announced = on(2, master_changed).set_address(1);
  const history::Event old_follows = on(1, node_demoted).set_master(2);
  const history::Event other_follows = on(3, node_demoted).set_master(2);

  EXPECT_EQ(settled_after_each({promoted, announced, other_follows, old_follows}), "nnny");
  EXPECT_EQ(settled_after_each({promoted, old_follows, other_follows, announced}), "nnny");
  EXPECT_EQ(settled_after_each({on(1, node_crashed), promoted, announced, other_follows,
                                on(1, node_started), old_follows}),
            "ynnyny");
  EXPECT_EQ(
      settled_after_each({promoted, announced, other_follows, old_follows, on(2, slot_moved)}),
      "nnnnn");
}

}  // namespace
}  // namespace holdfast::check
