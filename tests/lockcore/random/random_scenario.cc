#include "tests/lockcore/random/random_scenario.h"

#include <fmt/format.h>

#include <stdexcept>
#include <string_view>

#include "scenarios/src/plan/draw.h"
#include "scenarios/src/plan/random_faults.h"

namespace holdfast::random {
namespace {

class Generator {
 public:
  Generator(std::uint64_t seed, const std::optional<std::string>& protocol)
      : draw_(seed, 0), protocol_(protocol) {}

  std::string make() {
    choose_servers();
    ttl_ = draw_.pick({1'000, 1'000, 2'000, 5'000});
    request_timeout_ = draw_.pick({20, 50, 100, 250});
    watchdog_ = draw_.coin();
    const std::string servers = servers_text();
    return fmt::format(R"({{ "servers": {{ {} }}, {}"lock": {} }})", servers,
                       cluster_ ? R"("cluster": { "node_timeout": "500ms" }, )" : "", lock_text());
  }

 private:
  void choose_servers() {
    switch (protocol_ ? 0 : draw_.below(5)) {
      case 0:
        cluster_ = !protocol_ && draw_.coin();
        replicated_ = cluster_ && draw_.coin();
        replicas_ = replicated_ && !draw_.one_in(3) ? 1 : 0;
        break;
      case 1:
      case 2:
        replicated_ = true;
        replicas_ = draw_.pick({0, 1, 2, 2, 2, 2});
        sentinels_ = draw_.one_in(3);
        break;
      default:
        nodes_ = draw_.pick({3, 3, 3, 5});
    }
    durable_ = draw_.coin() || (nodes_ == 1 && draw_.coin());
    persistence_ = durable_ ? "aof_always" : draw_.pick({"none", "aof_everysec"});
  }

  std::string servers_text() const {
    if (replicated_ && !cluster_) {
      return fmt::format(R"("n1": {{ {1}"persistence": "{0}" }},
"n1r": {{ "replica_of": "n1", "persistence": "{0}" }},
"n1s": {{ "replica_of": "n1", "persistence": "{0}" }})",
                         persistence_,
                         sentinels_ ? R"("sentinels": 3, "down_after": "500ms", )" : "");
    }
    std::string text;
    for (std::int64_t i = 1; i <= (cluster_ ? 3 : nodes_); ++i) {
      text += fmt::format("{}\"n{}\": {{ \"persistence\": \"{}\" }}", i > 1 ? ", " : "", i,
                          persistence_);
      if (!replicated_) continue;
      text += fmt::format(R"(, "n{0}r": {{ "replica_of": "n{0}", "persistence": "{1}" }})", i,
                          persistence_);
    }
    return text;
  }

  std::string lock_text() {
    std::string nodes;
    for (std::int64_t i = 1; i <= nodes_; ++i) {
      nodes += fmt::format("{}\"n{}\"", i > 1 ? ", " : "", i);
    }
    std::string text =
        protocol_ ? fmt::format(R"({{ "protocol": "{}")", *protocol_)
                  : fmt::format(R"({{ "algorithm": "{}", "watchdog": {})",
                                nodes_ == 1 ? "single" : "redlock", watchdog_ ? "true" : "false");
    text += fmt::format(R"(, "nodes": [{}], "ttl": "{}ms", "request_timeout": "{}ms")", nodes, ttl_,
                        request_timeout_);
    const std::int64_t retry = draw_.pick({20, 50, 200, 1'000});
    text += fmt::format(R"(, "retry": "{}ms")", retry);
    if (protocol_) return text + " }";
    if (!draw_.coin()) text += R"(, "wake": "poll")";
    if (draw_.coin())
      text += fmt::format(R"(, "fencing": true, "fencing_clock": {})", draw_.coin());
    if (draw_.one_in(5)) text += R"(, "reentrant": true)";
    if (replicas_ > 0) text += fmt::format(R"(, "replicas": {})", replicas_);
    if (replicas_ > 0 && watchdog_ && draw_.one_in(6)) text += R"(, "confirm_renewals": false)";
    if (draw_.coin() && nodes_ > 1 && !durable_)
      text += fmt::format(R"(, "longest_ttl": "{}ms")", ttl_);
    if (watchdog_ && draw_.one_in(4)) {
      text += fmt::format(R"(, "max_hold": "{}ms")", draw_.between(ttl_ / 2, 3 * ttl_));
    } else if (draw_.one_in(6)) {
      text += fmt::format(R"(, "min_hold": "{}ms")", draw_.between(1, ttl_ / 2));
    }
    if (draw_.one_in(6)) {
      text += fmt::format(R"(, "unavailable_timeout": "{}ms")", draw_.between(1, ttl_));
    }
    if (draw_.one_in(6)) {  // A budget below the default could leave keys to expire by TTL.
      const std::int64_t budget = draw_.between(2 * request_timeout_, 2 * ttl_);
      text += fmt::format(R"(, "cleanup_budget": "{}ms")", budget);
    }
    if (nodes_ > 1 && draw_.one_in(3)) text += R"(, "repair": false)";
    // durable_nodes is only correct with appendfsync always.
    if (durable_ && nodes_ > 1 && draw_.coin()) text += R"(, "durable_nodes": true)";
    if (nodes_ == 1 && draw_.coin()) {  // The library's defaults.
      for (const auto& one : kSafeguardOptions) text += fmt::format(R"(, "{}": true)", one.name);
    }
    return text + " }";
  }

  plan::Draw draw_;
  const std::optional<std::string>& protocol_;
  std::string_view persistence_;
  std::int64_t nodes_ = 1, replicas_ = 0;
  std::int64_t ttl_ = 0, request_timeout_ = 0;  // ms
  bool cluster_ = false, replicated_ = false, sentinels_ = false, durable_ = false,
       watchdog_ = false;
};

}  // namespace

std::string random_scenario(std::uint64_t seed, const std::optional<std::string>& protocol,
                            const plan::FaultFilter& filter) {
  const std::string setup = Generator(seed, protocol).make();
  const auto parsed = plan::parse_subject(setup, fmt::format("random-{}.json", seed));
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
    throw std::logic_error(errors->front().text() + "\n" + setup);
  }
  const auto& subject = std::get<plan::Subject>(parsed);
  const auto scenario = subject.scenario_of(random_trial(subject, filter, seed, 1));
  if (!scenario) throw std::logic_error("the trial is invalid\n" + setup);
  return subject.file_text(plan::trial_text(*scenario)).plain;
}

}  // namespace holdfast::random
