// A Holdfast driver. Replace MyLock with your own lock, or include it.
// If that renews itself, set "watchdog": true in the lock file.
// scenarios/drivers/cpp/README.md describes this file.
//
// holdfast-flags: -lhiredis
#include <hiredis/hiredis.h>

#include <map>
#include <memory>
#include <random>
#include <stdexcept>
#include <string>
#include <thread>

#include <holdfast/driver.h>

class MyLock {
 public:
  MyLock(std::string host, int port, std::string key) : host_(host), port_(port), key_(key) {}

  bool try_lock(long ttl_ms) {
    std::random_device random;
    token_ = std::to_string(random()) + "-" + std::to_string(random());
    return command("SET %s %s NX PX %ld", key_.c_str(), token_.c_str(), ttl_ms) == "OK";
  }

  // This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
  bool unlock() {
    if (command("GET %s", key_.c_str()) != token_) return false;
    return command("DEL %s", key_.c_str()) == "1";
  }

 private:
  // Returns the reply as text, or throws. After a failure, the next command connects again.
  std::string command(const char* format, auto... values) {
    if (!redis_ || redis_->err) {
      const timeval timeout{.tv_sec = 0, .tv_usec = 250'000};
      redis_.reset(redisConnectWithTimeout(host_.c_str(), port_, timeout), redisFree);
      if (redis_->err) throw std::runtime_error(redis_->errstr);
      redisSetTimeout(redis_.get(), timeout);
    }

    const std::shared_ptr<redisReply> reply(
        static_cast<redisReply*>(redisCommand(redis_.get(), format, values...)), freeReplyObject);
    if (!reply) throw std::runtime_error(redis_->errstr);
    if (reply->type == REDIS_REPLY_ERROR) throw std::runtime_error(reply->str);
    if (reply->type == REDIS_REPLY_INTEGER) return std::to_string(reply->integer);
    return reply->str ? reply->str : "";
  }

  std::string host_;
  int port_;
  std::string key_, token_;
  std::shared_ptr<redisContext> redis_;
};

// Called once for each process. Returns its acquire function.
auto holdfast::driver::connect(const Config& config, const std::vector<Node>& nodes) -> Acquire {
  return [&config, node = nodes[0]](const Request& request) -> std::optional<Lease> {
    // One for each caller and key, so that state between acquires is tested.
    thread_local std::map<std::string, MyLock> locks;
    MyLock& lock = locks.try_emplace(request.key, node.host, node.port, request.key).first->second;

    const auto deadline = Clock::now() + request.wait;
    while (!lock.try_lock(request.ttl.count())) {
      if (Clock::now() >= deadline) return std::nullopt;
      std::this_thread::sleep_for(config.retry);
    }
    return Lease{.release = [&lock] { return lock.unlock(); }};
  };
}

// "limited" means that acquire retries until its wait has passed. Write "once" if it makes a
// fixed number of attempts, or "unlimited" if it blocks until it has the lock.
auto holdfast::driver::describe(Config& /*config*/) -> Description { return {.wait = "limited"}; }
