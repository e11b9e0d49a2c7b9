// Compares Redlock on five servers with a single instance and with a minimal quorum
// client, and measures the effect of one paused server. On loopback the servers compete with the
// client for CPU, so the comparison is repeated with added network latency.
#include <hiredis/hiredis.h>
#include <poll.h>

#include <array>
#include <chrono>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include <holdfast/lock.h>

#include "lockcore/src/redis/scripts.h"
#include "scenarios/src/worlds/live/network/proxy.h"
#include "tests/bench/locks/measure.h"

namespace holdfast::bench {

namespace {

// The minimal client: sends each command to all servers and returns once a majority has replied.
class RawQuorum {
 public:
  explicit RawQuorum(const std::vector<std::unique_ptr<test::LiveServer>>& servers) {
    for (const auto& server : servers) {
      contexts_.emplace_back(redisConnectNonBlock("127.0.0.1", server->by_port().port), redisFree);
      sockets_.push_back({contexts_.back()->fd, POLLIN, 0});
      test::query(*server, {"SCRIPT", "LOAD", std::string(kReleaseScript.source)});
    }
    poll(nullptr, 0, 50);  // Wait for the connections.
    pending_.resize(contexts_.size());
  }
  void lock() { broadcast("SET raw5 %s NX PX 30000", kToken); }
  void unlock() {
    static const std::string release = "EVALSHA " + std::string(kReleaseScript.sha1) + " 1 raw5 %s";
    broadcast(release.c_str(), kToken);
  }

 private:
  static constexpr const char* kToken = "0123456789abcdef0123456789abcdef:1";

  void broadcast(const char* format, const char* argument) {
    for (std::size_t i = 0; i < contexts_.size(); ++i) {
      int done = 0;
      redisAppendCommand(contexts_[i].get(), format, argument);
      if (redisBufferWrite(contexts_[i].get(), &done) != REDIS_OK) throw std::runtime_error("lost");
      ++pending_[i];
    }
    std::size_t answers = 0;
    while (answers <= contexts_.size() / 2) {
      poll(sockets_.data(), sockets_.size(), -1);
      for (std::size_t i = 0; i < contexts_.size(); ++i) {
        if ((sockets_[i].revents & POLLIN) != 0) answers += read(i);
      }
    }
  }

  // Reads the available replies. Returns 1 if they include the reply to the latest command.
  std::size_t read(std::size_t node) {
    if (redisBufferRead(contexts_[node].get()) != REDIS_OK) throw std::runtime_error("lost");
    for (;;) {
      void* reply = nullptr;
      redisGetReplyFromReader(contexts_[node].get(), &reply);
      if (reply == nullptr) return 0;
      const int type = static_cast<redisReply*>(reply)->type;
      freeReplyObject(reply);
      if (type == REDIS_REPLY_ERROR) throw std::runtime_error("raw hiredis failed");
      if (--pending_[node] == 0) return 1;
    }
  }

  std::vector<std::unique_ptr<redisContext, void (*)(redisContext*)>> contexts_;
  std::vector<pollfd> sockets_;
  std::vector<int> pending_;
};

template <class L>
void take_pairs(L& lock, int count, std::vector<double>& samples) {
  for (int i = 0; i < count; ++i) {
    samples.push_back(microseconds([&lock] {
      lock.lock();
      lock.unlock();
    }));
  }
}

// Runs the lock long enough for the client to learn which nodes are responding.
void settle(Lock& lock) {
  std::vector<double> warm;
  const auto noticed = Clock::now() + std::chrono::milliseconds(600);
  while (Clock::now() < noticed) take_pairs(lock, 100, warm);
}

// Repeats the comparison with every reply delayed by 1 ms.
bool with_latency(const std::vector<std::unique_ptr<test::LiveServer>>& servers) {
  live::Proxy proxy;
  ClientOptions five;
  for (const auto& server : servers) {
    live::ProxyLink& link = proxy.open("link", server->by_port().port, live::Framing::commands);
    link.delay(live::Direction::to_client, std::chrono::milliseconds(1));
    five.nodes.push_back("127.0.0.1:" + std::to_string(link.port()));
  }
  Client single_client({.nodes = {five.nodes[0]}});
  five.deployment.durable_nodes = true;  // Otherwise newly started nodes would not vote.
  Client quorum_client(five);
  Lock single(single_client, "single");
  Lock quorum(quorum_client, "quorum");
  std::vector<double> warm, ones, fives;
  take_pairs(single, 100, warm);
  take_pairs(quorum, 100, warm);
  for (int round = 0; round < 20; ++round) {
    take_pairs(single, 25, ones);
    take_pairs(quorum, 25, fives);
  }
  const double one = percentiles(ones).p50;
  const double all = percentiles(fives).p50;
  return report("five nodes, p50 / one node, each 1 ms away", all / one, Goal::within, 2.0,
                text("%.0f us against %.0f us", all, one));
}

}  // namespace

bool redlock() {
  std::vector<std::unique_ptr<test::LiveServer>> servers;
  ClientOptions five;
  for (int i = 0; i < 5; ++i) {
    servers.push_back(std::make_unique<test::LiveServer>());
    five.nodes.push_back(servers.back()->address());
  }
  Client single_client({.nodes = {servers[0]->address()}});
  five.deployment.durable_nodes = true;  // Otherwise newly started nodes would not vote.
  Client quorum_client(five);
  Lock single(single_client, "single");
  Lock quorum(quorum_client, "quorum");
  RawQuorum raw(servers);
  std::vector<double> warm, ones, fives, raws, stopped;
  take_pairs(raw, 500, warm);
  take_pairs(single, 500, warm);
  take_pairs(quorum, 500, warm);
  for (int round = 0; round < 20; ++round) {
    take_pairs(single, 200, ones);
    take_pairs(quorum, 200, fives);
    take_pairs(raw, 200, raws);
  }
  std::vector<double> lives, firsts;
  for (int round = 0; round < 10; ++round) {
    settle(quorum);
    take_pairs(quorum, 400, lives);
    servers[4]->freeze();
    take_pairs(quorum, 40, firsts);  // The client has not noticed the pause yet.
    settle(quorum);
    take_pairs(quorum, 400, stopped);
    servers[4]->thaw();
  }
  const double one = percentiles(ones).p50;
  const double all = percentiles(fives).p50;
  const double least = percentiles(raws).p50;
  report("five raw sockets, p50 / one node by the library", least / one, Goal::none, 0,
         text("%.0f us against %.0f us", least, one));
  report("five nodes, lock + unlock, p50 / five raw sockets", all / least, Goal::none, 0,
         text("%.0f us against %.0f us", all, least));
  bool met = report("five nodes, lock + unlock, p50 / one node", all / one, Goal::within, 2.0,
                    text("%.0f us against %.0f us", all, one));
  met = with_latency(servers) && met;
  const double live = percentiles(lives).p50;
  const double first = percentiles(firsts).p50;
  const double four = percentiles(stopped).p50;
  met = report(
            "one of five stopped, the first pairs, p50 / all live", first / live, Goal::within, 1.5,
            text("%.0f us against %.0f us, p99 %.0f us", first, live, percentiles(firsts).p99)) &&
        met;
  met = report("one of five stopped, p50 / all five live", four / live, Goal::within, 1.0,
               text("%.0f us against %.0f us", four, live)) &&
        met;
  return met;
}

}  // namespace holdfast::bench
