// The interface between a C++ driver and its host, which defines main(). The driver defines
// connect(), and optionally describe(). See scenarios/drivers/cpp/README.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <variant>
#include <vector>

namespace holdfast::driver {

using Clock = std::chrono::steady_clock;

using Options = std::map<std::string, std::variant<bool, int, double, std::string>>;

// The settings of the lock file.
struct Config {
  std::chrono::milliseconds ttl{}, retry{};
  bool watchdog = false, sentinel = false, cluster = false;
  int permits = 1, node_count = 1;
  std::string given_options = "{}";  // As JSON.
  Options options = {};              // Those that were declared.

  // Accepts these options, and reads their values. Throws if one has another type than its default.
  void declare(const Options& defaults);
  // Returns the value of an option. Throws if none was declared with this name and type.
  template <class T>
  const T& option(const std::string& name) const {
    return std::get<T>(options.at(name));
  }
};

// What the lock promises and supports. scenarios/drivers/README.md defines the fields. Holdfast
// rejects a scenario that needs a feature which is not declared.
struct Description {
  std::string claim = "none";            // Or "deadline" or "until_lost".
  std::optional<std::string> wait = {};  // "limited", "unlimited" or "once".
  std::optional<std::string> key = {};   // The key on the server, such as "mutex:$key".
  int permits = 1;
  bool multiple_nodes = false, sentinel = false, cluster = false, watchdog = false;
  bool extend = false, cancel = false, reentrant = false, acquire_all = false, read_mode = false;
  std::vector<Options> fixes = {};  // Settings that Holdfast tries as fixes for a violation.
  std::map<std::string, std::string> versions = {};  // The libraries under test, for reports.
};

// A server. Behind Sentinel, only `master` and `sentinels` are set.
struct Node {
  std::string host;
  int port = 0;
  std::string master;
  std::vector<Node> sentinels;
  std::vector<Node> cluster;  // The other nodes of a Redis Cluster.
};

// An acquire of one lock for all `keys`, of which `key` is the first.
struct Request {
  std::string key;
  std::vector<std::string> keys;
  bool read = false;                        // Asks for a shared lock.
  int caller = 0;                           // Counted from 0 in each process.
  std::chrono::milliseconds ttl{}, wait{};  // A wait of zero asks for one attempt.
  std::stop_token stop;                     // A "cancel" fault stops it, also for a holder.

  // Report that the lock has noticed a loss, or has moved its deadline in the background. Any
  // thread may call copies of these at any time.
  std::function<void()> on_lost;
  std::function<void(Clock::time_point expires_at)> on_renewed;
};

// An acquired lock. The thread that acquired it calls its functions, and destroys it after
// `release`. Returning false or throwing fails only that call.
struct Lease {
  std::function<bool()> release;
  std::function<bool()> extend = {};  // Restarts the TTL. Required if the driver declares it.
  std::function<bool()> held = {};    // The lock's own opinion, for check_held steps.
  std::function<Clock::time_point()> expires_at = {};  // Required for the claim "deadline".
  std::string token = {};          // The owner's value on the server, if known. May be binary.
  std::int64_t fencing_token = 0;  // Positive, if the lock has one.
};

// Returns nothing if the lock stays taken, and throws on an error. Each caller of a process has its
// own thread, so calls are concurrent.
using Acquire = std::function<std::optional<Lease>(const Request&)>;

// Declares the lock's promises, features and options. An exception rejects the scenario.
Description describe(Config& config);

// Creates the Redis clients of a process. The first acquire calls it. If it throws, that acquire
// fails, and the next one calls it again. Both arguments live as long as the process.
Acquire connect(const Config& config, const std::vector<Node>& nodes);

}  // namespace holdfast::driver
