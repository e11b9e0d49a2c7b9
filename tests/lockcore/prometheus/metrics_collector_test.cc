// Runs locks on a real server, scrapes the metrics over HTTP, and compares them with what happened.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <prometheus/exposer.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <thread>

#include <holdfast/lock.h>
#include <holdfast/metrics_collector.h>

#include "tests/lockcore/io/live_server.h"
#include "tests/support/documented_example.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using test::LiveServer;
using test::query;
using test::relaxed_options;

std::string http_get(int port, const std::string& path) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  std::string answer;
  if (connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0) {
    const std::string request =
        "GET " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    send(fd, request.data(), request.size(), MSG_NOSIGNAL);
    char piece[4096];
    for (ssize_t got; (got = recv(fd, piece, sizeof piece, 0)) > 0;) {
      answer.append(piece, static_cast<std::size_t>(got));
    }
  }
  close(fd);
  return answer;
}

// A parsed scrape. Samples are keyed by "name{labels}".
struct Scrape {
  std::map<std::string, double> samples;
  std::vector<std::string> comments;

  double operator[](const std::string& name) const {
    const auto found = samples.find(name);
    return found == samples.end() ? std::nan("") : found->second;
  }
};

Scrape read(const std::string& answer) {
  Scrape scrape;
  std::istringstream lines(answer.substr(std::min(answer.find("\r\n\r\n"), answer.size())));
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with('#')) {
      scrape.comments.push_back(line);
      continue;
    }
    const std::size_t space = line.rfind(' ');
    if (space == std::string::npos || line.find("holdfast_") != 0) continue;
    scrape.samples[line.substr(0, space)] = std::stod(line.substr(space + 1));
  }
  return scrape;
}

// A Client with metrics and a Prometheus endpoint, set up as an application would.
class InstrumentedClient {
 public:
  explicit InstrumentedClient(const std::string& address, Duration load_every = {})
      : metrics({address}),
        client({.nodes = {address}, .observer = &metrics, .load_every = load_every}) {
    exposer_.RegisterCollectable(collector_);
  }
  Scrape scrape() const { return read(http_get(exposer_.GetListeningPorts().at(0), "/metrics")); }

  Metrics metrics;
  Client client;

 private:
  std::shared_ptr<MetricsCollector> collector_ = std::make_shared<MetricsCollector>(metrics);
  prometheus::Exposer exposer_{"127.0.0.1:0"};
};

double cpu_seconds(const LiveServer& redis) {
  const std::string text = query(redis, {"INFO", "cpu"}).text;
  double all = 0;
  for (const std::string name : {"used_cpu_user:", "used_cpu_sys:"}) {
    all += std::stod(text.substr(text.find(name) + name.size()));
  }
  return all;
}

TEST(Prometheus, ExportsEveryOutcomeFromTheStart) {
  LiveServer redis;
  InstrumentedClient watched(redis.address());
  const Scrape none = watched.scrape();
  for (const char* outcome : {"acquired", "taken", "too_late", "no_replica_ack", "unreachable",
                              "refused", "cancelled", "invalid"}) {
    EXPECT_EQ(none[std::string("holdfast_acquires_total{outcome=\"") + outcome + "\"}"], 0);
  }
  for (const char* reason : {"expired", "stolen", "quorum_lost", "max_hold"}) {
    EXPECT_EQ(none[std::string("holdfast_losses_total{reason=\"") + reason + "\"}"], 0);
  }
  EXPECT_EQ(none["holdfast_acquire_wait_seconds_count{result=\"acquired\"}"], 0);
  const auto appears_once = [&](const std::string& line) {
    return std::count(none.comments.begin(), none.comments.end(), line) == 1;
  };
  EXPECT_TRUE(appears_once("# TYPE holdfast_hold_lease_ratio histogram"));
  EXPECT_TRUE(appears_once("# TYPE holdfast_node_cpu_seconds_total counter"));
  // Each family has exactly one HELP line and one TYPE line.
  EXPECT_EQ(none.comments.size() % 2, 0U);
  auto comments = none.comments;
  std::sort(comments.begin(), comments.end());
  EXPECT_EQ(std::adjacent_find(comments.begin(), comments.end()), comments.end());
}

TEST(Prometheus, CountersMatchTheWorkload) {
  LiveServer redis;
  InstrumentedClient watched(redis.address());
  Client rival({.nodes = {redis.address()}});
  const std::string node = "node=\"" + redis.address() + "\"";

  LockOptions options = relaxed_options();
  options.ttl = 2s;
  options.request_timeout = 1s;
  options.watchdog = false;
  Lock lock(watched.client, "k", options);
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(lock.try_lock());
    std::this_thread::sleep_for(i == 4 ? 1700ms : 1ms);  // The last hold is 0.85 of the TTL.
    ASSERT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  }
  Lock theirs(rival, "k", relaxed_options());
  theirs.lock();
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(lock.try_lock());
  EXPECT_FALSE(lock.try_lock_for(300ms));
  theirs.unlock();

  // Lose one lease by deleting its key.
  ASSERT_TRUE(lock.try_lock());
  query(redis, {"DEL", "k"});
  EXPECT_FALSE(lock.extend());
  lock.unlock();

  const Scrape seen = watched.scrape();
  EXPECT_EQ(seen["holdfast_acquires_total{outcome=\"acquired\"}"], 6);
  EXPECT_EQ(seen["holdfast_acquires_total{outcome=\"taken\"}"], 4);
  EXPECT_EQ(seen["holdfast_acquires_total{outcome=\"unreachable\"}"], 0);
  EXPECT_EQ(seen["holdfast_releases_total{outcome=\"released\"}"], 5);
  EXPECT_EQ(seen["holdfast_losses_total{reason=\"quorum_lost\"}"], 1);
  EXPECT_EQ(seen["holdfast_losses_total{reason=\"expired\"}"], 0);
  EXPECT_GT(seen["holdfast_acquire_attempts_total"], 10);

  EXPECT_EQ(seen["holdfast_acquire_wait_seconds_count{result=\"acquired\"}"], 6);
  EXPECT_EQ(seen["holdfast_acquire_wait_seconds_count{result=\"failed\"}"], 4);
  EXPECT_GE(seen["holdfast_acquire_wait_seconds_sum{result=\"failed\"}"], 0.3);
  EXPECT_LT(seen["holdfast_acquire_wait_seconds_sum{result=\"failed\"}"], 30);

  EXPECT_EQ(seen["holdfast_hold_seconds_count"], 6);
  EXPECT_GE(seen["holdfast_hold_seconds_sum"], 1.7);
  EXPECT_GE(seen["holdfast_hold_lease_ratio_sum"], 0.85);
  EXPECT_LE(seen["holdfast_hold_lease_ratio_bucket{le=\"0.8\"}"], 5);
  EXPECT_EQ(seen["holdfast_hold_lease_ratio_bucket{le=\"+Inf\"}"], 6);

  // Every attempt and the one renewal received a reply.
  const double yes = seen["holdfast_node_answers_total{" + node + ",answer=\"yes\"}"];
  const double no = seen["holdfast_node_answers_total{" + node + ",answer=\"no\"}"];
  EXPECT_EQ(yes, 6);
  EXPECT_EQ(yes + no, seen["holdfast_acquire_attempts_total"] + 1);
  EXPECT_EQ(seen["holdfast_node_round_trip_seconds_count{" + node + "}"], yes + no);
  EXPECT_EQ(seen["holdfast_node_answers_total{" + node + ",answer=\"unknown\"}"], 0);
  const double trips = seen["holdfast_node_round_trip_seconds_sum{" + node + "}"];
  EXPECT_GT(trips, 0);
  EXPECT_LE(trips, seen["holdfast_acquire_wait_seconds_sum{result=\"acquired\"}"] +
                       seen["holdfast_acquire_wait_seconds_sum{result=\"failed\"}"] + 1);
}

TEST(Prometheus, CountsRenewalsAndTimeouts) {
  LiveServer redis;
  InstrumentedClient watched(redis.address());
  const std::string node = "node=\"" + redis.address() + "\"";
  LockOptions options;
  options.ttl = 600ms;
  options.request_timeout = 50ms;
  Lock lock(watched.client, "k", options);
  lock.lock();
  const auto value = [&](const std::string& name) { return watched.scrape()[name]; };
  const auto wait_for = [&](const std::string& name) {
    for (int i = 0; i < 400 && value(name) < 1; ++i) std::this_thread::sleep_for(25ms);
    return value(name);
  };
  EXPECT_GE(wait_for("holdfast_renewals_total{outcome=\"renewed\"}"), 1);
  redis.freeze();
  EXPECT_GE(wait_for("holdfast_losses_total{reason=\"expired\"}"), 1);
  EXPECT_GE(value("holdfast_renewals_total{outcome=\"failed\"}"), 1);
  EXPECT_GE(value("holdfast_node_answers_total{" + node + ",answer=\"unknown\"}"), 1);
  lock.unlock();
  Lock other(watched.client, "other", options);
  EXPECT_FALSE(other.try_lock());
  EXPECT_EQ(value("holdfast_acquires_total{outcome=\"unreachable\"}"), 1);
  redis.thaw();
}

TEST(Prometheus, CpuTimeMatchesInfo) {
  LiveServer redis;
  const std::string reads = "holdfast_node_cpu_reads_total{node=\"" + redis.address() + "\"}";
  const std::string cpu = "holdfast_node_cpu_seconds_total{node=\"" + redis.address() + "\",mode=";
  const double before = cpu_seconds(redis);
  InstrumentedClient watched(redis.address(), 1s);
  const auto at_least = [&](double count) {
    Scrape seen = watched.scrape();
    for (int i = 0; i < 400 && seen[reads] < count; ++i) {
      std::this_thread::sleep_for(25ms);
      seen = watched.scrape();
    }
    return seen;
  };
  const Scrape first = at_least(1);
  query(redis, {"EVAL", "local n = 0; for i = 1, 3e7 do n = n + i end; return n", "0"});
  const Scrape second = at_least(first[reads] + 2);
  const double after = cpu_seconds(redis);
  const auto all = [&](const Scrape& scrape) {
    return scrape[cpu + "\"user\"}"] + scrape[cpu + "\"system\"}"];
  };
  EXPECT_GE(all(first), before - 1e-9);
  EXPECT_GT(all(second), all(first) + 0.05);  // The script used at least this much CPU time.
  EXPECT_LE(all(second), after + 1e-9);
}

TEST(Prometheus, LockingWorksWhenInfoIsDenied) {
  LiveServer redis;
  query(redis, {"ACL", "SETUSER", "default", "-info"});
  InstrumentedClient watched(redis.address(), 1s);
  Lock lock(watched.client, "k", relaxed_options());
  std::this_thread::sleep_for(50ms);
  EXPECT_TRUE(lock.try_lock());
  lock.unlock();
  const Scrape seen = watched.scrape();
  EXPECT_EQ(seen["holdfast_node_cpu_reads_total{node=\"" + redis.address() + "\"}"], 0);
  EXPECT_EQ(seen["holdfast_acquires_total{outcome=\"acquired\"}"], 1);
}

TEST(Prometheus, ExampleOfTheGuideCountsALock) {
  LiveServer redis;
  const std::vector<std::string> nodes = {redis.address()};
  const std::string address = "127.0.0.1:0";
  // [metrics]
  holdfast::Metrics metrics(nodes);  // One label per node.
  holdfast::Client client({.nodes = nodes, .observer = &metrics, .load_every = 15s});
  auto collector = std::make_shared<holdfast::MetricsCollector>(metrics);
  prometheus::Exposer exposer(address);  // Such as "127.0.0.1:9464". Link prometheus-cpp::pull.
  exposer.RegisterCollectable(collector);
  // [metrics]
  ASSERT_TRUE(Lock(client, "job").try_lock());
  const std::string page = http_get(exposer.GetListeningPorts().at(0), "/metrics");
  EXPECT_NE(page.find(R"(holdfast_acquires_total{outcome="acquired"} 1)"), page.npos) << page;
  test::expect_documented("lockcore/include/holdfast/metrics_collector.h",
                          "tests/lockcore/prometheus/metrics_collector_test.cc", "metrics");
}

}  // namespace
}  // namespace holdfast
