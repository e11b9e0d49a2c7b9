// What a lock believes of its nodes, told out of order.
#include "lockcore/src/lock/hold.h"

#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "tests/lockcore/lock_lab.h"

namespace holdfast::test {
namespace {

struct TellsNobody final : Observer {
  void on_event(const LockEvent&) override {}
};

Task<void> hear_an_old_yes_last(Env& env, std::vector<Endpoint> endpoints,
                                std::vector<bool>& counts) {
  TellsNobody observer;
  const auto nodes =
      std::make_shared<ClientContext>(ClientContext{env, &observer, std::move(endpoints)});
  LockOptions options;
  options.ttl = 9s;
  const auto hold = std::make_shared<Hold>(nodes, "k", options);
  const Instant now = env.now();
  hold->begin_attempt();
  for (std::size_t node = 0; node < 3; ++node) hold->confirm(node, 0, now, now);
  hold->arm();
  hold->not_mine(0, false, 2, now);
  EXPECT_TRUE(hold->confirm(0, 1, now, now));  // not to be released again: the lock goes on
  counts.push_back(hold->counts(0));
  EXPECT_TRUE(hold->confirm(0, 3, now, now));
  counts.push_back(hold->counts(0));
  hold->let_go();
  co_return;
}

// Late answers go through a question to the server, and may be settled after the next round's.
TEST(Hold, AYesFromBeforeANodesLastNoCountsNoMore) {
  LockLab lab(3);
  std::vector<bool> counts;
  lab.world.process(kA).start(
      [&](Env& env) { return hear_an_old_yes_last(env, lab.endpoints(), counts); });
  lab.run(1s);
  EXPECT_EQ(counts, (std::vector<bool>{false, true}));
}

}  // namespace
}  // namespace holdfast::test
