#include "tests/system/random/random_scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "tests/system/random/draw.h"
#include "tests/system/random/random_faults.h"

namespace holdfast::random {
namespace {

class Generator {
 public:
  Generator(std::uint64_t seed, const std::optional<std::string>& protocol)
      : draw_(seed), protocol_(protocol) {}

  RandomScenario make(std::uint64_t seed) {
    choose_lock();
    const std::string clients = clients_text();
    const FaultList faults = random_faults(draw_, topology_);
    const std::string_view abort_on_loss = draw_.true_or_false();
    RandomScenario one;
    const std::string lock = lock_text(one.avoids_livelock);
    one.text = fmt::format(
        R"({{ "holdfast": 1, "name": "random-{}", "description": "Generated from seed {}",
"servers": {{ {} }},
"guarded": {{ "stock": {{ "fencing": {} }} }},
"lock": {},
"abort_on_loss": {},
"clients": {{
{} }},
"faults": [
{} ],
"until": "90s" }}
)",
        seed, seed, servers_text(), fencing_ ? "true" : "false", lock, abort_on_loss, clients,
        faults.text());
    one.servers = topology_.servers;
    one.classes = faults.classes();
    one.fenced = fencing_;
    return one;
  }

 private:
  void choose_lock() {
    choose_servers();
    topology_.ttl = draw_.pick<4>({1'000, 1'000, 2'000, 5'000});
    request_timeout_ = draw_.pick<4>({20, 50, 100, 250});
    topology_.watchdog = draw_.coin();
    fencing_ = !protocol_ && draw_.coin();
    multi_key_ = !protocol_ && draw_.one_in(4);
    reentrant_ = !protocol_ && !multi_key_ && draw_.one_in(4);
    topology_.clients = static_cast<std::uint64_t>(draw_.between(2, 4));
    // A failover may lose a renewal that no replica has acknowledged.
    confirms_renewals_ = replicas_ == 0 || !topology_.watchdog || !draw_.one_in(6);
    if (!confirms_renewals_) topology_.servers = Deployment::replicas;
  }

  void choose_servers() {
    topology_.protocol = protocol_.has_value();
    switch (protocol_ ? 0 : draw_.below(5)) {
      case 0:
        break;
      case 1:
        replicas_ = draw_.pick<4>({0, 1, 2, 2});
        topology_.servers = replicas_ == 2 ? Deployment::confirmed : Deployment::replicas;
        break;
      case 2:
        replicas_ = 2;
        topology_.servers = Deployment::confirmed;
        break;
      default:
        topology_.nodes = draw_.pick<4>({3, 3, 3, 5});
        topology_.servers = Deployment::majority;
    }
    if (topology_.has_replicas()) topology_.sentinels = draw_.one_in(3);
    topology_.durable = draw_.coin() || (topology_.nodes == 1 && draw_.coin());
    // With appendfsync everysec, even a process crash can lose the last writes.
    persistence_ = topology_.durable ? "aof_always" : draw_.word({"none", "aof_everysec"});
  }

  std::string servers_text() const {
    if (topology_.has_replicas()) {
      return fmt::format(R"("n1": {{ {1}"persistence": "{0}" }},
"n1r": {{ "replica_of": "n1", "persistence": "{0}" }},
"n1s": {{ "replica_of": "n1", "persistence": "{0}" }})",
                         persistence_,
                         topology_.sentinels ? R"("sentinels": 3, "down_after": "500ms", )" : "");
    }
    std::string text;
    for (std::int64_t i = 1; i <= topology_.nodes; ++i) {
      text += fmt::format("{}\"n{}\": {{ \"persistence\": \"{}\" }}", i > 1 ? ", " : "", i,
                          persistence_);
    }
    return text;
  }

  std::string lock_text(bool& avoids_livelock) {
    std::string nodes;
    for (std::int64_t i = 1; i <= topology_.nodes; ++i) {
      nodes += fmt::format("{}\"n{}\"", i > 1 ? ", " : "", i);
    }
    std::string text = protocol_ ? fmt::format(R"({{ "protocol": "{}")", *protocol_)
                                 : fmt::format(R"({{ "algorithm": "{}", "watchdog": {})",
                                               topology_.nodes == 1 ? "single" : "redlock",
                                               topology_.watchdog ? "true" : "false");
    text += fmt::format(R"(, "nodes": [{}], "ttl": "{}ms", "request_timeout": "{}ms")", nodes,
                        topology_.ttl, request_timeout_);
    const std::int64_t retry = draw_.pick<4>({20, 50, 200, 1'000});
    text += fmt::format(R"(, "retry": "{}ms")", retry);
    avoids_livelock = topology_.nodes == 1 || retry >= 2 * request_timeout_;
    if (protocol_) return text + " }";
    if (draw_.coin()) text += R"(, "wake": "publish")";
    if (fencing_) text += R"(, "fencing": true)";
    if (reentrant_) text += R"(, "reentrant": true)";
    if (replicas_ > 0) text += fmt::format(R"(, "replicas": {})", replicas_);
    if (!confirms_renewals_) text += R"(, "confirm_renewals": false)";
    if (shorter_ttl_) text += fmt::format(R"(, "longest_ttl": "{}ms")", topology_.ttl);
    if (topology_.watchdog && draw_.one_in(4)) {
      text += fmt::format(R"(, "max_hold": "{}ms")",
                          draw_.between(topology_.ttl / 2, 3 * topology_.ttl));
    } else if (draw_.one_in(6)) {
      text += fmt::format(R"(, "min_hold": "{}ms")", draw_.between(1, topology_.ttl / 2));
    }
    if (draw_.one_in(6)) {
      text += fmt::format(R"(, "unavailable_timeout": "{}ms")", draw_.between(1, topology_.ttl));
    }
    if (draw_.one_in(6)) {  // A budget below the default could leave keys to expire by TTL.
      const std::int64_t budget = draw_.between(2 * request_timeout_, 2 * topology_.ttl);
      text += fmt::format(R"(, "cleanup_budget": "{}ms")", budget);
    }
    if (topology_.nodes > 1 && draw_.one_in(3)) text += R"(, "repair": false)";
    // durable_nodes is only correct with appendfsync always.
    if (topology_.durable && topology_.nodes > 1) text += R"(, "durable_nodes": true)";
    return text + " }";
  }

  std::string acquire_text() {
    if (!multi_key_ && !protocol_ && draw_.one_in(4)) {
      shorter_ttl_ = true;
      const std::int64_t ttl = draw_.between(topology_.ttl / 2, topology_.ttl);
      return fmt::format(R"("acquire": "k", "ttl": "{}ms")", ttl);
    }
    if (!multi_key_) return R"("acquire": "k")";
    return draw_.coin() ? R"("acquire_all": ["k", "l"])" : R"("acquire_all": ["l", "k"])";
  }
  std::string release_text() const {
    return multi_key_ ? R"("release_all": ["k", "l"])" : R"("release": "k")";
  }
  std::string extend_text() {
    if (multi_key_ || protocol_ || !draw_.one_in(topology_.watchdog ? 6 : 2)) return "";
    const std::int64_t work = draw_.span(topology_.ttl);
    return fmt::format(R"({{ "extend": "k" }}, {{ "work": "{}ms" }}, )", work);
  }
  // Returns the write step. With a reentrant lock, it is wrapped in a nested acquire and release.
  std::string write_text() const {
    if (!reentrant_) return R"({ "write": "stock" })";
    return R"({ "acquire": "k", "on_failure": "skip" }, { "write": "stock" }, { "release": "k" })";
  }

  std::string clients_text() {
    std::string text;
    for (std::uint64_t i = 0; i < topology_.clients; ++i) {
      // Work lasts about one TTL and waiters wait longer, so that clients contend when a lease
      // expires.
      const std::int64_t ttl = topology_.ttl;
      const std::int64_t work = draw_.coin() ? draw_.span(ttl) : draw_.between(ttl / 2, 2 * ttl);
      const std::string acquire = acquire_text();
      const std::int64_t rest = draw_.length(2'000);
      const std::int64_t wait = draw_.coin() ? draw_.span(ttl) : draw_.between(ttl, 3 * ttl);
      const std::string extend = extend_text();
      const std::int64_t times =
          std::max<std::int64_t>(1, draw_.between(1, kActivePeriodMs / (work + 500)));
      const std::int64_t sleep = draw_.length(3'000);
      text += fmt::format(
          R"({} "{}": [ {{ "sleep": "{}ms" }}, {{ "repeat": {}, "steps": [
    {{ {}, "wait": "{}ms", "on_failure": "skip" }}, {{ "read": "stock" }},
    {{ "work": "{}ms" }}, {}{}, {{ {} }},
    {{ "sleep": "{}ms" }} ] }} ])",
          i > 0 ? ",\n" : "", static_cast<char>('A' + i), sleep, times, acquire, wait, work, extend,
          write_text(), release_text(), rest);
    }
    return text;
  }

  Draw draw_;
  const std::optional<std::string>& protocol_;
  Topology topology_;
  std::string_view persistence_;
  std::int64_t request_timeout_ = 0, replicas_ = 0;
  bool fencing_ = false, multi_key_ = false, reentrant_ = false;
  bool confirms_renewals_ = true, shorter_ttl_ = false;
};

}  // namespace

RandomScenario random_scenario(std::uint64_t seed, const std::optional<std::string>& protocol) {
  return Generator(seed, protocol).make(seed);
}

}  // namespace holdfast::random
