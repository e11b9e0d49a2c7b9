#include "scenarios/src/replay/code_changes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/erase.hpp>
#include <chrono>
#include <string_view>
#include <vector>

#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/model/driver_variables.h"
#include "scenarios/src/model/read/config_files.h"

namespace holdfast::replay {
namespace {

// How to change the settings of a library. {s} and {ms} stand for the new time. A library lacks
// each setting whose text is empty.
struct Library {
  std::string_view driver, name;
  std::string_view ttl = {}, retry = {}, watchdog = {};
  std::string_view renewed_ttl = ttl;  // Replaces `ttl` if the lock has a watchdog.
};

constexpr Library like(Library other, std::string_view driver, std::string_view name) {
  other.driver = driver;
  other.name = name;
  return other;
}

constexpr Library kOwnCode{
    "", "your code", "give the lock's key a TTL of {s} s", "try again every {s} s",
    "renew the key after each third of its TTL, with a script that compares the token"};
constexpr Library kRedisSemaphore{"redis-semaphore", "redis-semaphore", "set lockTimeout to {ms}",
                                  "set retryInterval to {ms}", "remove refreshInterval: 0"};
constexpr Library kNodeRedlock{"redlock5",
                               "redlock",
                               "pass a duration of {ms} to acquire()",
                               "set retryDelay to {ms}",
                               "do the job inside using(), and pass a duration of {ms} to using()",
                               "pass a duration of {ms} to using()"};

// There is one for each shipped driver of a Redis lock.
constexpr auto kLibraries = std::to_array<Library>({
    {"holdfast-lock", "LockOptions", "set ttl to {ms} ms", "set retry to {ms} ms",
     "set watchdog to true"},
    {"node-redisson", "node-redisson", "pass a leaseTime of {ms} to tryLock()", "",
     "pass true as the leaseTime of tryLock(), and set lockWatchdogTimeout to {ms}n",
     "set lockWatchdogTimeout to {ms}n"},
    {"phpredis-set-nx", "phpredis", "pass 'PX' => {ms} to set()", "try again every {s} s"},
    {"portalocker", "portalocker", "", "pass check_interval={s} to acquire()"},
    {"pottery", "Pottery", "pass auto_release_time={s} to Redlock()"},
    {"redis-py", "redis-py", "pass timeout={s} to lock()", "pass sleep={s} to lock()",
     "pass thread_local=False to lock(), and start a thread that calls the lock's reacquire() "
     "after each third of the timeout, goes on after a connection error, and is stopped before "
     "release()"},
    {"redis-py-asyncio", "redis-py", "pass timeout={s} to lock()", "pass sleep={s} to lock()"},
    kRedisSemaphore,
    like(kRedisSemaphore, "redis-semaphore-counting", "redis-semaphore"),
    like(kRedisSemaphore, "redis-semaphore-redlock", "redis-semaphore"),
    {"redisson", "Redisson", "lock with a leaseTime of {ms} ms", "",
     "lock without a leaseTime, and set lockWatchdogTimeout to {ms}",
     "set lockWatchdogTimeout to {ms}"},
    {"redlock4", "redlock", "pass a ttl of {ms} to lock()", "set retryDelay to {ms}"},
    kNodeRedlock,
    {"redsync", "Redsync", "pass WithExpiry({ms} * time.Millisecond) to NewMutex()",
     "pass WithRetryDelay({ms} * time.Millisecond) to NewMutex()"},
    like(kNodeRedlock, "sesamecare-redlock", "@sesamecare-oss/redlock"),
    {"spring-integration", "RedisLockRegistry", "pass an expireAfter of {ms}",
     "call setIdleBetweenTries(Duration.ofMillis({ms}))", "call setRenewalTaskScheduler()"},
    {"symfony-lock", "Symfony Lock", "pass a ttl of {s} to createLock()", "try again every {s} s"},
    {"tooz", "tooz", "set lock_timeout={s} in the coordinator's URL", "",
     "call the coordinator's start(start_heart=True)"},
});

Library library_of(const model::LockSpec& lock) {
  const model::DriverSpec* const driver = lock.driver();
  if (driver == nullptr || !is_shipped(*driver)) return kOwnCode;
  const auto* const found = std::ranges::find(kLibraries, driver->name, &Library::driver);
  return found == kLibraries.end() ? Library{driver->name, driver->name} : *found;
}

std::string with_time(std::string_view text, Duration time) {
  return fmt::format(fmt::runtime(text), fmt::arg("s", std::chrono::duration<double>(time).count()),
                     fmt::arg("ms", time / std::chrono::milliseconds(1)));
}

// Most options of a shipped driver have the name that they have in its library.
std::string option_change(const Library& library, std::string_view name, const std::string& value) {
  const bool is_shipped = !library.driver.empty();
  if (is_shipped && name == "retries") {
    return fmt::format("give the client retry=Retry(NoBackoff(), {})", value);
  }
  if (is_shipped && name == "sharedLock") return "give each caller a lock object of its own";
  return fmt::format("set {} to {}", name, value);
}

// Returns the clause for one setting of the lock, or "".
std::string lock_change(const Library& library, const FullLockOptions& options,
                        const std::string& pointer, const std::string& value) {
  constexpr std::string_view kOption = "/lock/options/";
  if (pointer.starts_with(kOption)) {
    return option_change(library, pointer.substr(kOption.size()), value);
  }
  if (pointer == "/lock/ttl") {
    return with_time(options.watchdog ? library.renewed_ttl : library.ttl, options.ttl);
  }
  if (pointer == "/lock/watchdog") return with_time(library.watchdog, options.ttl);
  if (pointer == "/lock/retry") return with_time(library.retry, options.retry);
  if (pointer == "/lock/replicas") {
    return fmt::format(
        "send WAIT {} after each command that takes or renews the lock, on the same connection, "
        "and treat fewer confirmations as a failure",
        value);
  }
  return pointer == "/abort_on_loss" ? "end the job when the lock reports its loss" : "";
}

// Returns the sentence for a setting that changes a directive in one of the user's files, or "".
std::string directive_change(const model::Scenario& scenario, const std::string& pointer,
                             const std::string& value) {
  static const RE2 of_config("/servers/([^/]*)/config/([^/]*)");
  std::string server, name;
  if (!RE2::FullMatch(pointer, of_config, &server, &name)) return "";
  const std::optional<model::Origin> at = origin_of_directive(scenario, server, name);
  if (!at) return "";
  return fmt::format("In {}:{}, change {} to {}.", at->file, at->line, name,
                     boost::erase_all_copy(value, "\""));
}

// Returns the sentences for a resource with this protection, or "".
std::string_view store_change(history::Protection protection) {
  switch (protection) {
    using enum history::Protection;
    case none:
      return "";
    case version:
      return "In your store, keep a version with the data, and read both under the lock. Write "
             "with UPDATE ... SET version = version + 1 WHERE version = :read, and start again if "
             "no row matches.";
    case store_token:
      return "In your store, keep a counter with the data, and raise it in the read under the "
             "lock. Write with WHERE token = :read, and start again if no row matches.";
    case idempotency_key:
      return "In your store, insert the job's id into a unique column, in one transaction with "
             "its effect. Skip the effect if the id is already there.";
  }
  HOLDFAST_UNREACHABLE();
}

}  // namespace

bool has_setting(const model::Scenario& scenario, LockSetting setting) {
  const model::LockSpec& lock = scenario.lock;
  if (const model::Protocol* const protocol = lock.protocol()) {
    if (setting == LockSetting::watchdog) return !protocol->renew.empty();
    return setting == LockSetting::retry || protocol->uses("$lease");
  }
  if (lock.is_built_in()) return true;

  const external::Description& driver = external::describe(scenario, *lock.driver());
  const Library library = library_of(lock);
  // For a user's lock, `watchdog` only describes the lock, unless its driver can turn one on.
  if (setting == LockSetting::watchdog) return driver.watchdog && !library.watchdog.empty();
  return !driver.has_own_settings &&
         !(setting == LockSetting::ttl ? library.ttl : library.retry).empty();
}

std::string code_changes(const model::LockSpec& users_lock, const model::Scenario& fixed,
                         const std::map<std::string, std::string>& settings) {
  // The options of the built-in lock have the names of their keys.
  const Library library = library_of(users_lock);
  std::vector<std::string> clauses, sentences;
  for (const auto& [pointer, value] : settings) {
    const std::string clause = lock_change(library, fixed.lock.options, pointer, value);
    if (clause.empty() || users_lock.is_built_in()) continue;
    std::erase_if(clauses, [&](const std::string& part) { return clause.ends_with(part); });
    clauses.push_back(clause);
  }
  if (!clauses.empty()) {
    sentences.push_back(fmt::format("In {}, {}.", library.name, fmt::join(clauses, "; ")));
  }

  for (const auto& [pointer, value] : settings) {
    const std::string text = directive_change(fixed, pointer, value);
    if (!text.empty() && std::ranges::count(sentences, text) == 0) sentences.push_back(text);
  }

  for (const model::GuardedSpec& resource : fixed.guarded) {
    const std::string text(store_change(resource.protection));
    const bool is_new = settings.contains("/guarded/" + resource.name + "/protection");
    if (is_new && !text.empty() && std::ranges::count(sentences, text) == 0) {
      sentences.push_back(text);
    }
  }
  return fmt::to_string(fmt::join(sentences, " "));
}

}  // namespace holdfast::replay
