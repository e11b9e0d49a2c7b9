// Servers that refuse to write: said by a script's first write as by a command.
#include <gtest/gtest.h>

#include <string>

#include <holdfast/blocking_lock.h>

#include "tests/lockcore/io/live_server.h"

namespace holdfast::test {
namespace {

class RefusedWrites : public testing::TestWithParam<bool> {
 protected:
  // `why`: how the node's word begins.
  void expect_refused(const std::string& why) {
    LockOptions options = patient();
    options.fencing = GetParam();  // by a script
    Lock lock(client_, "k", options);
    EXPECT_FALSE(lock.try_lock());
    EXPECT_EQ(lock.last_outcome(), AcquireOutcome::refused) << lock.last_text();
    EXPECT_NE(lock.last_text().find(": " + why), std::string::npos) << lock.last_text();
  }

  LiveServer redis_;
  Client client_{ClientOptions{.nodes = {redis_.address()}}};
};

TEST_P(RefusedWrites, ForLackOfMemory) {
  ask(redis_, {"CONFIG", "SET", "maxmemory", "1"});
  expect_refused("OOM ");
}

TEST_P(RefusedWrites, ForLackOfReplicas) {
  ask(redis_, {"CONFIG", "SET", "min-replicas-to-write", "1"});
  expect_refused("NOREPLICAS ");
}

TEST_P(RefusedWrites, ByAReplica) {
  ask(redis_, {"REPLICAOF", "127.0.0.1", "1"});
  expect_refused("READONLY ");
}

TEST_P(RefusedWrites, ByAReplicaThatMayBeWritten) {
  ask(redis_, {"CONFIG", "SET", "replica-read-only", "no"});
  ask(redis_, {"REPLICAOF", "127.0.0.1", "1"});
  expect_refused("is not a master");
}

INSTANTIATE_TEST_SUITE_P(All, RefusedWrites, testing::Bool(), [](const auto& one) {
  return std::string(one.param ? "OfAScript" : "OfACommand");
});

}  // namespace
}  // namespace holdfast::test
