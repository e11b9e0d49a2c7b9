#include "scenarios/src/replay/fixes.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bitset>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <ranges>
#include <set>
#include <utility>

#include "reports/check/record/record.h"
#include "reports/diagnose/diagnose.h"
#include "reports/explain/explain.h"
#include "reports/render/outcome.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/engine/runner.h"
#include "scenarios/src/model/scale.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/util/stop.h"
#include "scenarios/src/worlds/common/lock_claims.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::replay {
namespace {

using check::State;
using history::Kind;
using model::Scenario;
using model::ServerSpec;
using report::FixOutcome;

constexpr int kTtlFactor = 3;

bool acquire_mentions(const model::Protocol& protocol, std::string_view text) {
  return std::ranges::any_of(protocol.acquire, [text](const model::ProtocolStep& step) {
    return std::ranges::any_of(
        step.send, [text](const auto& word) { return word.find(text) != std::string::npos; });
  });
}

void scale_step_ttls(std::vector<model::Step>& steps, int numerator, int denominator) {
  for (model::Step& step : steps) {
    if (step.ttl) step.ttl = *step.ttl * numerator / denominator;
    scale_step_ttls(step.steps, numerator, denominator);
  }
}

// Each use_* function applies one fix to the scenario, and returns a description of the change, or
// "" if the fix does not apply.

std::string use_fencing(Scenario& scenario) {
  const auto fenced = [](const auto& resource) { return resource.fencing && resource.fence_reads; };
  if (!worlds::all_claim(scenario, &history::LockClaims::can_fence) ||
      std::ranges::all_of(scenario.guarded, fenced)) {
    return "";
  }
  scenario.lock.options.fencing = true;
  for (auto& resource : scenario.guarded) resource.fencing = resource.fence_reads = true;
  return "on reads and writes";
}

std::string use_watchdog(Scenario& scenario) {
  if (scenario.lock.protocol() && scenario.lock.protocol()->renew.empty()) return "";
  // For a user's lock, `watchdog` only describes the lock. It turns a watchdog on only if the
  // driver supports that.
  const model::DriverSpec* const driver = scenario.lock.driver();
  if (driver != nullptr && !external::describe(scenario, *driver).watchdog) return "";
  return std::exchange(scenario.lock.options.watchdog, true) ? "" : "watchdog: true";
}

std::string use_longer_ttl(Scenario& scenario) {
  auto* const protocol = scenario.lock.protocol();
  if (protocol && !acquire_mentions(*protocol, "$lease")) return "";
  LockOptions& options = scenario.lock.options;
  options.request_timeout =
      model::request_timeout(scenario.lock);  // The default depends on the TTL.
  options.ttl *= kTtlFactor;
  if (options.longest_ttl) *options.longest_ttl *= kTtlFactor;
  if (protocol) {
    protocol->lease = options.ttl;
    protocol->every *= kTtlFactor;
  }
  for (auto& client : scenario.clients) scale_step_ttls(client.steps, kTtlFactor, 1);
  return "ttl: " + model::duration_literal(options.ttl);
}

// Makes the lock WAIT for replicas. The built-in lock gets one step stricter: if its renewals do
// not WAIT yet, they now do. Otherwise it waits for one more replica, and at least for a majority
// of the servers.
std::string use_wait(Scenario& scenario) {
  model::LockSpec& lock = scenario.lock;
  const auto replicas =
      std::ranges::count(scenario.servers, lock.nodes.front(), &ServerSpec::replica_of);
  if (lock.nodes.size() > 1 || replicas == 0 || lock.driver()) return "";
  if (lock.protocol()) {
    if (scenario.cluster || acquire_mentions(*lock.protocol(), "WAIT")) return "";
    // A step expects one exact reply, so it must wait for all replicas.
    const std::string count = std::to_string(replicas);
    const auto timeout =
        std::chrono::ceil<std::chrono::milliseconds>(model::request_timeout(lock) / 2);
    for (auto* steps : {&lock.protocol()->acquire, &lock.protocol()->read_acquire}) {
      if (!steps->empty()) {
        steps->push_back({{"WAIT", count, std::to_string(timeout.count())}, count});
      }
    }
    return fmt::format("WAIT {} after acquire", count);
  }
  if (!std::exchange(lock.options.confirm_renewals, true)) return "confirm_renewals: true";
  if (lock.options.replicas >= replicas) return "";
  lock.options.replicas = std::max(lock.options.replicas + 1, static_cast<int>(replicas + 1) / 2);
  return fmt::format("replicas: {}", lock.options.replicas);
}

std::string use_stop_on_loss(Scenario& scenario) {
  if (!worlds::all_claim(scenario, &history::LockClaims::signals_loss) ||
      std::ranges::all_of(scenario.clients, &model::ClientSpec::abort_on_loss)) {
    return "";
  }
  for (auto& client : scenario.clients) client.abort_on_loss = true;
  return "abort_on_loss: true";
}

std::string use_renewal_after_error(Scenario& scenario) {
  model::Protocol* const protocol = scenario.lock.protocol();
  if (protocol == nullptr || protocol->renew.empty()) return "";
  return std::exchange(protocol->renew_after_error, true) ? "" : "renew_after_error: true";
}

// Half of the TTL is the longest min_hold that safely fits into a lease without a watchdog.
std::string use_min_hold(Scenario& scenario) {
  LockOptions& options = scenario.lock.options;
  if (uses_drivers(scenario) || options.min_hold >= options.ttl / 2) return "";
  options.min_hold = options.ttl / 2;
  return "min_hold: " + model::duration_literal(options.min_hold);
}

// Combines WAIT with abort_on_loss. WAIT makes the renewals on a deposed master fail, but that
// helps only if the holder then stops, or if the resource rejects the holder's writes.
std::string use_wait_and_stop(Scenario& scenario) {
  const std::string stop = use_stop_on_loss(scenario);
  const std::string wait = stop.empty() ? "" : use_wait(scenario);
  return wait.empty() ? "" : wait + ", " + stop;
}

std::string use_wait_and_fencing(Scenario& scenario) {
  const std::string wait = use_wait(scenario);
  return wait.empty() || use_fencing(scenario).empty() ? "" : wait + ", fencing: true";
}

// Makes every server sync each write to disk.
std::string use_aof_always(Scenario& scenario) {
  constexpr auto kAlways = model::Persistence::aof_always;
  bool changed = false;
  for (ServerSpec& server : scenario.servers) {
    changed |= std::exchange(server.persistence, kAlways) != kAlways;
  }

  // A crash or restart must not override that setting.
  for (model::FaultSpec& fault : scenario.faults) {
    if (fault.target == scenario.guarded_server.name) continue;
    if (auto* crash = std::get_if<model::Crash>(&fault.effect)) crash->persistence.reset();
    if (auto* restart = std::get_if<model::Restart>(&fault.effect)) restart->persistence.reset();
  }
  return changed ? "appendfsync always" : "";
}

std::string use_restart_delay(Scenario& scenario) {
  model::LockSpec& lock = scenario.lock;
  if (!lock.is_built_in() || scenario.cluster ||
      !lock.options.durable_nodes.value_or(lock.nodes.size() == 1)) {
    return "";
  }
  lock.options.durable_nodes = false;
  return "durable_nodes: false";
}

std::string use_drift_allowance(Scenario& scenario) {
  if (!scenario.lock.is_built_in()) return "";
  std::int64_t& ppm = scenario.lock.options.drift_ppm;
  ppm = std::max<std::int64_t>(2 * ppm, 100'000);
  return fmt::format("drift_ppm: {}", ppm);
}

// Spreads a lock on one master over three masters, which all get the faults of the first.
std::string use_redlock(Scenario& scenario) {
  model::LockSpec& lock = scenario.lock;
  // Majorities do not limit a semaphore: two permits on each of three nodes admit three holders.
  if (scenario.cluster || lock.nodes.size() > 1 || lock.permits > 1) return "";
  // The added masters have no replicas that could acknowledge a WAIT step.
  if (lock.protocol() && acquire_mentions(*lock.protocol(), "WAIT")) return "";
  // With several masters, the default would add a restart delay, which is a fix of its own.
  if (lock.is_built_in()) lock.options.durable_nodes = lock.options.durable_nodes.value_or(true);
  const ServerSpec first = *find_server(scenario, lock.nodes.front());
  for (int number = 2; lock.nodes.size() < 3; ++number) {
    const std::string name = fmt::format("n{}", number);
    if (find_server(scenario, name) != nullptr || is_client(scenario, name) ||
        is_sentinel(scenario, name)) {
      continue;
    }
    scenario.servers.emplace_back(first).name = name;
    lock.nodes.push_back(name);
  }

  // In a split, the added masters are on the other side from the first. They have no replicas, so
  // faults between servers do not apply to them.
  std::vector<model::FaultSpec> copies;
  for (model::FaultSpec& fault : scenario.faults) {
    if (!fault.involves(first.name)) continue;
    if (fault.is_split()) {
      auto& groups = std::get<model::Partition>(fault.effect).groups;
      auto& other =
          std::ranges::count(groups.front(), first.name) > 0 ? groups.back() : groups.front();
      other.insert(other.end(), lock.nodes.begin() + 1, lock.nodes.end());
      continue;
    }
    const std::string& peer = fault.target == first.name ? fault.peer : fault.target;
    if (fault.group || fault.is<model::Promote>() || !(peer.empty() || is_client(scenario, peer))) {
      continue;
    }
    for (const std::string& added : lock.nodes | std::views::drop(1)) {
      model::FaultSpec& copy = copies.emplace_back(fault);
      (copy.target == first.name ? copy.target : copy.peer) = added;
      if (auto* const restart = std::get_if<model::Restart>(&copy.effect)) {
        restart->replica_of.clear();
      }
    }
  }
  scenario.faults.insert(scenario.faults.end(), copies.begin(), copies.end());

  lock.options.replicas = 0;
  if (lock.protocol()) {
    lock.protocol()->quorum = true;
    lock.protocol()->cleanup_tries = std::max(lock.protocol()->cleanup_tries, 1);
  } else {
    lock.algorithm = model::LockSpec::Algorithm::redlock;
  }
  return "two more masters";
}

bool is_promotion(const history::Event& e) { return e.is(Kind::node_promoted); }
bool is_server_crash(const history::Event& e) { return e.is(Kind::node_crashed); }
bool is_clock_error(const history::Event& e) { return e.changes_clock(); }

struct Remedy {
  const char* name;
  const char* advice;
  const char* price;
  std::string (*apply)(Scenario&);
  report::FixScope scope = report::FixScope::option;
  bool (*acts_on)(const history::Event&) = nullptr;
  bool may_refuse = false;
};

constexpr const char* kPriceOfWait = "no lock is granted while too few replicas are reachable";

// The smallest change comes first.
constexpr auto kRemedies = std::to_array<Remedy>({
    {"renew after errors", "Keep renewing after an error", "", use_renewal_after_error},
    {"watchdog", "Renew the lease with a watchdog", "a holder that hangs keeps the lock",
     use_watchdog},
    {"WAIT", "WAIT until replicas have confirmed the key", kPriceOfWait, use_wait,
     report::FixScope::option, is_promotion, /*may_refuse=*/true},
    {"AOF always", "Make every server sync each write to disk", "every write waits for the disk",
     use_aof_always, report::FixScope::option, is_server_crash},
    {"restart delay", "Keep a restarted server out of service for one TTL",
     "it grants no lock during that time", use_restart_delay, report::FixScope::option,
     is_server_crash},
    {"drift allowance", "Allow for more clock drift in the lease", "each lease is shorter",
     use_drift_allowance, report::FixScope::option, is_clock_error},
    {"fencing", "Make the resource check fencing tokens",
     "the resource must store the highest token that it has seen", use_fencing},
    {"longer TTL", "Use a longer TTL", "a crashed holder blocks the lock for longer",
     use_longer_ttl, report::FixScope::ttl},
    {"Redlock", "Use Redlock on independent masters", "two more servers to run", use_redlock,
     report::FixScope::deployment},
});

// Helps only a holder that keeps running while it cannot renew. If a server loses the key instead,
// a rival can come before the holder notices.
constexpr Remedy kStopOnLoss{"stop on loss", "Stop working once the lease is lost",
                             "the work must be safe to interrupt", use_stop_on_loss};

constexpr Remedy kMinHold{"minimum hold",
                          "Keep the lock until every client has tried",
                          "a client that comes later than that still runs the task again",
                          use_min_hold,
                          report::FixScope::option,
                          nullptr,
                          /*may_refuse=*/true};

// Fixes that combine WAIT with a change to the application, beyond the lock's options.
constexpr auto kFailoverPairs = std::to_array<Remedy>({
    {"WAIT with a stop on loss",
     "WAIT until replicas have confirmed each acquire and renewal, and stop working once the lease "
     "is lost",
     kPriceOfWait, use_wait_and_stop, report::FixScope::option, nullptr, /*may_refuse=*/true},
    {"WAIT with fencing",
     "WAIT until replicas have confirmed the key, and make the resource check fencing tokens",
     kPriceOfWait, use_wait_and_fencing, report::FixScope::option, nullptr, /*may_refuse=*/true},
});

// Adds the remedy, unless the scenario has it already or cannot use it.
void add_fix(const Scenario& scenario, const Remedy& remedy, std::vector<Fix>& fixes) {
  Fix fix{remedy.name,   "",           scenario,         remedy.scope, remedy.acts_on,
          remedy.advice, remedy.price, remedy.may_refuse};
  fix.change = remedy.apply(fix.scenario);
  if (fix.change.empty()) return;
  const model::LockSpec& lock = fix.scenario.lock;
  if (lock.is_built_in() && !validate_options("key", lock.options, lock.nodes.size()).empty()) {
    return;
  }

  // `requires` describes the way to the violation, which a fix may rightly block.
  fix.scenario.required_facts.clear();
  fix.scenario.text.clear();
  fixes.push_back(std::move(fix));
}

// Returns the name of the fix that the design limit's own remedy recommends, or "".
std::string_view usual_fix(check::Excuse limit) {
  using enum check::Excuse;
  if (limit == long_work) return "watchdog";
  if (limit == failover) return "WAIT";
  if (limit == restart) return "AOF always";
  return limit == eviction || limit == abandoned_key ? "" : "fencing";
}

// Returns the remedy for harm after a host name has moved, which no option of the lock or the
// servers prevents, or "".
std::string advice_for_moved_name(const history::History& history, const check::Finding& finding) {
  bool has_moved = false;
  std::set<history::NodeId> masters;  // Of the name's group: the running ones.
  for (const history::Event& e : history.events) {
    if (e.is(Kind::master_changed) && e.keeps_connections()) masters.insert(e.address());
  }
  for (const history::Event& e : history.events) {
    if (e.at > finding.harmed_at()) break;
    if (e.is(Kind::master_changed) && e.keeps_connections()) has_moved = true;
    if (e.is(Kind::node_promoted)) masters.insert(e.node);
    if (e.is(Kind::node_crashed, Kind::node_demoted)) masters.erase(e.node);
  }

  if (has_moved && finding.is(check::Excuse::unreachable) && masters.size() == 1) {
    return "The host name had moved to a new master. Make sure that the client reconnects, and "
           "looks the name up again, when its server is down or answers READONLY.";
  }
  if (has_moved && finding.is(check::Excuse::failover) && masters.size() > 1) {
    return "The old master still took writes after the host name had moved. Stop or demote it "
           "before "
           "the name moves, and make the resource check fencing tokens.";
  }
  return "";
}

bool works(const report::TestedFix& fix) { return fix.outcome <= FixOutcome::protects_data; }

// Adds the options that the driver of the scenario's lock proposes.
void add_driver_fixes(const Scenario& scenario, std::vector<Fix>& fixes) {
  if (!scenario.lock.driver()) return;
  const auto options = nlohmann::json::parse(scenario.lock.driver()->options);
  for (const std::string& change : external::describe(scenario, *scenario.lock.driver()).fixes) {
    nlohmann::json changed = options;
    changed.update(nlohmann::json::parse(change));
    if (changed == options) continue;
    Fix fix{change, "driver options", scenario};
    fix.advice = "Set " + change;
    std::get<model::DriverSpec>(fix.scenario.lock.implementation).options = changed.dump();
    fix.scenario.required_facts.clear();
    fixes.push_back(std::move(fix));
  }
}

// Returns the numbers of the faults that fired by `end` and took effect.
std::set<std::int64_t> effective_faults(const history::History& history, history::Nanos end) {
  std::set<std::int64_t> fired, verified;
  for (const history::Event& e : history.events) {
    if (e.is(Kind::fault_fired) && e.at <= end) fired.insert(e.fault_number());
    if (e.is(Kind::fault_verified) && fired.contains(e.fault_number())) {
      verified.insert(e.fault_number());
    }
  }
  return verified;
}

using Checks = std::bitset<check::kChecks>;

Checks violated_in(const check::CheckResult& result) {
  Checks all;
  for (std::size_t i = 0; i < all.size(); ++i) all[i] = result.statuses[i].state == State::violated;
  return all;
}

std::vector<std::string> check_names(const Checks& checks) {
  std::vector<std::string> names;
  for (const check::Check one : check::kBySeverity) {
    if (checks[static_cast<std::size_t>(one)]) names.emplace_back(check::name(one));
  }
  return names;
}

// Returns true if the lock became unavailable: an acquire failed after the lock's last critical
// section had ended, or was still waiting at the end of the run, more than a TTL after the lock's
// last valid use. An acquire that merely loses to a holder does not count.
bool became_unavailable(const history::History& history) {
  const report::Record record(history);
  std::map<history::ResourceId, check::EventIndex> last_use;
  for (const report::Grant& grant : record.all_grants()) {
    if (!grant.acquired) continue;
    check::EventIndex end = grant.section_end;
    if (end == check::kNoEvent) {
      const auto last = static_cast<check::EventIndex>(history.events.size() - 1);
      end = grant.window_end == check::kNoEvent ? last : grant.returned.event;
    }
    last_use[grant.resource] = std::max(last_use[grant.resource], end);
  }
  const bool cut_off = history.events.back().run_end() != history::RunEnd::clients_done;
  return std::ranges::any_of(record.all_grants(), [&](const report::Grant& grant) {
    const check::EventIndex used = last_use[grant.resource];
    if (grant.returned.happened()) return !grant.acquired && grant.returned.event > used;
    return cut_off && record.end - record.event(used).at > grant.setup->ttl;
  });
}

// Returns true if the run has a violation that damaged guarded data.
bool has_damage(const check::CheckResult& result) {
  return std::ranges::any_of(check::kBySeverity, [&](check::Check one) {
    return check::is_damage(one) && result[one].state == State::violated;
  });
}

// Returns variants of the scenario in which all timed faults come earlier or later, each paired
// with a description such as "the faults come 1 s later". The faults keep their order. Faults that
// a failpoint triggers are not shifted.
std::vector<std::pair<std::string, Scenario>> shifted_faults(const Scenario& scenario) {
  std::vector<std::pair<std::string, Scenario>> variants;
  std::set<Duration> times;
  for (const model::FaultSpec& fault : scenario.faults) {
    if (fault.when.at && !fault.is_optional()) times.insert(*fault.when.at);
  }
  if (times.empty()) return variants;

  // The shifts move the faults back as far as the start of the run, and forward into each half of a
  // renewal interval.
  const Duration first = *times.begin(), ttl = scenario.lock.options.ttl;
  for (const Duration shift : {-first, -first / 2, ttl / 10, ttl / 4}) {
    if (shift == Duration::zero()) continue;
    const std::string clause =
        fmt::format("the faults come {} {}", report::span(abs(shift).count()),
                    shift < Duration::zero() ? "earlier" : "later");
    for (model::FaultSpec& fault : variants.emplace_back(clause, scenario).second.faults) {
      if (fault.when.at && !fault.is_optional()) *fault.when.at += shift;
    }
  }
  return variants;
}

// Decides whether fixes prevent one violation. One replay without the violation does not prove
// that, because any change also shifts the timing.
class FixTrial {
 public:
  // Runs the scenario without a fix, and records what the later runs are compared with.
  FixTrial(const Scenario& scenario, std::uint64_t seed, check::Check check)
      : scenario_(scenario), seed_(seed), check_(check) {
    simulated::SimRun run(scenario);
    before_ = run.run(seed);
    HOLDFAST_CHECK(before_[check].state == State::violated);
    const check::Finding& finding = report::worst_finding(before_, check);
    diagnosis_ = diagnose(report::Record(run.history()), finding);
    faults_ = effective_faults(run.history(), finding.overlap.begin);
    events_ = run.history().events;
    violated_ = violated_in(before_);
    finished_ = run.history().events.back().run_end() == history::RunEnd::clients_done;
    max_seeds_ =
        std::clamp<std::uint64_t>(kEventsPerFix / (run.history().kernel_events + 1), kMinViolations,
                                  uses_drivers(scenario) ? kMaxSeeds / 10 : kMaxSeeds);
  }

  // Tests the fix, and adds a warning if it breaks a check that held in all runs without it.
  report::TestedFix test(Fix fix) {
    // Refusing the lock is a fix only if a grant would have done the harm: one whose key the
    // servers then lose, or the second one of a task. The former must still succeed without the
    // faults.
    const bool has_lost_key =
        diagnosis_.is(check::Excuse::failover, check::Excuse::restart, check::Cause::wait_ignored);
    const bool holds_longer = fix.scenario.lock.options.min_hold > scenario_.lock.options.min_hold;
    fix.may_refuse =
        fix.may_refuse && (holds_longer || (has_lost_key && grants_without_faults(fix.scenario) >=
                                                                grants_without_faults(scenario_)));
    Checks violated;
    Verdict verdict = judge(fix, violated);

    // A fix that leaves some overlaps may still protect the data in all of them.
    if (verdict.first == FixOutcome::moves_window && adds_fencing(fix.scenario) &&
        has_damage(before_) && !check::is_damage(check_)) {
      verdict.first = FixOutcome::protects_data;
    }
    if (verdict.first <= FixOutcome::protects_data) verdict = challenge(fix, verdict);
    auto& [outcome, detail] = verdict;
    const bool is_useful = outcome < FixOutcome::inconclusive;
    if (is_useful && (violated & ~violated_).any()) run_seeds_without_fix();
    violated &= ~violated_;
    if (fix.may_refuse) violated.reset(static_cast<std::size_t>(check::Check::progress));
    const bool warns = is_useful && violated.any();
    if (warns) {
      detail += fmt::format("{}but it violates {}", detail.empty() ? "" : "; ",
                            report::listed(check_names(violated)));
    }
    return {fix.name, fix.change, outcome, detail, fix.scope, warns, fix.advice, fix.price};
  }

  bool follows(auto... reasons) const { return diagnosis_.is(reasons...); }

 private:
  // kMinViolations means five failing seeds besides the first. A useless change then hides all five
  // by chance in only 1 of 32 tests.
  static constexpr std::uint64_t kMinViolations = 6, kEnoughViolations = 12, kMaxSeeds = 500;
  static constexpr std::uint64_t kEventsPerFix = 2'000'000;  // Limits the seeds of long runs.
  using Verdict = std::pair<FixOutcome, std::string>;        // The outcome and its detail.

  std::uint64_t grants_without_faults(Scenario scenario) const {
    scenario.faults.clear();
    return simulated::SimRun(scenario).run(seed_).grants;
  }

  // Runs further seeds without a fix, to learn how often the violation occurs. Any change shifts
  // the timing and can hide a race by chance, so a fix must pass all these seeds. Only the first
  // call does any work.
  void run_seeds_without_fix() {
    if (seeds_ >= max_seeds_ || violations_ >= kEnoughViolations) return;
    const auto is_enough = [&](const history::History& history, const check::CheckResult& result) {
      ++seeds_;
      if (recurs(history, result, violated_)) ++violations_;
      return violations_ == kEnoughViolations;
    };
    engine::find_seed(scenario_, {seed_ + seeds_, max_seeds_ - seeds_}, is_enough);
  }

  // Replays the violation in the changed scenario, and rules out the ways in which a useless change
  // can hide it. Adds what the replays violate to `violated`.
  Verdict judge(Fix& fix, Checks& violated) {
    // A fix that delays the clients must not push the violation past the end of the run.
    Scenario& fixed = fix.scenario;
    fixed.until += 2 * fixed.lock.options.ttl + (finished_ ? fixed.until : Duration());
    simulated::SimRun run(fixed);
    const check::CheckResult after = run.run(seed_);
    violated = violated_in(after);
    const std::string gap = coverage_gap(run.history());
    if (after[check_].state == State::violated) {
      const std::string saved = gap.empty() ? protected_data(after) : "";
      return {saved.empty() ? FixOutcome::still_violated : FixOutcome::protects_data, saved};
    }

    // The violation is gone. The clients must still get the lock, under the same faults.
    const std::string fewer =
        after.grants < before_.grants
            ? fmt::format("acquisitions drop from {} to {}", before_.grants, after.grants)
            : "";
    const bool refuses = !fewer.empty() && became_unavailable(run.history());
    if (refuses && !fix.may_refuse) return {FixOutcome::blocks_lock, fewer};
    if (!gap.empty() && !refuses) return {FixOutcome::inconclusive, gap};

    // With a library's lock, the fix may remove the delay that made the clients contend, so that
    // the check is no longer checked. Then accept that key-lost now holds, which needs no
    // contention.
    constexpr auto kBacked = check::Check::key_lost;
    const bool now_backed =
        !run.history().setup.all_claim(&history::LockClaims::records_requests) && fewer.empty() &&
        before_[kBacked].state == State::violated && after[kBacked].state == State::held;
    const bool refuses_one = fix.may_refuse && !fewer.empty();
    if (after[check_].state == State::not_checked && !now_backed && !refuses_one) {
      return {FixOutcome::inconclusive, "the property is not checked: " + after[check_].why};
    }

    // The violation must not return with other timing. For a longer TTL with a driver, try the
    // slowed scenario first: driver runs are slow, and one such run usually shows that a longer
    // fault defeats the fix.
    Verdict when_slower{
        FixOutcome::moves_window,
        fmt::format("it returns if faults and work take {} times as long", kTtlFactor)};
    const bool tries_slower_first =
        fix.scope == report::FixScope::ttl && uses_drivers(fixed) && diagnosis_.is_end_of_ttl();
    if (tries_slower_first && recurs_when_slower(fixed)) return when_slower;

    run_seeds_without_fix();
    if (const auto verdict = compare_seeds(fix, violated)) return *verdict;
    if (recurs_when_slower(fixed)) return when_slower;
    const bool changes_foreign_key =
        before_[check::Check::non_owner_write].state == State::violated;
    if (fix.scope == report::FixScope::ttl && changes_foreign_key) {
      return {FixOutcome::moves_window,
              "the cause remains, and the harm returns whenever a key is lost"};
    }

    // Mention a drop in acquisitions, but do not count those that overlapped with another holder.
    const std::size_t overlaps = std::max(before_[check::Check::mutual_exclusion].findings.size(),
                                          before_[check::Check::lease_exclusion].findings.size());
    return {FixOutcome::prevents,
            !refuses_one && after.grants + overlaps < before_.grants ? fewer : ""};
  }

  bool adds_fencing(const Scenario& fixed) const {
    return fixed.lock.options.fencing && !scenario_.lock.options.fencing;
  }

  // Tries to defeat a fix that has passed so far, with other seeds and shifted faults. Returns
  // `passed` if the fix survives.
  Verdict challenge(const Fix& fix, Verdict passed) const {
    const Scenario& fixed = fix.scenario;
    // A fault that loses the lock's key can also lose the counter of the fencing tokens. Replays
    // may not show that, because they start with a fresh counter.
    using enum check::Excuse;
    const bool loses_counter = diagnosis_.is(restart, eviction) ||
                               (diagnosis_.is(failover) && fixed.lock.options.replicas == 0);
    if (loses_counter && adds_fencing(fixed)) {
      return {FixOutcome::inconclusive,
              "the same fault loses the counter, so the tokens depend on the servers' clocks"};
    }

    auto variants = shifted_faults(fixed);
    variants.emplace(variants.begin(), "", fixed);

    for (const auto& [condition, variant] : variants) {
      // With 60 seeds, a violation that occurs in 5 % of the runs is found with 95 % confidence.
      // The shifted variants share another 60. Drivers are slow, so they get a fifth of that.
      const std::uint64_t all = std::min<std::uint64_t>(uses_drivers(fixed) ? 12 : 60, max_seeds_);
      const bool is_original = &variant == &variants.front().second;
      const std::uint64_t seeds = is_original ? all : all / (variants.size() - 1);
      std::optional<Verdict> defeat;
      const auto defeats = [&, &shift = condition](const history::History& history,
                                                   const check::CheckResult& result) {
        const std::uint64_t seed = history.setup.seed;
        if (harm_returns(history, result, passed.first)) {
          defeat = {FixOutcome::moves_window, is_original
                                                  ? fmt::format("it returns with seed {}", seed)
                                                  : "it returns if " + shift};
          if (is_original && seed == seed_) defeat = {FixOutcome::still_violated, ""};
        } else if (is_original && !fix.may_refuse && result.grants == 0 && before_.grants > 0) {
          defeat = {FixOutcome::blocks_lock, "with another seed, nobody gets the lock"};
        }

        const bool overlaps = result[check::Check::mutual_exclusion].state == State::violated;
        if (is_original && overlaps && check::is_damage(check_) && passed.second.empty()) {
          passed.second = "two holders remain";
        }
        return defeat.has_value();
      };
      engine::find_seed(variant, {seed_, seeds}, defeats);
      if (defeat) return *defeat;
    }
    return passed;
  }

  // Returns true if the run shows the harm that a fix with the outcome `claimed` should have
  // removed.
  bool harm_returns(const history::History& history, const check::CheckResult& result,
                    FixOutcome claimed) const {
    if (claimed == FixOutcome::protects_data) return has_damage(result);
    const bool led_to_damage = check_ == check::Check::mutual_exclusion || check::is_damage(check_);
    return has_same_cause(history, result) ||
           (led_to_damage && has_damage(before_) && has_damage(result));
  }

  // Runs the other seeds with the fix. Returns nullopt if the violation is gone in all of them, and
  // otherwise the verdict.
  std::optional<Verdict> compare_seeds(const Fix& fix, Checks& violated) const {
    const bool can_act = fix.acts_on == nullptr || std::ranges::any_of(events_, fix.acts_on);
    const std::uint64_t without = violations_ - 1;  // The first seed was chosen because it fails.
    std::uint64_t with = 0;
    const auto is_too_often = [&](const history::History& history,
                                  const check::CheckResult& result) {
      if (!recurs(history, result, violated)) return false;
      ++with;
      // The violation is significantly rarer if the counts differ by at least two standard
      // deviations, that is, by twice the square root of their sum.
      const bool is_rarer =
          with < without && (without - with) * (without - with) >= 4 * (without + with);
      return !can_act || !is_rarer;
    };
    if (engine::find_seed(fix.scenario, {seed_ + 1, seeds_ - 1}, is_too_often)) {
      return Verdict{FixOutcome::still_violated, ""};
    }

    if (violations_ < kMinViolations) {
      return Verdict{FixOutcome::inconclusive,
                     fmt::format("only {} of {} seeds fail even without it", violations_, seeds_)};
    }
    if (!can_act) return Verdict{FixOutcome::inconclusive, "it only shifts the timing"};
    if (with == 0) return std::nullopt;
    return Verdict{FixOutcome::moves_window,
                   fmt::format("of {2} other seeds, {0} still fail, and {1} did before", with,
                               without, seeds_ - 1)};
  }

  // Returns true if the run violates the check for a cause like the original one. Adds all
  // that it violates to `violated`.
  bool recurs(const history::History& history, const check::CheckResult& result,
              Checks& violated) const {
    violated |= violated_in(result);
    return has_same_cause(history, result);
  }

  bool has_same_cause(const history::History& history, const check::CheckResult& result) const {
    return std::ranges::any_of(result[check_].findings, [&](const check::Finding& one) {
      const auto found = diagnose(report::Record(history), one);
      // A fix must not get the credit if the TTL merely runs out for another reason.
      return diagnosis_.persists_as(found) || (diagnosis_.is_end_of_ttl() && found.is_end_of_ttl());
    });
  }

  // Returns true if the violation returns when everything but the lease and its renewal is slower.
  bool recurs_when_slower(const Scenario& fixed) const {
    // With the same TTL, slower work just outlives the lease. That says nothing about a fix for
    // another cause, such as a lost key.
    const bool has_same_ttl = fixed.lock.options.ttl == scenario_.lock.options.ttl;
    if (has_same_ttl && !diagnosis_.is_end_of_ttl()) return false;

    Scenario slower = scaled(fixed, kTtlFactor);
    slower.lock.options.ttl = fixed.lock.options.ttl;
    slower.lock.options.longest_ttl = fixed.lock.options.longest_ttl;
    slower.lock.implementation = fixed.lock.implementation;
    for (auto& client : slower.clients) scale_step_ttls(client.steps, 1, kTtlFactor);

    return engine::find_seed(slower, {seed_, seeds_},
                             std::bind_front(&FixTrial::has_same_cause, this))
        .has_value();
  }

  // Returns what the original run exercised and this one did not, or "".
  std::string coverage_gap(const history::History& history) const {
    const history::Event& last = history.events.back();
    if (last.run_end() == history::RunEnd::out_of_budget ||
        (finished_ && last.run_end() != history::RunEnd::clients_done)) {
      return "the run ends before the clients finish";
    }
    const std::set<std::int64_t> faults = effective_faults(history, last.at);
    for (const std::int64_t fault : faults_) {
      if (!faults.contains(fault)) return fmt::format("F{} no longer takes effect", fault);
    }
    return "";
  }

  // Names the damage to guarded resources if all of it is gone, as with fencing, or returns "".
  std::string protected_data(const check::CheckResult& after) const {
    std::vector<std::string> names;
    for (const check::CheckInfo& one : check::all_checks()) {
      if (!one.needs(check::kAccessLog) && !one.needs(check::kDeclaration)) continue;
      if (before_[one.id].state != State::violated) continue;
      if (after[one.id].state != State::held) return "";
      names.emplace_back(one.harm);
    }
    if (names.empty()) return "";
    return fmt::format("this run still has {}, but no longer {}", check::info(check_).harm,
                       report::listed(names));
  }

  const Scenario& scenario_;
  std::uint64_t seed_, max_seeds_ = 0;
  check::Check check_;
  check::CheckResult before_;
  check::Finding diagnosis_;
  std::vector<history::Event> events_;
  Checks violated_;  // The checks that any seed violated without a fix.
  std::set<std::int64_t> faults_;
  bool finished_ = false;
  // Seeds run without a fix, from seed_ on, and how many of them had the violation.
  std::uint64_t seeds_ = 1, violations_ = 1;
};

}  // namespace

std::vector<Fix> applicable_fixes(const Scenario& scenario) {
  std::vector<Fix> fixes;
  if (scenario.application) return fixes;
  add_driver_fixes(scenario, fixes);
  for (const Remedy& remedy : kRemedies) add_fix(scenario, remedy, fixes);
  std::erase_if(fixes, [](const Fix& fix) { return !external::drivers_accept(fix.scenario); });
  return fixes;
}

std::vector<report::TestedFix> test_fixes(const Scenario& scenario, std::uint64_t seed,
                                          check::Check check,
                                          const std::function<bool()>& should_stop) {
  if (scenario.application) return {};
  FixTrial trial(scenario, seed, check);
  std::vector<report::TestedFix> results;
  std::vector<Fix> fixes = applicable_fixes(scenario);
  using enum check::Excuse;
  if (trial.follows(outage, long_work, watchdog_gives_up, check::Cause::not_renewed)) {
    add_fix(scenario, kStopOnLoss, fixes);
  }
  if (trial.follows(check::Cause::early_unlock)) add_fix(scenario, kMinHold, fixes);
  while (results.size() < fixes.size()) {
    const auto test = [&] { results.push_back(trial.test(std::move(fixes[results.size()]))); };
    if (!util::run_unless(should_stop, test)) break;

    const report::TestedFix& last = results.back();
    const bool is_not_enough =
        last.outcome == FixOutcome::still_violated || last.outcome == FixOutcome::moves_window;
    if (trial.follows(check::Excuse::failover) && last.name == usual_fix(check::Excuse::failover) &&
        is_not_enough) {
      for (const Remedy& pair : kFailoverPairs) add_fix(scenario, pair, fixes);
    }
  }
  return results;
}

void advise(const Scenario& scenario, const std::vector<report::TestedFix>& fixes,
            report::ViolationRun& run) {
  const check::Finding& finding = run.explanation.finding;
  const bool has_setting = finding.is(check::Cause::early_unlock, check::Cause::not_renewed) &&
                           !finding.is_bug() && std::ranges::any_of(fixes, works);
  if (run.labels.empty() || !(finding.is_limit() || has_setting)) return;
  std::string& remedy = run.labels.front().remedy;
  if (finding.is(check::Excuse::server_clock) &&
      std::ranges::count(run.history.events, Kind::clock_stepped, &history::Event::kind) == 0) {
    remedy = "Monitor the rate of the servers' clocks, and make the resource check fencing tokens.";
  }
  if (std::string advice = advice_for_moved_name(run.history, finding); !advice.empty()) {
    remedy = std::move(advice);
    return;
  }
  // The usual fixes keep holders apart or protect data. None of them helps a waiter.
  const bool is_wait =
      finding.check == check::Check::progress || finding.check == check::Check::bounded_calls;
  const std::string_view usual_name = is_wait ? "" : usual_fix(finding.excuse);
  const auto usual = std::ranges::find(fixes, usual_name, &report::TestedFix::name);
  const bool is_tested = usual != fixes.end();
  const bool asks_for_fencing = usual_name == usual_fix(check::Excuse::pause);

  // Prefer a fix without side effects, then one on the same servers, then one that leaves no harm,
  // and then the smallest.
  const auto best = std::ranges::min_element(fixes, {}, [&](const report::TestedFix& fix) {
    return std::tuple(!works(fix), fix.violates_another, fix.scope == report::FixScope::deployment,
                      fix.outcome, fix.scope);
  });
  const bool is_fenced = !scenario.guarded.empty() &&
                         std::ranges::all_of(scenario.guarded, &model::GuardedSpec::fencing);
  const bool is_intact = !has_damage(run.check_result) &&
                         run.check_result[check::Check::token_order].state != State::violated;

  if (best != fixes.end() && works(*best)) {
    const bool has_only_data =
        best->outcome == FixOutcome::protects_data && !best->violates_another;
    const std::string rest = has_only_data ? fmt::format("that protects the data, but leaves {}",
                                                         check::info(finding.check).harm)
                                           : best->detail;
    remedy =
        fmt::format("{} ({}){}{}.", best->advice, best->change, rest.empty() ? "" : "; ", rest);
    if (!best->price.empty()) remedy += " The price: " + best->price + ".";
  } else if (asks_for_fencing && is_fenced && is_intact) {
    remedy =
        "Fencing already protects this data. Make sure that all other work under the lock checks "
        "the token too.";
  } else if (asks_for_fencing && is_tested && is_intact) {
    remedy += " Fencing would protect the data, but does not change this run.";
  } else if (is_tested) {
    remedy =
        "No tested setting prevents it and keeps the lock available. Make the resource reject "
        "outdated writes by itself, for example with a version check.";
  }
}

}  // namespace holdfast::replay
