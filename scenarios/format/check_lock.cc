// Validates combinations of lock options.
#include <fmt/format.h>

#include <algorithm>

#include <holdfast/lock.h>

#include "scenarios/format/duration.h"
#include "scenarios/format/read.h"
#include "scenarios/format/scale.h"

namespace holdfast::scenario {
namespace {

using Algorithm = LockSpec::Algorithm;

constexpr Duration kShortestTtl = std::chrono::milliseconds(10);
constexpr Duration kLongestTtl = std::chrono::hours(365 * 24);

class LockCheck {
 public:
  LockCheck(const Value& lock, const Scenario& scenario, Errors& errors)
      : value_(lock), scenario_(scenario), lock_(scenario.lock), errors_(errors) {}

  void run() {
    check_ttl();
    check_nodes();
    if (lock_.driver) return;  // The driver validates the rest.
    if (lock_.algorithm == Algorithm::protocol) {
      check_protocol();
    } else {
      check_replicas();
      check_watchdog();
    }
    check_ranges();
    check_guarded();
  }

 private:
  bool has(std::string_view key) const { return value_.find(key) != nullptr; }
  const Origin& at(std::string_view key) const {
    const Value* value = value_.find(key);
    return value == nullptr ? value_.origin : value->origin;
  }

  void check_ttl() {
    const Duration ttl = lock_.options.ttl;
    if (ttl < kShortestTtl || ttl > kLongestTtl) {
      errors_.add(at("ttl"), fmt::format("\"ttl\" must be from 10ms to 365 days, not {}",
                                         duration_literal(ttl)));
    }
  }

  void check_nodes() {
    const std::size_t count = lock_.nodes.size();
    const bool quorum =
        lock_.algorithm == Algorithm::redlock || (lock_.protocol && lock_.protocol->quorum);
    if (count == 0) {
      // The default is all masters, so an earlier error in "servers" may be the real cause.
      if (has("nodes") || errors_.empty())
        errors_.add(at("nodes"), "the lock has no nodes; list at least one master in \"nodes\"");
    } else if (count == 1 && lock_.algorithm == Algorithm::redlock) {
      errors_.add(at("nodes"),
                  "algorithm \"redlock\" needs more than one node; list three or five independent "
                  "servers, or use algorithm \"single\"");
    } else if (count > 1 && !quorum && !lock_.driver) {
      const std::string what = lock_.algorithm == Algorithm::protocol
                                   ? "a protocol without \"quorum\""
                                   : "algorithm \"single\"";
      errors_.add(at("nodes"),
                  fmt::format("{} needs exactly one node, but \"nodes\" {} {}", what,
                              has("nodes") ? "has" : "defaults to all masters and has", count));
    }
  }

  void check_protocol() {
    for (const std::string_view key :
         {"drift_ppm", "drift_fixed", "min_validity", "replicas", "confirm_renewals", "fencing",
          "max_hold", "durable_nodes", "longest_ttl", "wake", "unavailable_timeout",
          "cleanup_budget"}) {
      if (!has(key)) continue;
      errors_.add(
          at(key),
          fmt::format("\"{}\" is not supported with \"protocol\"; remove one of them", key));
    }
    if (lock_.options.repair.value_or(false)) {
      errors_.add(at("repair"),
                  "\"repair\" is not supported with \"protocol\"; remove one of them");
    }
    check_whole_seconds();
  }

  // Rejects a fractional TTL that "$lease_s" could not represent.
  void check_whole_seconds() {
    if (!lock_.protocol || !counts_in_seconds(*lock_.protocol)) return;
    if (lock_.options.ttl % std::chrono::seconds(1) != Duration::zero()) {
      errors_.add(
          at("ttl"),
          fmt::format("protocol \"{}\" uses $lease_s, so \"ttl\" must be whole seconds, not {}",
                      lock_.protocol->name, duration_literal(lock_.options.ttl)));
    }
  }

  void check_replicas() {
    const int wanted = lock_.options.replicas;
    if (lock_.algorithm == Algorithm::redlock) {
      for (const std::string_view key : {"replicas", "confirm_renewals"}) {
        if (!has(key) || (key == "replicas" && wanted == 0)) continue;
        errors_.add(
            at(key),
            fmt::format(
                "\"{}\" is not supported by algorithm \"redlock\"; remove it or use \"single\"",
                key));
      }
      return;
    }
    if (has("confirm_renewals") && wanted == 0) {
      errors_.add(at("confirm_renewals"), "\"confirm_renewals\" requires \"replicas\"");
    }
    if (wanted == 0 || lock_.nodes.size() != 1) return;
    const auto available = std::count_if(
        scenario_.servers.begin(), scenario_.servers.end(),
        [this](const ServerSpec& server) { return server.replica_of == lock_.nodes.front(); });
    if (wanted > available) {
      errors_.add(
          at("replicas"),
          fmt::format("\"replicas\" is {}, but \"{}\" has only {}; lower it or add replicas",
                      wanted, lock_.nodes.front(), available));
    }
  }

  void check_watchdog() {
    if (lock_.options.watchdog) return;
    for (const std::string_view key : {"max_hold", "confirm_renewals"}) {
      if (!has(key)) continue;
      errors_.add(at(key), fmt::format("\"{}\" requires \"watchdog\": true", key));
    }
  }

  void check_ranges() {
    LockOptions options = lock_.options;
    if (lock_.protocol) options.request_timeout.reset();  // Other libraries may wait past the TTL.
    if (options.max_hold && *options.max_hold < options.min_hold) {
      errors_.add(at("min_hold"), fmt::format("\"min_hold\" ({}) must not exceed \"max_hold\" ({})",
                                              duration_literal(options.min_hold),
                                              duration_literal(*options.max_hold)));
    }
    // The lock library validates the rest, so that its rules are not duplicated here.
    if (errors_.empty() && !lock_.nodes.empty()) {
      const std::string reason = validate_options("key", options, lock_.nodes.size());
      // The message starts with the name of the offending option.
      if (!reason.empty()) errors_.add(at(reason.substr(0, reason.find(' '))), reason);
    }
    if (errors_.empty() && has("longest_ttl") &&
        options.durable_nodes.value_or(lock_.nodes.size() == 1)) {
      errors_.add(at("longest_ttl"), "\"longest_ttl\" requires \"durable_nodes\": false");
    }
  }

  void check_guarded() {
    if (lock_.options.fencing) return;
    for (const GuardedSpec& resource : scenario_.guarded) {
      if (!resource.fencing) continue;
      const char* const fix = lock_.protocol
                                  ? "protocols cannot, so remove \"fencing\" from the resource"
                                  : "set \"fencing\": true in \"lock\"";
      errors_.add(resource.origin,
                  fmt::format("\"{}\" checks fencing tokens, but the lock does not issue them; {}",
                              resource.name, fix));
    }
  }

  const Value& value_;
  const Scenario& scenario_;
  const LockSpec& lock_;
  Errors& errors_;
};

}  // namespace

void check_lock_options(const Value& lock, const Scenario& scenario, Errors& errors) {
  LockCheck(lock, scenario, errors).run();
}

}  // namespace holdfast::scenario
