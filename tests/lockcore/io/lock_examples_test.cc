// How a service uses the lock, one worked example for each usual case; they compile and run on a
// real server. The first is the README's.
#include <gtest/gtest.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <fstream>
#include <functional>
#include <future>
#include <iterator>
#include <mutex>
#include <optional>
#include <regex>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/acquire_all.h>
#include <holdfast/blocking_lock.h>
#include <holdfast/event_loop.h>
#include <holdfast/lock.h>

#include "tests/lockcore/io/live_server.h"
#include "tests/support/finding.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using test::ask;
using test::LiveServer;
using test::patient;

int number(const Reply& reply) { return reply.is_nil() ? 0 : std::stoi(reply.text); }

std::string file(const std::string& name) {
  std::ifstream in(std::string(HOLDFAST_SOURCE_DIR) + name);
  return {std::istreambuf_iterator<char>(in), {}};
}

// The script of lockcore/README.md, which reads, or writes when it is given a value.
std::string fencing_script() {
  const std::string readme = file("/lockcore/README.md");
  const std::string mark = "```lua\n";
  const std::size_t begin = readme.find(mark) + mark.size();
  return readme.substr(begin, readme.find("```", begin) - begin);
}

// -- Stock deduction. The stock is a database that compares fencing tokens: here a Redis server.
class Stock {
 public:
  explicit Stock(const LiveServer& redis) : redis_(redis) {}
  // Nothing: a later owner of the lock has been here.
  std::optional<int> read(const std::string& article, std::int64_t token) {
    const Reply left = ask(redis_, {"EVAL", script_, "1", article, std::to_string(token)});
    if (after_read) after_read();
    return left.is_nil() ? std::nullopt : std::optional(number(left));
  }
  // False: the same.
  bool write(const std::string& article, int left, std::int64_t token) {
    return !ask(redis_,
                {"EVAL", script_, "1", article, std::to_string(token), std::to_string(left)})
                .is_nil();
  }

  std::function<void()> after_read = {};

 private:
  const LiveServer& redis_;
  const std::string script_ = fencing_script();
};

// [README]
// Takes `count` from an article's stock, in whichever of many processes this runs.
bool deduct(holdfast::Client& client, Stock& stock, const std::string& article, int count) {
  holdfast::Lock lock(client, "stock/" + article, {.ttl = 10s, .fencing = true});
  const std::scoped_lock guard(lock);  // waits; throws holdfast::LockError when Redis is down
  const std::int64_t token = lock.fencing_token();
  // The stock refuses lower tokens than it has seen, those of reads included: nothing comes back.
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
      Client client({.nodes = {redis.address()}});  // as if in a process of its own
      for (int order = 0; order < 15; ++order) {
        if (deduct(client, stock, "lamp", 1)) ++sold;
      }
    });
  }
  for (auto& shop : shops) shop.join();
  EXPECT_EQ(sold, 50) << test::kFinding;
  EXPECT_EQ(number(ask(redis, {"HGET", "lamp", "value"})), 0) << test::kFinding;
}

// A stands still between its read and its write. Its lease runs out, and B reads before A writes.
TEST(LockExamples, WhoStoodStillSellsNothing) {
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
    ask(redis, {"DEL", "stock/lamp"});  // what the end of the lease does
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
  EXPECT_EQ(number(ask(redis, {"HGET", "lamp", "value"})), 0);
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

// -- A scheduled task: every instance's timer rings, one instance runs it. The lock is named after
// the slot, and its release waits for the slowest of the timers, however short the task was: who
// comes late finds it taken.
bool run_once(Client& client, const std::string& task, std::int64_t slot,
              const std::function<void(Lock&)>& run) {
  LockOptions options;
  options.ttl = 20s;
  options.request_timeout = 5s;
  options.min_hold = 300ms;  // what the timers differ by at most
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

// -- A transfer: two locks at once, taken without deadlock whichever way the money goes.
void transfer(Client& client, const LiveServer& bank, const std::string& from,
              const std::string& to, int amount) {
  if (from == to) return;  // one key twice cannot be had
  Lock one(client, "account/" + from);
  Lock other(client, "account/" + to);
  const std::scoped_lock both(one, other);
  const int left = number(ask(bank, {"GET", from})) - amount;
  const int more = number(ask(bank, {"GET", to})) + amount;
  if (!one.held() || !other.held()) return;  // lost meanwhile: nothing has been written
  ask(bank, {"MSET", from, std::to_string(left), to, std::to_string(more)});
}

TEST(LockExamples, TransfersKeepTheSum) {
  LiveServer redis;
  ask(redis, {"MSET", "ada", "100", "bob", "100"});
  const auto move = [&](const std::string& from, const std::string& to, int amount) {
    Client client({.nodes = {redis.address()}});
    for (int i = 0; i < 15; ++i) transfer(client, redis, from, to, amount);
  };
  std::thread there([&] { move("ada", "bob", 3); });
  std::thread back([&] { move("bob", "ada", 5); });
  there.join();
  back.join();
  move("ada", "ada", 7);
  EXPECT_EQ(number(ask(redis, {"GET", "ada"})), 100 - 45 + 75) << test::kFinding;
  EXPECT_EQ(number(ask(redis, {"GET", "bob"})), 100 + 45 - 75) << test::kFinding;
}

// -- A program with an event loop: the same lock as coroutines. One thread, any number of locks.
struct Silent final : Observer {
  void on_event(const LockEvent&) override {}
};

Task<void> nightly_job(EventLoop& loop, LockClient& locks, int& ran) {
  LockOptions options;
  options.wait = 10s;
  AcquireResult result = co_await locks.acquire("jobs/nightly", options, std::stop_token());
  if (!result.lease) co_return;  // result.outcome says why, result.text in words
  const std::shared_ptr<Lease> lease = result.lease;
  const Instant done = loop.now() + 5ms;
  const bool lost = co_await lease->lost_or(done);  // the work, left when the lock is lost
  if (!lost) ++ran;
  co_await lease->release();
}

TEST(LockExamples, CoroutinesShareOneThread) {
  LiveServer redis;
  EventLoop loop;
  Silent observer;
  LockClient locks(loop, {redis.by_port()}, observer);
  int ran = 0;
  for (int i = 0; i < 5; ++i) loop.spawn(nightly_job(loop, locks, ran), Lane::caller);
  loop.run();
  EXPECT_EQ(ran, 5);
}

// -- The same in a program that runs a loop of its own.
// [lockcore/README]
// `epoll` waits for whatever else the program serves, too.
void serve(int epoll, holdfast::EventLoop& loop, const std::function<bool()>& finished) {
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.fd = loop.descriptor();
  epoll_ctl(epoll, EPOLL_CTL_ADD, loop.descriptor(), &event);
  loop.run_due();  // what was spawned before
  while (!finished()) {
    epoll_wait(epoll, &event, 1, -1);
    if (event.data.fd == loop.descriptor()) loop.run_due();
  }
}
// [lockcore/README]

TEST(LockExamples, AnotherLoopRunsTheCoroutines) {
  LiveServer redis;
  EventLoop loop;
  Silent observer;
  LockClient locks(loop, {redis.by_port()}, observer);
  int ran = 0;
  for (int i = 0; i < 5; ++i) loop.spawn(nightly_job(loop, locks, ran), Lane::caller);
  const int epoll = epoll_create1(EPOLL_CLOEXEC);
  serve(epoll, loop, [&ran] { return ran == 5; });
  close(epoll);
}

// -- What the headers of the coroutines show.
Task<void> one_lock(Env& env, Observer& observer, LockOptions options, std::function<void()> work) {
  // [lockcore/include/holdfast/lock.h]
  LockClient client(env, {{"n1"}}, observer);
  AcquireResult result = co_await client.acquire("jobs/42", options, std::stop_token());
  if (!result.lease) co_return;  // result.text says why
  work();
  ReleaseOutcome outcome = co_await result.lease->release();
  // [lockcore/include/holdfast/lock.h]
  EXPECT_EQ(outcome, ReleaseOutcome::released);
}

Task<void> several_locks(LockClient& client, LockOptions options, std::function<void()> work) {
  // [lockcore/include/holdfast/acquire_all.h]
  std::vector<std::string> keys = {"stock/7", "stock/3"};  // not in the call: see lock.h
  AcquireAllResult result = co_await acquire_all(client, keys, options, std::stop_token());
  if (!result.leases) co_return;  // result.text says why
  work();
  ReleaseOutcome outcome = co_await result.leases->release();
  // [lockcore/include/holdfast/acquire_all.h]
  EXPECT_EQ(outcome, ReleaseOutcome::released);
}

TEST(LockExamples, ThoseOfTheHeadersRun) {
  LiveServer redis;
  EventLoop loop;
  loop.add_endpoint({"n1", "127.0.0.1", redis.by_port().port});
  Silent observer;
  LockClient client(loop, {{"n1"}}, observer);
  int ran = 0;
  const auto work = [&ran] { ++ran; };
  loop.spawn(one_lock(loop, observer, patient(), work), Lane::caller);
  loop.spawn(several_locks(client, patient(), work), Lane::caller);
  loop.run();
  EXPECT_EQ(ran, 2);
}

// `path` shows what stands here between two marks; a header does in its first comment.
void expect_shown(const std::string& path, const std::string& mark) {
  const std::string source = file("/tests/lockcore/io/lock_examples_test.cc");
  const std::size_t begin = source.find(mark) + mark.size();
  const std::string example = source.substr(begin, source.find(mark, begin) - begin);
  EXPECT_GT(example.size(), 200u);
  const std::string text = std::regex_replace(file(path), std::regex("\n//   "), "\n  ");
  EXPECT_NE(text.find(example), std::string::npos) << path << " does not show this:\n" << example;
}

TEST(LockExamples, TheReadmesAndHeadersShowThem) {
  expect_shown("/README.md", "// [README]\n");
  expect_shown("/lockcore/README.md", "// [lockcore/README]\n");
  expect_shown("/lockcore/include/holdfast/lock.h", "  // [lockcore/include/holdfast/lock.h]\n");
  expect_shown("/lockcore/include/holdfast/acquire_all.h",
               "  // [lockcore/include/holdfast/acquire_all.h]\n");
}

}  // namespace
}  // namespace holdfast
