// Tests the coroutine API (AsyncClient) on a real event loop.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/async_client.h>
#include <holdfast/event_loop.h>

#include "tests/lockcore/io/live_server.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;

struct CountsEvents final : Observer {
  void on_event(const LockEvent& /*event*/) override { ++events; }
  int events = 0;
};

Task<void> take(AsyncClient& locks, AcquireResult& result) {
  LockOptions options;
  options.ttl = 600ms;  // Renewed every 200 ms.
  result = co_await locks.acquire("k", options, std::stop_token());
}

Task<void> let_pass(Env& env, Duration duration) { co_await Sleep(env, env.now() + duration); }

TEST(AsyncClient, DuplicateEndpointIsInvalid) {
  EventLoop loop;
  CountsEvents observer;
  AsyncClient locks(loop, {{"a", "127.0.0.1", 1}, {"b", "127.0.0.1", 2}, {"c", "127.0.0.1", 1}},
                    observer);
  AcquireResult result;
  loop.run(take(locks, result));
  EXPECT_EQ(result.outcome, AcquireOutcome::invalid);
  EXPECT_NE(result.text.find("'a' and 'c' are the same"), std::string::npos) << result.text;
}

TEST(AsyncClient, ReportsMissingTlsSupport) {
  Endpoint endpoint{"n1", "127.0.0.1", 1};
  endpoint.tls = true;
  EventLoop loop;
  CountsEvents observer;
  AsyncClient locks(loop, {endpoint}, observer);
  AcquireResult result;
  loop.run(take(locks, result));
  EXPECT_EQ(result.outcome, AcquireOutcome::unreachable);
  EXPECT_EQ(result.text.find("hiredis_ssl") == std::string::npos, tls_is_built_in()) << result.text;
}

TEST(AsyncClient, LeaseOutlivesClientWithoutFurtherEvents) {
  LiveServer redis;
  EventLoop loop;
  std::optional<CountsEvents> observer(std::in_place);
  std::optional<AsyncClient> locks(std::in_place, loop, std::vector{redis.by_port()}, *observer);
  AcquireResult result;
  loop.run(take(*locks, result));
  ASSERT_NE(result.lease, nullptr) << result.text;
  const Instant first_end = result.lease->valid_until();
  const int until_then = observer->events;
  locks.reset();
  loop.run(let_pass(loop, 300ms));
  EXPECT_GT(result.lease->valid_until(), first_end) << "the lease was not renewed";
  EXPECT_EQ(observer->events, until_then);
}

Task<void> hold(AsyncClient& locks, std::string key, AcquireResult& held) {
  LockOptions options = relaxed_options();
  options.ttl = 3s;  // Renewed every second.
  options.request_timeout = 900ms;
  held = co_await locks.acquire(std::move(key), options, std::stop_token());
}

std::int64_t number_after(const std::string& text, const std::string& field) {
  const std::size_t at = text.find(field);
  return at == text.npos ? 0 : std::stoll(text.substr(at + field.size()));
}

// Redis reads all pending commands with one read, so its read count shows the batching.
TEST(AsyncClient, RenewalsOfManyLocksAreBatched) {
  LiveServer redis;
  EventLoop loop;
  CountsEvents observer;
  AsyncClient locks(loop, {redis.by_port()}, observer);
  std::vector<AcquireResult> held(200);
  for (AcquireResult& one : held) {
    loop.spawn(hold(locks, "k" + std::to_string(&one - held.data()), one), ThreadRole::caller);
  }
  loop.run(let_pass(loop, 3500ms));
  for (const AcquireResult& one : held) ASSERT_TRUE(one.lease && one.lease->held()) << one.text;
  const std::string commands = query(redis, {"INFO", "commandstats"}).text;
  const std::string stats = query(redis, {"INFO", "stats"}).text;
  const std::int64_t renewals = number_after(commands, "cmdstat_pexpire:calls=");
  const std::int64_t reads = number_after(stats, "total_reads_processed:");
  EXPECT_GE(renewals, 600);
  EXPECT_LT(reads, renewals / 2) << renewals << " renewals";
}

Task<void> release_during_outage(EventLoop& loop, Endpoint node, std::function<void()> outage) {
  test::IgnoreEvents quiet;
  AsyncClient client(loop, {std::move(node)}, quiet);
  const LockOptions options{.ttl = 1h};
  const std::string key = "report";
  const std::stop_token never;
  const AcquireResult result = co_await client.acquire(key, options, never);
  EXPECT_TRUE(result.lease) << result.text;
  if (!result.lease) co_return;
  outage();
  co_await result.lease->release();
}

// The retries would otherwise last as long as the TTL, which is longer than a test may take.
TEST(Shutdown, RetriesOfAReleaseEndWithTheirClient) {
  test::LiveServer killed, frozen;
  EventLoop loop;
  loop.spawn(release_during_outage(loop, killed.by_port(), [&] { killed.kill_hard(); }),
             ThreadRole::caller);
  loop.spawn(release_during_outage(loop, frozen.by_port(), [&] { frozen.freeze(); }),
             ThreadRole::caller);
  loop.run();
}

}  // namespace
}  // namespace holdfast::test
