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
    const FaultList faults = random_faults(draw_, cast_);
    const std::string_view abort_on_loss = draw_.true_or_false();
    RandomScenario one;
    const std::string lock = lock_text(one.patient);
    one.text = fmt::format(
        R"({{ "holdfast": 1, "name": "random-{}", "description": "whatever seed {} draws",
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
    one.servers = cast_.servers;
    one.harms = faults.harms();
    one.fenced = fencing_;
    return one;
  }

 private:
  void choose_lock() {
    choose_servers();
    cast_.ttl = draw_.pick<4>({1'000, 1'000, 2'000, 5'000});
    deadline_ = draw_.pick<4>({20, 50, 100, 250});
    cast_.watchdog = draw_.coin();
    fencing_ = !protocol_ && draw_.coin();
    several_ = !protocol_ && draw_.one_in(4);
    reentrant_ = !protocol_ && !several_ && draw_.one_in(4);
    cast_.clients = static_cast<std::uint64_t>(draw_.between(2, 4));
    // A renewal that no replica has confirmed may be forgotten by the next master.
    confirms_renewals_ = replicas_ == 0 || !cast_.watchdog || !draw_.one_in(6);
    if (!confirms_renewals_) cast_.servers = Servers::replicas;
  }

  void choose_servers() {
    cast_.protocol = protocol_.has_value();
    switch (protocol_ ? 0 : draw_.below(5)) {
      case 0:
        break;
      case 1:
        replicas_ = draw_.pick<4>({0, 1, 2, 2});
        cast_.servers = replicas_ == 2 ? Servers::confirmed : Servers::replicas;
        break;
      case 2:
        replicas_ = 2;
        cast_.servers = Servers::confirmed;
        break;
      default:
        cast_.nodes = draw_.pick<4>({3, 3, 3, 5});
        cast_.servers = Servers::majority;
    }
    if (cast_.has_replicas()) cast_.sentinels = draw_.one_in(3);
    cast_.durable = draw_.coin() || (cast_.nodes == 1 && draw_.coin());
    // One that syncs every second may come back without the last, be it that only the process died.
    persistence_ = cast_.durable ? "aof_always" : draw_.word({"none", "aof_everysec"});
  }

  std::string servers_text() const {
    if (cast_.has_replicas()) {
      return fmt::format(R"("n1": {{ {1}"persistence": "{0}" }},
"n1r": {{ "replica_of": "n1", "persistence": "{0}" }},
"n1s": {{ "replica_of": "n1", "persistence": "{0}" }})",
                         persistence_,
                         cast_.sentinels ? R"("sentinels": 3, "down_after": "500ms", )" : "");
    }
    std::string text;
    for (std::int64_t i = 1; i <= cast_.nodes; ++i) {
      text += fmt::format("{}\"n{}\": {{ \"persistence\": \"{}\" }}", i > 1 ? ", " : "", i,
                          persistence_);
    }
    return text;
  }

  std::string lock_text(bool& patient) {
    std::string nodes;
    for (std::int64_t i = 1; i <= cast_.nodes; ++i) {
      nodes += fmt::format("{}\"n{}\"", i > 1 ? ", " : "", i);
    }
    std::string text = protocol_ ? fmt::format(R"({{ "protocol": "{}")", *protocol_)
                                 : fmt::format(R"({{ "algorithm": "{}", "watchdog": {})",
                                               cast_.nodes == 1 ? "single" : "redlock",
                                               cast_.watchdog ? "true" : "false");
    text += fmt::format(R"(, "nodes": [{}], "ttl": "{}ms", "request_timeout": "{}ms")", nodes,
                        cast_.ttl, deadline_);
    const std::int64_t retry = draw_.pick<4>({20, 50, 200, 1'000});
    text += fmt::format(R"(, "retry": "{}ms")", retry);
    patient = cast_.nodes == 1 || retry >= 2 * deadline_;
    if (protocol_) return text + " }";
    if (draw_.coin()) text += R"(, "wake": "publish")";
    if (fencing_) text += R"(, "fencing": true)";
    if (reentrant_) text += R"(, "reentrant": true)";
    if (replicas_ > 0) text += fmt::format(R"(, "replicas": {})", replicas_);
    if (!confirms_renewals_) text += R"(, "confirm_renewals": false)";
    if (shorter_ttl_) text += fmt::format(R"(, "longest_ttl": "{}ms")", cast_.ttl);
    if (cast_.watchdog && draw_.one_in(4)) {
      text += fmt::format(R"(, "max_hold": "{}ms")", draw_.between(cast_.ttl / 2, 3 * cast_.ttl));
    } else if (draw_.one_in(6)) {
      text += fmt::format(R"(, "min_hold": "{}ms")", draw_.between(1, cast_.ttl / 2));
    }
    if (draw_.one_in(6)) {
      text += fmt::format(R"(, "unavailable_timeout": "{}ms")", draw_.between(1, cast_.ttl));
    }
    if (draw_.one_in(6)) {  // not shorter than the default: what that leaves is the TTL's
      const std::int64_t budget = draw_.between(2 * deadline_, 2 * cast_.ttl);
      text += fmt::format(R"(, "cleanup_budget": "{}ms")", budget);
    }
    if (cast_.nodes > 1 && draw_.one_in(3)) text += R"(, "repair": false)";
    // Said of servers that write at once only: of others it would be untrue.
    if (cast_.durable && cast_.nodes > 1) text += R"(, "durable_nodes": true)";
    return text + " }";
  }

  std::string acquire_text() {
    if (!several_ && !protocol_ && draw_.one_in(4)) {
      shorter_ttl_ = true;
      const std::int64_t ttl = draw_.between(cast_.ttl / 2, cast_.ttl);
      return fmt::format(R"("acquire": "k", "ttl": "{}ms")", ttl);
    }
    if (!several_) return R"("acquire": "k")";
    return draw_.coin() ? R"("acquire_all": ["k", "l"])" : R"("acquire_all": ["l", "k"])";
  }
  std::string release_text() const {
    return several_ ? R"("release_all": ["k", "l"])" : R"("release": "k")";
  }
  std::string extend_text() {
    if (several_ || protocol_ || !draw_.one_in(cast_.watchdog ? 6 : 2)) return "";
    const std::int64_t work = draw_.span(cast_.ttl);
    return fmt::format(R"({{ "extend": "k" }}, {{ "work": "{}ms" }}, )", work);
  }
  // The write, inside an inner section where there are such.
  std::string write_text() const {
    if (!reentrant_) return R"({ "write": "stock" })";
    return R"({ "acquire": "k", "on_failure": "skip" }, { "write": "stock" }, { "release": "k" })";
  }

  std::string clients_text() {
    std::string text;
    for (std::uint64_t i = 0; i < cast_.clients; ++i) {
      // Mostly about as long as a lease, and a waiter stays for longer: then they meet at its end.
      const std::int64_t ttl = cast_.ttl;
      const std::int64_t work = draw_.coin() ? draw_.span(ttl) : draw_.between(ttl / 2, 2 * ttl);
      const std::string acquire = acquire_text();
      const std::int64_t rest = draw_.length(2'000);
      const std::int64_t wait = draw_.coin() ? draw_.span(ttl) : draw_.between(ttl, 3 * ttl);
      const std::string extend = extend_text();
      const std::int64_t times = std::max<std::int64_t>(1, draw_.between(1, kSpan / (work + 500)));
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
  Cast cast_;
  std::string_view persistence_;
  std::int64_t deadline_ = 0, replicas_ = 0;
  bool fencing_ = false, several_ = false, reentrant_ = false;
  bool confirms_renewals_ = true, shorter_ttl_ = false;
};

}  // namespace

RandomScenario random_scenario(std::uint64_t seed, const std::optional<std::string>& protocol) {
  return Generator(seed, protocol).make(seed);
}

}  // namespace holdfast::random
