#include "scenarios/src/replay/fixes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bitset>
#include <functional>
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
#include "scenarios/src/util/skipped_fixes.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::replay {
namespace {

using check::State;
using history::Kind;
using model::Scenario;
using report::FixOutcome;

constexpr int kTtlFactor = 3;

// `requires` describes the way to the harm, which a fix may rightly block.
Scenario without_requires(const Fix& fix) {
  Scenario scenario = fix.scenario;
  scenario.required_facts.clear();
  return scenario;
}

// Multiplies the TTLs that single steps have, also in loops.
void scale_step_ttls(std::vector<model::Step>& steps, double factor) {
  for (model::Step& step : steps) {
    if (step.ttl) step.ttl = std::chrono::round<Duration>(*step.ttl * factor);
    scale_step_ttls(step.steps, factor);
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
    fix.scenario = without_requires(fix);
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
    if (verdict.first == FixOutcome::moves_window && fix.guards_data && has_damage(before_) &&
        !check::is_damage(check_)) {
      verdict.first = FixOutcome::protects_data;
    }
    if (verdict.first <= FixOutcome::protects_data) verdict = challenge(fix, verdict);
    report::TestedFix tested = fix.described();
    std::tie(tested.outcome, tested.detail) = verdict;
    const bool is_useful = tested.outcome < FixOutcome::inconclusive;
    if (is_useful && (violated & ~violated_).any()) run_seeds_without_fix();
    violated &= ~violated_;
    if (fix.may_refuse) violated.reset(static_cast<std::size_t>(check::Check::progress));
    tested.violates_another = is_useful && violated.any();
    if (tested.violates_another) {
      tested.add_detail("but it violates " + report::listed(check_names(violated)));
    }
    return tested;
  }

  bool follows(auto... reasons) const { return diagnosis_.is(reasons...); }
  bool is_design_limit() const { return diagnosis_.is_limit(); }

  bool has_same_cause(const history::History& history, const check::CheckResult& result) const {
    return std::ranges::any_of(result[check_].findings, [&](const check::Finding& one) {
      const auto found = diagnose(report::Record(history), one);
      // A fix must not get the credit if the TTL merely runs out for another reason.
      return diagnosis_.persists_as(found) || (diagnosis_.is_end_of_ttl() && found.is_end_of_ttl());
    });
  }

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

void add_fix(const Fix& base, std::initializer_list<Remedy> remedies, const Goal& goal,
             std::vector<Fix>& fixes) {
  std::optional<Fix> fix = base;
  for (const Remedy remedy : remedies) {
    if (fix) fix = with_remedy(std::move(*fix), remedy, goal);
  }
  if (fix) fixes.push_back(std::move(*fix));
}

// Returns the fixes that are worth a try against any violation, the smallest change first.
std::vector<Fix> fixes_for_violation(const Fix& base) {
  using enum Remedy;
  std::vector<Fix> fixes = with_driver_options(base);
  const Goal goal{.ttl = kTtlFactor * base.scenario.lock.options.ttl};
  for (const Remedy remedy :
       {renew_after_errors, watchdog, wait, aof_always, restart_delay, drift_allowance, fencing,
        version_check, store_token, idempotency_key, longer_ttl, redlock}) {
    add_fix(base, {remedy}, goal, fixes);
  }
  return fixes;
}

using IsWanted = std::function<bool(const Fix&)>;

std::vector<TriedFix> try_against_violation(const Fix& base, FixTrial& trial,
                                            const IsWanted& is_wanted) {
  std::vector<Fix> fixes = fixes_for_violation(base);

  // A stop on loss helps only a holder that keeps running while it cannot renew. If a server loses
  // the key instead, a rival can come before the holder notices.
  using enum check::Excuse;
  if (trial.follows(outage, long_work, watchdog_gives_up, check::Cause::not_renewed)) {
    add_fix(base, {Remedy::stop_on_loss}, {}, fixes);
  }
  if (trial.follows(check::Cause::early_unlock)) add_fix(base, {Remedy::min_hold}, {}, fixes);

  std::vector<TriedFix> tried;
  const std::optional<Fix> wait = with_remedy(base, Remedy::wait);
  for (std::size_t i = 0; i < fixes.size(); ++i) {
    if (!is_wanted(fixes[i])) continue;
    tried.push_back({fixes[i], trial.test(fixes[i])});

    // WAIT makes the renewals on a deposed master fail. That helps only if the holder then stops,
    // or if the resource rejects its writes.
    const report::TestedFix& last = tried.back().result;
    const bool is_not_enough =
        last.outcome == FixOutcome::still_violated || last.outcome == FixOutcome::moves_window;
    if (trial.follows(failover) && wait && last.name == wait->name && is_not_enough) {
      add_fix(base, {Remedy::wait, Remedy::stop_on_loss}, {}, fixes);
      add_fix(base, {Remedy::wait, Remedy::fencing}, {}, fixes);
    }
  }
  return tried;
}

// One run is enough to rule a fix out. The gate then finds any seed that exceeds the limit.
std::vector<TriedFix> try_against_blocked_lock(const Fix& base, const Harm& harm,
                                               const IsWanted& is_wanted) {
  const check::CheckResult before = simulated::SimRun(base.scenario).run(harm.seed);
  if (Duration(before.measured.blocked) <= harm.max_blocked) return {};

  // 30 s is the usual TTL of libraries with a watchdog. Half of the limit is left for the retries.
  const Goal goal{std::min<Duration>(std::chrono::seconds(30), harm.max_blocked / 2),
                  harm.max_blocked};
  std::vector<Fix> fixes = with_driver_options(base);
  using enum Remedy;
  for (const Remedy remedy : {clean_up, faster_retry, faster_failover}) {
    add_fix(base, {remedy}, goal, fixes);
  }
  if (applies(base.scenario, watchdog)) {
    add_fix(base, {shorter_ttl, watchdog}, goal, fixes);
  } else {
    add_fix(base, {shorter_ttl}, goal, fixes);
  }

  std::vector<TriedFix> tried;
  for (const Fix& fix : fixes) {
    if (!is_wanted(fix)) continue;
    const check::CheckResult after = simulated::SimRun(without_requires(fix)).run(harm.seed);
    const bool frees_lock = after.verdict != check::RunVerdict::out_of_budget &&
                            Duration(after.measured.blocked) <= harm.max_blocked &&
                            after.grants >= before.grants;
    tried.push_back({fix, fix.described()});
    tried.back().result.outcome = frees_lock ? FixOutcome::prevents : FixOutcome::still_violated;
  }
  return tried;
}

// Returns a trial of the same design limit with the built-in lock, if that has it too.
std::optional<FixTrial> trial_with_stand_in(const Fix& stand_in, const Harm& harm,
                                            const FixTrial& original) {
  constexpr std::uint64_t kSeeds = 20;  // Another lock has other luck.
  const auto seed = engine::find_seed(stand_in.scenario, {harm.seed, kSeeds},
                                      std::bind_front(&FixTrial::has_same_cause, &original));
  if (!seed || !original.is_design_limit()) return std::nullopt;
  return FixTrial(stand_in.scenario, *seed, harm.check.value());
}

}  // namespace

bool has_damage(const check::CheckResult& result) {
  return std::ranges::any_of(check::kBySeverity, [&](check::Check one) {
    return check::is_damage(one) && result[one].state == State::violated;
  });
}

std::vector<TriedFix> try_fixes(const Scenario& scenario, const Harm& harm) {
  if (scenario.application || util::skips_fixes()) return {};
  const Fix unchanged(scenario);
  const IsWanted any = [](const Fix&) { return true; };
  std::optional<FixTrial> trial;
  if (harm.check) trial.emplace(scenario, harm.seed, *harm.check);
  std::vector<TriedFix> tried = trial ? try_against_violation(unchanged, *trial, any)
                                      : try_against_blocked_lock(unchanged, harm, any);

  const std::optional<Fix> stand_in = with_stand_in(scenario);
  if (!stand_in) return tried;
  const IsWanted is_new = [&](const Fix& fix) {
    return std::ranges::none_of(tried,
                                [&](const TriedFix& own) { return own.fix.name == fix.name; });
  };
  std::vector<TriedFix> borrowed;
  if (!trial) {
    borrowed = try_against_blocked_lock(*stand_in, harm, is_new);
  } else if (auto other = trial_with_stand_in(*stand_in, harm, *trial)) {
    borrowed = try_against_violation(*stand_in, *other, is_new);
  }
  for (TriedFix& one : borrowed) {
    if (!one.result.works()) continue;
    one.result.add_detail(std::string(kStandInClause));
    tried.push_back(std::move(one));
  }
  return tried;
}

}  // namespace holdfast::replay
