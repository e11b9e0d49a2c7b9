// Tests that the blocking API hides no loss and no permanent error.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/lock.h>

#include "tests/lockcore/io/live_server.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class ReportedLosses : public testing::Test {
 protected:
  // Destroys the client, which delivers its messages, and returns them.
  std::vector<std::string> messages() {
    client_.reset();
    return messages_;
  }

  LiveServer redis_;
  std::vector<std::string> messages_;
  std::optional<Client> client_{
      ClientOptions{.nodes = {redis_.address()},
                    .deployment = kNewServers,
                    .on_warning = [this](const std::string& text) { messages_.push_back(text); }}};
};

TEST_F(ReportedLosses, LossesAndWarningsGoToStandardErrorWithoutAHandler) {
  query(redis_, {"CONFIG", "SET", "maxmemory", "100mb"});
  query(redis_, {"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  testing::internal::CaptureStderr();
  {
    Client client({.nodes = {redis_.address()}, .deployment = {.require_noeviction = false}});
    Lock lock(client, "job", relaxed_options());
    const std::scoped_lock guard(lock);
    query(redis_, {"DEL", "job"});
  }
  EXPECT_THAT(testing::internal::GetCapturedStderr(),
              AllOf(HasSubstr("holdfast: " + redis_.address() + " has maxmemory-policy"),
                    HasSubstr("holdfast: lock 'job': the lock was lost")));
}

TEST_F(ReportedLosses, EachLossGoesToTheCallbackOrElseToTheHandler) {
  std::promise<void> called;
  Lock watched(*client_, "watched", relaxed_options());
  watched.on_lost([&called](LossReason) { called.set_value(); });
  LockGuard first(watched), orphan;
  {
    Lock gone(*client_, "orphan", relaxed_options());
    gone.on_lost([](LossReason) { ADD_FAILURE() << "the callback has outlived its Lock"; });
    orphan = LockGuard(gone);
  }

  query(redis_, {"FLUSHALL"});
  for (LockGuard* guard : {&first, &orphan}) {
    EXPECT_FALSE(guard->extend());
    EXPECT_EQ(guard->unlock().outcome, ReleaseOutcome::already_expired);
  }
  called.get_future().wait();
  EXPECT_THAT(messages(), ElementsAre(HasSubstr("lock 'orphan': the lock was lost")));
}

TEST_F(ReportedLosses, UnlockTellsACertainLossFromADoubt) {
  Lock lost = Lock::all_of(*client_, {"a", "b"}, relaxed_options());
  lost.lock();
  query(redis_, {"DEL", "b"});
  EXPECT_EQ(lost.unlock().outcome, ReleaseOutcome::lost);

  Lock slow(*client_, "slow", {.request_timeout = 300ms});
  slow.lock();
  redis_.freeze();
  EXPECT_EQ(slow.unlock().outcome, ReleaseOutcome::unknown);
  EXPECT_THAT(messages(), ElementsAre(HasSubstr("lock 'a, b': the lock was lost")));
}

TEST_F(ReportedLosses, ResultIsTrueOnlyWhileItHoldsALock) {
  Lock lock(*client_, "job", relaxed_options());
  LockResult result;
  EXPECT_FALSE(result);
  result = lock.acquire();
  EXPECT_TRUE(result);
  result.guard.unlock();
  EXPECT_FALSE(result);

  result = lock.acquire();
  LockGuard moved = std::move(result.guard);
  EXPECT_FALSE(result);
  moved.unlock();
  EXPECT_THAT(client_->warnings(), IsEmpty());

  result = lock.acquire();
  query(redis_, {"DEL", "job"});
  EXPECT_FALSE(result.guard.extend());
  EXPECT_FALSE(result);
}

TEST_F(ReportedLosses, TryLockThrowsOnlyForAPermanentError) {
  query(redis_, {"ACL", "SETUSER", "other", "on", ">right", "~other:*", "+@all"});
  for (const char* password : {"wrong", "right"}) {
    Client client({.nodes = {redis_.address()}, .user = "other", .password = password});
    Lock one(client, "job", relaxed_options());
    Lock several = Lock::all_of(client, {"a", "b"}, relaxed_options());
    for (Lock* lock : {&one, &several}) {
      EXPECT_THROW(static_cast<void>(lock->try_lock()), LockError);
      EXPECT_THROW(static_cast<void>(lock->try_lock_for(1h)), LockError);
    }
  }
  redis_.kill_hard();
  EXPECT_FALSE(Lock(*client_, "job", {.request_timeout = 50ms}).try_lock());
}

TEST_F(ReportedLosses, ClientThatEndsReleasesItsKeysAndLetsNoWaiterTakeThem) {
  Lock one(*client_, "a", relaxed_options()), waiter(*client_, "a", relaxed_options());
  Lock several = Lock::all_of(*client_, {"b", "c"}, relaxed_options());
  LockGuard first(one), second(several);
  auto waited = std::async(std::launch::async, [&] { return waiter.acquire().code; });
  ASSERT_TRUE(becomes_true([this] { return query(redis_, {"LLEN", "a:waiters{a}"}).integer > 0; }));

  EXPECT_EQ(messages().size(), 2u);
  EXPECT_EQ(query(redis_, {"EXISTS", "a", "b", "c"}).integer, 0);
  EXPECT_EQ(waited.get(), LockErrc::closed);
  EXPECT_EQ(first.unlock().outcome, ReleaseOutcome::lost);
}

}  // namespace
}  // namespace holdfast::test
