// Warnings: what a scenario may well be about, but what is hardly meant where it was not.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "scenarios/format/guarding.h"
#include "scenarios/format/read.h"

namespace holdfast::scenario {
namespace {

using Names = std::set<std::string>;

ParseError warning(const Origin& origin, std::string_view message) {
  return {origin, fmt::format("warning: {}", message)};
}

// A client that waits for itself: it takes what it has, and a watchdog keeps it.
class Again {
 public:
  explicit Again(const ClientSpec& client) : client_(client) { walk(client.steps); }
  const std::vector<ParseError>& found() const { return found_; }

 private:
  void walk(const std::vector<Step>& steps) {
    for (const Step& step : steps) {
      for (const std::string& key : taken_by(step)) take(key, step.origin);
      if (step.kind == Step::Kind::release) held_.erase(step.target);
      if (step.kind == Step::Kind::release_all) {
        for (const std::string& key : step.keys) held_.erase(key);
      }
      // What the first round leaves behind meets the second.
      for (int round = 0; round < std::min(step.times, 2); ++round) walk(step.steps);
    }
  }
  void take(const std::string& key, const Origin& origin) {
    if (held_.insert(key).second) return;
    if (!found_.empty()) return;
    found_.push_back(
        warning(origin, fmt::format("{} acquires \"{}\" while it holds it: it waits for itself; "
                                    "\"reentrant\": true in \"lock\" lets it in",
                                    client_.name, key)));
  }

  const ClientSpec& client_;
  Names held_;
  std::vector<ParseError> found_;
};

// What one client takes and what it accesses.
struct Uses {
  Names keys, resources;
  Origin first;  // where it first takes a key

  void add(const std::vector<Step>& steps) {
    for (const Step& step : steps) {
      for (const std::string& key : taken_by(step)) {
        if (keys.empty()) first = step.origin;
        keys.insert(key);
      }
      if (step.kind == Step::Kind::write || step.kind == Step::Kind::read) {
        resources.insert(step.target);
      }
      add(step.steps);
    }
  }
};

Names both(const Names& a, const Names& b) {
  Names common;
  std::set_intersection(a.begin(), a.end(), b.begin(), b.end(),
                        std::inserter(common, common.begin()));
  return common;
}

// The file is about what breaks the lock.
bool expects_harm(const Scenario& scenario) {
  const auto wanted = scenario.expect.find("mutual-exclusion");
  return wanted != scenario.expect.end() && wanted->second != Expectation::holds;
}

// Some resource's accesses are judged as if those two keys kept their owners apart.
bool guard_together(const Scenario& scenario, const std::string& one, const std::string& other) {
  return std::any_of(scenario.guarded.begin(), scenario.guarded.end(), [&](const auto& guarded) {
    const auto& keys = guarded.guarded_by;
    return std::count(keys.begin(), keys.end(), one) + std::count(keys.begin(), keys.end(), other) >
           1;
  });
}

// Some client takes a lock of each: they are there for its sake.
bool meet_a_third(const std::vector<Uses>& clients, const Uses& one, const Uses& other) {
  return std::any_of(clients.begin(), clients.end(), [&](const Uses& third) {
    return !both(third.keys, one.keys).empty() && !both(third.keys, other.keys).empty();
  });
}

// Two clients that no lock keeps apart, though they have perhaps a resource in common.
void warn_of_different_locks(const Scenario& scenario, std::vector<ParseError>& warnings) {
  if (scenario.guarded.empty() || expects_harm(scenario)) return;
  std::vector<Uses> clients(scenario.clients.size());
  for (std::size_t i = 0; i < clients.size(); ++i) clients[i].add(scenario.clients[i].steps);
  for (std::size_t i = 0; i < clients.size(); ++i) {
    const Uses& a = clients[i];
    for (std::size_t j = i + 1; j < clients.size(); ++j) {
      const Uses& b = clients[j];
      if (a.keys.empty() || b.keys.empty() || !both(a.keys, b.keys).empty()) continue;
      const Names shared = both(a.resources, b.resources);
      if (shared.empty() && meet_a_third(clients, a, b)) continue;
      const std::string& one = *a.keys.begin();
      const std::string& other = *b.keys.begin();
      std::string who = fmt::format("{} takes \"{}\" and {} takes \"{}\": no lock keeps them apart",
                                    scenario.clients[i].name, one, scenario.clients[j].name, other);
      const bool judged = guard_together(scenario, one, other);
      const std::string_view then = judged ? ", and they are judged as if one were to"
                                           : ", and nothing is judged between them";
      warnings.push_back(warning(b.first, shared.empty() ? who.append(then)
                                                         : fmt::format("{}, and both access \"{}\"",
                                                                       who, *shared.begin())));
      return;
    }
  }
}

// A client that changes a resource and never takes a lock, while others take one for it.
void warn_of_no_lock(const Scenario& scenario, std::vector<ParseError>& warnings) {
  if (expects_harm(scenario)) return;
  const auto writes = [](const auto& self, const std::vector<Step>& steps) -> const Step* {
    for (const Step& step : steps) {
      if (step.kind == Step::Kind::write) return &step;
      if (const Step* const inner = self(self, step.steps)) return inner;
    }
    return nullptr;
  };
  for (const ClientSpec& client : scenario.clients) {
    Uses uses;
    uses.add(client.steps);
    const Step* const write = writes(writes, client.steps);
    if (write == nullptr || !uses.keys.empty()) continue;
    warnings.push_back(warning(write->origin, fmt::format("{} writes \"{}\" and takes no lock: "
                                                          "nothing keeps it out of others' work",
                                                          client.name, write->target)));
  }
}

// Live runs of a redlock ask for "durable_nodes", which is untrue of a server that keeps nothing.
void warn_of_forgetful_nodes(const Scenario& scenario, std::vector<ParseError>& warnings) {
  const LockSpec& lock = scenario.lock;
  const bool trusted =
      lock.algorithm == LockSpec::Algorithm::redlock && lock.options.durable_nodes.value_or(false);
  if (!trusted || expects_harm(scenario)) return;
  for (const FaultSpec& fault : scenario.faults) {
    const auto server = std::find_if(scenario.servers.begin(), scenario.servers.end(),
                                     [&](const auto& one) { return one.name == fault.target; });
    const bool back_soon = fault.restart_after() && *fault.restart_after() < lock.options.ttl;
    if (!back_soon || server == scenario.servers.end()) continue;
    if (std::get<Crash>(fault.effect).persistence.value_or(server->persistence) !=
        Persistence::none)
      continue;
    warnings.push_back(
        warning(fault.origin,
                fmt::format("{} comes back without its keys, and \"durable_nodes\" lets it vote "
                            "at once: it gives away leases that it has forgotten; "
                            "\"persistence\": \"aof_always\" keeps them",
                            fault.target)));
    return;
  }
}

}  // namespace

std::vector<ParseError> warnings_of(const Scenario& scenario) {
  std::vector<ParseError> warnings;
  const LockSpec& lock = scenario.lock;
  // Without a watchdog the lease may be over by then: that is how a lease is waited for.
  if (lock.options.watchdog && !lock.options.max_hold && !lock.reentrant) {
    for (const ClientSpec& client : scenario.clients) {
      const Again again(client);
      warnings.insert(warnings.end(), again.found().begin(), again.found().end());
    }
  }
  warn_of_different_locks(scenario, warnings);
  warn_of_no_lock(scenario, warnings);
  warn_of_forgetful_nodes(scenario, warnings);
  return warnings;
}

}  // namespace holdfast::scenario
