#include "scenarios/src/replay/fixes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bitset>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <utility>

#include "reports/check/record/record.h"
#include "reports/diagnose/diagnose.h"
#include "reports/explain/explain.h"
#include "reports/render/outcome.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/engine/runner.h"
#include "scenarios/src/model/scale.h"
#include "scenarios/src/util/stop.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::replay {
namespace {

using check::State;
using history::Kind;
using model::Scenario;
using report::FixOutcome;

constexpr int kTtlFactor = 3;

void add_fix(const Scenario& scenario, std::initializer_list<Remedy> remedies, const Goal& goal,
             std::vector<Fix>& fixes) {
  std::optional<Fix> fix(scenario);
  for (const Remedy remedy : remedies) {
    if (fix) fix = with_remedy(std::move(*fix), remedy, goal);
  }
  if (fix) fixes.push_back(std::move(*fix));
}

// Returns what the design limit's own remedy recommends, if that is a setting.
std::optional<Remedy> usual_remedy(check::Excuse limit) {
  using enum check::Excuse;
  if (limit == long_work) return Remedy::watchdog;
  if (limit == failover) return Remedy::wait;
  if (limit == restart) return Remedy::aof_always;
  if (limit == eviction || limit == abandoned_key) return std::nullopt;
  return Remedy::fencing;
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

// Returns the fix as an instruction with its price. `rest` qualifies it, and may be empty.
std::string instruction(const report::TestedFix& fix, const std::string& rest) {
  return fmt::format("{} ({}){}{}.{}", fix.advice, fix.change, rest.empty() ? "" : "; ", rest,
                     fix.price.empty() ? "" : " The price: " + fix.price + ".");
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
    for (auto& client : slower.clients) scale_step_ttls(client.steps, 1.0 / kTtlFactor);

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

// Returns advice for a design limit that none of the `fixes` prevents. `usual` is the advice of the
// vocabulary.
std::string advice_without_fix(const Scenario& scenario,
                               const std::vector<report::TestedFix>& fixes,
                               const report::ViolationRun& run, const std::string& usual) {
  // The usual remedies keep holders apart or protect data. None of them helps a waiter.
  const check::Finding& finding = run.explanation.finding;
  const bool is_wait =
      finding.check == check::Check::progress || finding.check == check::Check::bounded_calls;
  const std::optional<Remedy> remedy = usual_remedy(finding.excuse);
  if (is_wait || !remedy) return untested(usual);

  const bool applies = with_remedy(Fix(scenario), *remedy).has_value();
  const bool has_failed = applies && !fixes.empty();
  if (remedy == Remedy::fencing) {
    const bool is_fenced = !scenario.guarded.empty() &&
                           std::ranges::all_of(scenario.guarded, &model::GuardedSpec::fencing);
    const bool is_intact = !has_damage(run.check_result) &&
                           run.check_result[check::Check::token_order].state != State::violated;
    if (is_fenced && is_intact) {
      return "Fencing already protects this data. Make sure that all other work under the lock "
             "checks the token too.";
    }
    if (has_failed && is_intact) {
      return usual + " Fencing would protect the data, but does not change this run.";
    }
    if (!scenario.lock.is_built_in() && !scenario.lock.options.fencing) {
      return untested(usual + " If the lock has no tokens, check a version with each write.");
    }
  }

  // A caller can renew a lease or give the resource tokens by itself. It cannot add WAIT to a
  // library.
  const bool is_out_of_reach =
      !applies && finding.is(check::Excuse::failover, check::Excuse::restart);
  if (!has_failed && !is_out_of_reach) return untested(usual);
  return fmt::format("This lock does not survive {}, and {}. {}", check::info(finding.excuse).harm,
                     fixes.empty() ? "Holdfast knows no further setting against it"
                                   : "no tested setting changes that",
                     untested(kProtectResource));
}

}  // namespace

std::vector<Fix> applicable_fixes(const Scenario& scenario) {
  using enum Remedy;
  std::vector<Fix> fixes = driver_fixes(scenario);
  // The smallest change comes first.
  for (const Remedy remedy : {renew_after_errors, watchdog, wait, aof_always, restart_delay,
                              drift_allowance, fencing, longer_ttl, redlock}) {
    add_fix(scenario, {remedy}, {.ttl = kTtlFactor * scenario.lock.options.ttl}, fixes);
  }
  return fixes;
}

std::vector<report::TestedFix> test_fixes(const Scenario& scenario, std::uint64_t seed,
                                          check::Check check,
                                          const std::function<bool()>& should_stop) {
  if (scenario.application) return {};
  FixTrial trial(scenario, seed, check);
  std::vector<Fix> fixes = applicable_fixes(scenario);

  // A stop on loss helps only a holder that keeps running while it cannot renew. If a server loses
  // the key instead, a rival can come before the holder notices.
  using enum check::Excuse;
  if (trial.follows(outage, long_work, watchdog_gives_up, check::Cause::not_renewed)) {
    add_fix(scenario, {Remedy::stop_on_loss}, {}, fixes);
  }
  if (trial.follows(check::Cause::early_unlock)) add_fix(scenario, {Remedy::min_hold}, {}, fixes);

  std::vector<report::TestedFix> results;
  const std::optional<Fix> wait = with_remedy(Fix(scenario), Remedy::wait);
  while (results.size() < fixes.size()) {
    const auto test = [&] { results.push_back(trial.test(std::move(fixes[results.size()]))); };
    if (!util::run_unless(should_stop, test)) break;

    // WAIT makes the renewals on a deposed master fail. That helps only if the holder then stops,
    // or if the resource rejects its writes.
    const report::TestedFix& last = results.back();
    const bool is_not_enough =
        last.outcome == FixOutcome::still_violated || last.outcome == FixOutcome::moves_window;
    if (trial.follows(failover) && wait && last.name == wait->name && is_not_enough) {
      add_fix(scenario, {Remedy::wait, Remedy::stop_on_loss}, {}, fixes);
      add_fix(scenario, {Remedy::wait, Remedy::fencing}, {}, fixes);
    }
  }
  return results;
}

void advise(const Scenario& scenario, const std::vector<report::TestedFix>& fixes,
            report::ViolationRun& run) {
  for (check::LabelledCause& other : run.labels | std::views::drop(1)) {
    if (other.label == check::Label::design_limit) other.remedy = untested(other.remedy);
  }

  const check::Finding& finding = run.explanation.finding;
  const bool has_setting = finding.is(check::Cause::early_unlock, check::Cause::not_renewed) &&
                           !finding.is_bug() && std::ranges::any_of(fixes, works);
  if (run.labels.empty() || !(finding.is_limit() || has_setting)) return;
  std::string& remedy = run.labels.front().remedy;
  if (finding.is(check::Excuse::server_clock) &&
      std::ranges::count(run.history.events, Kind::clock_stepped, &history::Event::kind) == 0) {
    remedy = "Monitor the rate of the servers' clocks, and make the resource check fencing tokens.";
  }
  if (const std::string advice = advice_for_moved_name(run.history, finding); !advice.empty()) {
    remedy = untested(advice);
    return;
  }

  // Prefer a fix without side effects, then one on the same servers, then one that leaves no harm,
  // and then the smallest.
  const auto best = std::ranges::min_element(fixes, {}, [&](const report::TestedFix& fix) {
    return std::tuple(!works(fix), fix.violates_another, fix.scope == report::FixScope::deployment,
                      fix.outcome, fix.scope);
  });
  if (best == fixes.end() || !works(*best)) {
    remedy = advice_without_fix(scenario, fixes, run, remedy);
  } else if (best->outcome == FixOutcome::protects_data && !best->violates_another) {
    remedy = instruction(*best, fmt::format("that protects the data, but leaves {}",
                                            check::info(finding.check).harm));
  } else {
    remedy = instruction(*best, best->detail);
  }
}

std::vector<report::TestedFix> test_fixes_for_blocked_lock(const Scenario& scenario,
                                                           const report::ViolationRun& run,
                                                           Duration limit) {
  // 30 s is the usual TTL of libraries with a watchdog. Half of the limit is left for the retries.
  const Goal goal{std::min<Duration>(std::chrono::seconds(30), limit / 2), limit};
  std::vector<Fix> fixes = driver_fixes(scenario);
  using enum Remedy;
  for (const Remedy remedy : {clean_up, faster_retry, faster_failover}) {
    add_fix(scenario, {remedy}, goal, fixes);
  }
  if (with_remedy(Fix(scenario), watchdog)) {
    add_fix(scenario, {shorter_ttl, watchdog}, goal, fixes);
  } else {
    add_fix(scenario, {shorter_ttl}, goal, fixes);
  }

  const auto fails = [&](const history::History& history, const check::CheckResult& result) {
    return result.verdict == check::RunVerdict::out_of_budget ||
           (violated_in(result) & ~violated_in(run.check_result)).any() ||
           Duration(result.measured.blocked) > limit ||
           result.grants < (history.setup.seed == run.seed ? run.check_result.grants : 1);
  };
  constexpr std::uint64_t kSeeds = 6;  // As many as confirm a fix for a violation, at the least.
  std::vector<report::TestedFix> results;
  for (const Fix& fix : fixes) {
    const bool has_failed = engine::find_seed(fix.scenario, {run.seed, kSeeds}, fails).has_value();
    results.push_back({fix.name, fix.change,
                       has_failed ? FixOutcome::still_violated : FixOutcome::prevents, "",
                       fix.scope, false, fix.advice, fix.price});
  }
  return results;
}

void advise_on_blocked_lock(report::ViolationRun& run) {
  report::Blockage& blockage = run.explanation.blockage.value();
  std::vector<std::string> sentences;
  for (const report::TestedFix& fix : run.fixes) {
    if (works(fix)) sentences.push_back(instruction(fix, ""));
  }

  const std::string general = untested(advice_for(blockage.kind));
  if (sentences.empty() && !run.fixes.empty()) {
    blockage.remedy =
        "No tested setting frees the lock in time." + (general.empty() ? "" : " " + general);
  } else {
    blockage.remedy = sentences.empty() ? general : fmt::to_string(fmt::join(sentences, " Or: "));
  }
}

}  // namespace holdfast::replay
