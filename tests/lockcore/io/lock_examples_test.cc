// Worked examples of common uses of the lock, run against a real server. The last test checks that
// the examples in the READMEs and headers match the code here.
#include <gtest/gtest.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <fstream>
#include <functional>
#include <future>
#include <iostream>
#include <iterator>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/acquire_all.h>
#include <holdfast/async_client.h>
#include <holdfast/event_loop.h>
#include <holdfast/lock.h>

#include "scenarios/examples/library/leader_election.h"
#include "tests/lockcore/io/live_server.h"
#include "tests/support/documented_example.h"
#include "tests/support/finding.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using test::LiveServer;
using test::query;
using test::relaxed_options;

int number(const Reply& reply) { return reply.is_nil() ? 0 : std::stoi(reply.text); }

std::string file(const std::string& name) {
  std::ifstream in(std::string(HOLDFAST_SOURCE_DIR) + name);
  return {std::istreambuf_iterator<char>(in), {}};
}

// Returns the fencing script from the documentation. It writes if given a value, and else reads.
std::string fencing_script() {
  const std::string page = file("/scenarios/docs/fencing.md");
  const std::string mark = "```lua\n";
  const std::size_t begin = page.find(mark) + mark.size();
  return page.substr(begin, page.find("```", begin) - begin);
}

// Example: stock deduction. Stock is a data store (here Redis) that checks fencing tokens.
class Stock {
 public:
  explicit Stock(const LiveServer& redis) : redis_(redis) {}
  // Returns nothing if the store has already seen a higher token.
  std::optional<int> read(const std::string& article, std::int64_t token) {
    const Reply left = query(redis_, {"EVAL", script_, "1", article, std::to_string(token)});
    if (after_read) after_read();
    return left.is_nil() ? std::nullopt : std::optional(number(left));
  }
  // Returns false if the store has already seen a higher token.
  bool write(const std::string& article, int left, std::int64_t token) {
    return !query(redis_,
                  {"EVAL", script_, "1", article, std::to_string(token), std::to_string(left)})
                .is_nil();
  }

  std::function<void()> after_read = {};

 private:
  const LiveServer& redis_;
  const std::string script_ = fencing_script();
};

// [README]
// Deducts `count` from the stock of `article`. Safe to call from many processes at once.
bool deduct(holdfast::Client& client, Stock& stock, const std::string& article, int count) {
  holdfast::Lock lock(client, "stock/" + article, {.ttl = 10s, .fencing = true});
  const std::scoped_lock guard(lock);  // Blocks. Throws holdfast::LockError if Redis stays down.
  const std::int64_t token = lock.fencing_token();
  // The store rejects reads and writes whose token is lower than the highest it has seen.
  const std::optional<int> left = stock.read(article, token);
  if (!left || *left < count) return false;
  return stock.write(article, *left - count, token);
}
// [README]

TEST(LockExamples, StockIsNeverOversold) {
  LiveServer redis;
  Stock stock(redis);
  stock.write("lamp", 50, 0);
  std::atomic<int> sold = 0;
  std::vector<std::thread> shops;
  for (int i = 0; i < 4; ++i) {
    shops.emplace_back([&] {
      Client client({.nodes = {redis.address()}});  // Each thread stands in for a separate process.
      for (int order = 0; order < 15; ++order) {
        if (deduct(client, stock, "lamp", 1)) ++sold;
      }
    });
  }
  for (auto& shop : shops) shop.join();
  EXPECT_EQ(sold, 50) << test::kFinding;
  EXPECT_EQ(number(query(redis, {"HGET", "lamp", "value"})), 0) << test::kFinding;
}

// Client A pauses between its read and its write. Its lease expires, and B reads before A writes.
TEST(LockExamples, FencingRejectsWriteOfPausedClient) {
  LiveServer redis;
  Stock of_a(redis);
  Stock of_b(redis);
  of_a.write("lamp", 1, 0);
  std::promise<void> b_has_read;
  std::promise<void> a_is_done;
  std::future<bool> b_sold;
  of_b.after_read = [&] {
    b_has_read.set_value();
    a_is_done.get_future().wait();
  };
  of_a.after_read = [&] {
    query(redis, {"DEL", "stock/lamp"});  // Simulates the expiry of the lease.
    b_sold = std::async(std::launch::async, [&] {
      Client client({.nodes = {redis.address()}});
      return deduct(client, of_b, "lamp", 1);
    });
    b_has_read.get_future().wait();
  };
  Client client({.nodes = {redis.address()}});
  EXPECT_FALSE(deduct(client, of_a, "lamp", 1));
  a_is_done.set_value();
  EXPECT_TRUE(b_sold.get());
  EXPECT_EQ(number(query(redis, {"HGET", "lamp", "value"})), 0);
}

TEST(LockExamples, AnOlderTokenIsRefusedByTheStock) {
  LiveServer redis;
  Stock stock(redis);
  EXPECT_TRUE(stock.write("lamp", 5, 7));
  EXPECT_FALSE(stock.write("lamp", 9, 6));
  EXPECT_EQ(stock.read("lamp", 6), std::nullopt);
  EXPECT_EQ(stock.read("lamp", 8), 5);
  EXPECT_FALSE(stock.write("lamp", 9, 7));
}

// Example: a scheduled task that only one of several instances may run. The key includes the time
// slot. min_hold keeps the lock after a short run, so an instance with a late timer finds it taken.
bool run_once(Client& client, const std::string& task, std::int64_t slot,
              const std::function<void(Lock&)>& run) {
  LockOptions options;
  options.ttl = 20s;
  options.request_timeout = 5s;
  options.min_hold = 300ms;  // The largest skew between the instances' timers.
  Lock lock(client, task + "/" + std::to_string(slot), options);
  if (!lock.try_lock()) return false;
  const std::lock_guard guard(lock, std::adopt_lock);
  run(lock);
  return true;
}

TEST(LockExamples, AScheduledTaskRunsOnOneInstance) {
  LiveServer redis;
  std::atomic<int> runs = 0;
  std::vector<std::thread> instances;
  for (int i = 0; i < 6; ++i) {
    instances.emplace_back([&, i] {
      Client client({.nodes = {redis.address()}});
      std::this_thread::sleep_for(10ms * i);
      run_once(client, "report", 1, [&](Lock& lock) {
        EXPECT_TRUE(lock.held());
        ++runs;
      });
    });
  }
  for (auto& instance : instances) instance.join();
  EXPECT_EQ(runs, 1);
}

// Example: a transfer. std::scoped_lock takes both locks without deadlock, in either direction.
void transfer(Client& client, const LiveServer& bank, const std::string& from,
              const std::string& to, int amount) {
  if (from == to) return;  // Locking the same key twice would throw.
  Lock one(client, "account/" + from);
  Lock other(client, "account/" + to);
  const std::scoped_lock both(one, other);
  const int left = number(query(bank, {"GET", from})) - amount;
  const int more = number(query(bank, {"GET", to})) + amount;
  if (!one.held() || !other.held()) return;  // A lock was lost. Nothing has been written yet.
  query(bank, {"MSET", from, std::to_string(left), to, std::to_string(more)});
}

TEST(LockExamples, TransfersKeepTheSum) {
  LiveServer redis;
  query(redis, {"MSET", "ada", "100", "bob", "100"});
  const auto move = [&](const std::string& from, const std::string& to, int amount) {
    Client client({.nodes = {redis.address()}});
    for (int i = 0; i < 15; ++i) transfer(client, redis, from, to, amount);
  };
  std::thread there([&] { move("ada", "bob", 3); });
  std::thread back([&] { move("bob", "ada", 5); });
  there.join();
  back.join();
  move("ada", "ada", 7);
  EXPECT_EQ(number(query(redis, {"GET", "ada"})), 100 - 45 + 75) << test::kFinding;
  EXPECT_EQ(number(query(redis, {"GET", "bob"})), 100 + 45 - 75) << test::kFinding;
}

TEST(LockExamples, OneLeaderAtATimeThroughLossAndShutdown) {
  LiveServer redis;
  std::atomic<int> leader = -1;
  std::atomic<std::int64_t> last_token = 0;
  const auto candidate = [&](const std::stop_token& stop, int self) {
    Client client({.nodes = {redis.address()}});
    campaign(client, stop, [&](std::int64_t token, const std::stop_token& term_end) {
      EXPECT_GT(token, last_token.exchange(token)) << test::kFinding;
      EXPECT_EQ(leader.exchange(self), -1) << test::kFinding;
      while (!term_end.stop_requested()) std::this_thread::sleep_for(1ms);
      leader = -1;
    });
  };
  std::vector<std::jthread> candidates(3);
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    candidates[i] = std::jthread(candidate, static_cast<int>(i));
  }
  ASSERT_TRUE(test::becomes_true([&] { return leader >= 0; }));

  query(redis, {"SET", "boss", "usurper"});
  ASSERT_TRUE(test::becomes_true([&] { return leader < 0; }));
  query(redis, {"DEL", "boss"});
  int second = -1;
  ASSERT_TRUE(test::becomes_true([&] { return (second = leader) >= 0; }));

  candidates[static_cast<std::size_t>(second)].request_stop();
  EXPECT_TRUE(test::becomes_true([&] { return leader >= 0 && leader != second; }));
  candidates.clear();
  EXPECT_TRUE(query(redis, {"EXISTS", "boss"}).is_integer(0));
}

// Example: the coroutine API, where one thread can hold any number of locks.
Task<void> nightly_job(EventLoop& loop, AsyncClient& locks, int& ran) {
  LockOptions options;
  options.wait = 10s;
  AcquireResult result = co_await locks.acquire("jobs/nightly", options, std::stop_token());
  if (!result.lease) co_return;  // result.outcome and result.text give the reason.
  const std::shared_ptr<Lease> lease = result.lease;
  const Instant done = loop.now() + 5ms;
  const bool lost =
      co_await lease->wait_lost_until(done);  // Stands in for work that stops on loss.
  if (!lost) ++ran;
  co_await lease->release();
}

TEST(LockExamples, CampaignSurvivesARejectedLogin) {
  LiveServer redis;
  query(redis, {"ACL", "SETUSER", "ada", "off", ">secret", "~*", "&*", "+@all"});
  Client client({.nodes = {redis.address()}, .user = "ada", .password = "secret"});
  std::stop_source stop;
  std::thread candidate([&] {
    campaign(client, stop.get_token(),
             [&](std::int64_t, const std::stop_token&) { stop.request_stop(); });
  });
  EXPECT_TRUE(test::becomes_true([&] { return !query(redis, {"ACL", "LOG"}).elements.empty(); }));
  query(redis, {"ACL", "SETUSER", "ada", "on"});
  candidate.join();
}

TEST(LockExamples, CoroutinesShareOneThread) {
  LiveServer redis;
  EventLoop loop;
  test::IgnoreEvents observer;
  AsyncClient locks(loop, {redis.by_port()}, observer);
  int ran = 0;
  for (int i = 0; i < 5; ++i) loop.spawn(nightly_job(loop, locks, ran), ThreadRole::caller);
  loop.run();
  EXPECT_EQ(ran, 5);
}

// Example: embedding EventLoop in the application's own epoll loop.
// [lockcore/include/holdfast/event_loop.h]
// `epoll` may also watch the other descriptors of the application.
void serve(int epoll, holdfast::EventLoop& loop, const std::function<bool()>& finished) {
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.fd = loop.descriptor();
  epoll_ctl(epoll, EPOLL_CTL_ADD, loop.descriptor(), &event);
  loop.run_due();  // Start the tasks spawned so far.
  while (!finished()) {
    epoll_wait(epoll, &event, 1, -1);
    if (event.data.fd == loop.descriptor()) loop.run_due();
  }
}
// [lockcore/include/holdfast/event_loop.h]

TEST(LockExamples, EventLoopCanBeEmbeddedInEpoll) {
  LiveServer redis;
  EventLoop loop;
  test::IgnoreEvents observer;
  AsyncClient locks(loop, {redis.by_port()}, observer);
  int ran = 0;
  for (int i = 0; i < 5; ++i) loop.spawn(nightly_job(loop, locks, ran), ThreadRole::caller);
  const int epoll = epoll_create1(EPOLL_CLOEXEC);
  serve(epoll, loop, [&ran] { return ran == 5; });
  close(epoll);
}

// The examples in the public headers.
Task<void> one_lock(Env& env, Observer& observer, LockOptions options, std::function<void()> work) {
  // [lockcore/include/holdfast/async_client.h]
  AsyncClient client(env, {{"n1"}}, observer);
  AcquireResult result = co_await client.acquire("jobs/42", options, std::stop_token());
  if (!result.lease) co_return;  // result.text has the reason.
  work();
  ReleaseOutcome outcome = co_await result.lease->release();
  // [lockcore/include/holdfast/async_client.h]
  EXPECT_EQ(outcome, ReleaseOutcome::released);
}

Task<void> several_locks(AsyncClient& client, LockOptions options, std::function<void()> work) {
  // [lockcore/include/holdfast/acquire_all.h]
  // GCC 12 needs a named variable here; see async_client.h.
  std::vector<std::string> keys = {"stock/7", "stock/3"};
  AcquireAllResult result = co_await acquire_all(client, keys, options, std::stop_token());
  if (!result.leases) co_return;  // result.text has the reason.
  work();
  ReleaseOutcome outcome = co_await result.leases->release();
  // [lockcore/include/holdfast/acquire_all.h]
  EXPECT_EQ(outcome, ReleaseOutcome::released);
}

TEST(LockExamples, HeaderExamplesRun) {
  LiveServer redis;
  EventLoop loop;
  loop.add_endpoint({"n1", "127.0.0.1", redis.by_port().port});
  test::IgnoreEvents observer;
  AsyncClient client(loop, {{"n1"}}, observer);
  int ran = 0;
  const auto work = [&ran] { ++ran; };
  loop.spawn(one_lock(loop, observer, relaxed_options(), work), ThreadRole::caller);
  loop.spawn(several_locks(client, relaxed_options(), work), ThreadRole::caller);
  loop.run();
  EXPECT_EQ(ran, 2);
}

TEST(LockExamples, DocumentationMatchesTheExamples) {
  const std::string here = "tests/lockcore/io/lock_examples_test.cc";
  test::expect_documented("README.md", here, "README");
  for (const char* header :
       {"lockcore/include/holdfast/async_client.h", "lockcore/include/holdfast/acquire_all.h",
        "lockcore/include/holdfast/event_loop.h"}) {
    test::expect_documented(header, here, header);
  }
}

}  // namespace
}  // namespace holdfast
