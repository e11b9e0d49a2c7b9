// Lifetimes of the coroutines' client, on a real server.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/event_loop.h>
#include <holdfast/lock.h>

#include "tests/lockcore/io/live_server.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;

struct CountsEvents final : Observer {
  void on_event(const LockEvent& /*event*/) override { ++events; }
  int events = 0;
};

Task<void> take(LockClient& locks, AcquireResult& result) {
  LockOptions options;
  options.ttl = 600ms;  // renewed each 200 ms
  result = co_await locks.acquire("k", options, std::stop_token());
}

Task<void> let_pass(Env& env, Duration duration) { co_await Sleep(env, env.now() + duration); }

TEST(LockClient, WithOneServerNamedTwiceGivesNoLock) {
  EventLoop loop;
  CountsEvents told;
  LockClient locks(loop, {{"a", "127.0.0.1", 1}, {"b", "127.0.0.1", 2}, {"c", "127.0.0.1", 1}},
                   told);
  AcquireResult result;
  loop.run(take(locks, result));
  EXPECT_EQ(result.outcome, AcquireOutcome::invalid);
  EXPECT_NE(result.text.find("'a' and 'c' are the same"), std::string::npos) << result.text;
}

TEST(LockClient, SaysWhenTheBuildHasNoTls) {
  Endpoint endpoint{"n1", "127.0.0.1", 1};
  endpoint.tls = true;
  EventLoop loop;
  CountsEvents told;
  LockClient locks(loop, {endpoint}, told);
  AcquireResult result;
  loop.run(take(locks, result));
  EXPECT_EQ(result.outcome, AcquireOutcome::unreachable);
  EXPECT_EQ(result.text.find("hiredis_ssl") == std::string::npos, tls_is_built_in()) << result.text;
}

TEST(LockClient, ItsLeasesOutliveItAndItsObserverHearsNoMore) {
  LiveServer redis;
  EventLoop loop;
  std::optional<CountsEvents> told(std::in_place);
  std::optional<LockClient> locks(std::in_place, loop, std::vector{redis.by_port()}, *told);
  AcquireResult result;
  loop.run(take(*locks, result));
  ASSERT_NE(result.lease, nullptr) << result.text;
  const Instant first_end = result.lease->valid_until();
  const int until_then = told->events;
  locks.reset();
  loop.run(let_pass(loop, 300ms));
  EXPECT_GT(result.lease->valid_until(), first_end) << "nobody renewed it";
  EXPECT_EQ(told->events, until_then);
}

Task<void> hold(LockClient& locks, std::string key, AcquireResult& held) {
  LockOptions options = patient();
  options.ttl = 3s;  // renewed each second
  options.request_timeout = 900ms;
  held = co_await locks.acquire(std::move(key), options, std::stop_token());
}

std::int64_t number_after(const std::string& text, const std::string& field) {
  const std::size_t at = text.find(field);
  return at == text.npos ? 0 : std::stoll(text.substr(at + field.size()));
}

// Redis reads a socket once for all that has arrived there.
TEST(LockClient, RenewalsOfManyLocksTravelTogether) {
  LiveServer redis;
  EventLoop loop;
  CountsEvents told;
  LockClient locks(loop, {redis.by_port()}, told);
  std::vector<AcquireResult> held(200);
  for (AcquireResult& one : held) {
    loop.spawn(hold(locks, "k" + std::to_string(&one - held.data()), one), Lane::caller);
  }
  loop.run(let_pass(loop, 3500ms));
  for (const AcquireResult& one : held) ASSERT_TRUE(one.lease && one.lease->held()) << one.text;
  const std::string commands = ask(redis, {"INFO", "commandstats"}).text;
  const std::string stats = ask(redis, {"INFO", "stats"}).text;
  const std::int64_t renewals = number_after(commands, "cmdstat_pexpire:calls=");
  const std::int64_t reads = number_after(stats, "total_reads_processed:");
  EXPECT_GE(renewals, 600);
  EXPECT_LT(reads, renewals / 2) << renewals << " renewals";
}

}  // namespace
}  // namespace holdfast::test
