#include "scenarios/src/replay/advice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <ranges>
#include <set>
#include <tuple>

#include "scenarios/src/replay/fixes.h"

namespace holdfast::replay {
namespace {

using check::State;
using history::Kind;
using model::Scenario;
using report::FixOutcome;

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
           "before the name moves, and make the resource check fencing tokens.";
  }
  return "";
}

// Recommends the fix, and returns it as an instruction with its price.
std::string instruction(report::TestedFix& fix) {
  fix.is_advised = true;
  return fmt::format("{} ({}){}{}.{}{}{}", fix.advice, fix.change, fix.detail.empty() ? "" : "; ",
                     fix.detail, fix.in_code.empty() ? "" : " ", fix.in_code,
                     fix.price.empty() ? "" : " The price: " + fix.price + ".");
}

// Returns advice for a design limit that none of the run's fixes prevents. `usual` is the advice of
// the vocabulary.
std::string advice_without_fix(const Scenario& scenario, const report::ViolationRun& run,
                               const std::string& usual) {
  const std::vector<report::TestedFix>& fixes = run.fixes;
  // The usual remedies keep holders apart or protect data. None of them helps a waiter.
  const check::Finding& finding = run.explanation.finding;
  const bool is_wait =
      finding.check == check::Check::progress || finding.check == check::Check::bounded_calls;
  const std::optional<Remedy> remedy = usual_remedy(finding.excuse);
  if (is_wait || !remedy) return untested(usual);

  const bool is_fenced = !scenario.guarded.empty() &&
                         std::ranges::all_of(scenario.guarded, &model::GuardedSpec::fencing);
  const bool is_intact = !has_damage(run.check_result) &&
                         run.check_result[check::Check::token_order].state != State::violated;
  if (is_fenced && is_intact) {
    return "Fencing already protects this data. Make sure that all other work under the lock "
           "checks the token too.";
  }
  if (is_intact && !scenario.guarded.empty() &&
      std::ranges::all_of(scenario.guarded, &model::GuardedSpec::is_protected)) {
    return "The store already protects this data. Make sure that all other work under the lock "
           "has such a check too.";
  }

  const bool is_available = applies(scenario, *remedy);
  const bool has_failed = is_available && !fixes.empty();
  if (remedy == Remedy::fencing) {
    if (is_fenced && !is_intact &&
        std::ranges::none_of(scenario.guarded, &model::GuardedSpec::fence_reads)) {
      return untested("Let each read advance the highest token that the resource has seen.");
    }
    if (has_failed && is_intact) {
      return usual + " Fencing would protect the data, but does not change this run.";
    }
    if (!scenario.lock.is_built_in() && !scenario.lock.options.fencing) {
      return untested(
          usual + " If the lock has no tokens, make each write compare the version that was read.");
    }
  }

  // A caller can renew a lease or give the resource tokens by itself. It cannot add WAIT to a
  // library.
  const bool is_out_of_reach =
      !is_available && finding.is(check::Excuse::failover, check::Excuse::restart);
  if (!has_failed && !is_out_of_reach) return untested(usual);
  return fmt::format("This lock does not survive {}, and {}. {}", check::info(finding.excuse).harm,
                     fixes.empty() ? "Holdfast knows no further setting against it"
                                   : "no tested setting changes that",
                     untested(kProtectResource));
}

}  // namespace

void advise(const Scenario& scenario, report::ViolationRun& run) {
  std::vector<report::TestedFix>& fixes = run.fixes;
  for (check::LabelledCause& other : run.labels | std::views::drop(1)) {
    if (other.label == check::Label::design_limit) other.remedy = untested(other.remedy);
  }

  const check::Finding& finding = run.explanation.finding;
  const bool has_setting = finding.is(check::Cause::early_unlock, check::Cause::not_renewed) &&
                           !finding.is_bug() &&
                           std::ranges::any_of(fixes, &report::TestedFix::works);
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
    return std::tuple(!fix.works(), fix.violates_another, fix.scope == report::FixScope::deployment,
                      fix.outcome, fix.has_stand_in, fix.scope);
  });
  if (best == fixes.end() || !best->works()) {
    remedy = advice_without_fix(scenario, run, remedy);
  } else if (best->outcome == FixOutcome::protects_data && !best->violates_another) {
    report::TestedFix reworded = *best;
    reworded.detail =
        fmt::format("that protects the data, but leaves {}", check::info(finding.check).harm);
    remedy = instruction(reworded);
    best->is_advised = true;
  } else {
    remedy = instruction(*best);
  }

  for (const model::GuardedSpec& resource : scenario.guarded) {
    const std::string reason = has_damage(run.check_result) ? why_unprotected(resource) : "";
    if (!reason.empty()) remedy = fmt::format("{} {}", reason, remedy);
  }
}

std::string why_unprotected(const model::GuardedSpec& resource) {
  if (resource.repeats_task && (resource.fencing || rests_on_read(resource.protection))) {
    return "Only an idempotency key stops a finished job from running again.";
  }
  if (resource.fencing && !resource.fence_reads) {
    return resource.name +
           " checks fencing tokens only on writes. It must check them on reads too.";
  }
  if (resource.protection == history::Protection::none || resource.is_protected()) return "";
  if (rests_on_read(resource.protection)) {
    return fmt::format(
        "A client's write does not depend on a read, and {} does nothing for such a write.",
        noun_of(resource.protection));
  }
  return R"(An idempotency key does not keep different jobs apart. If all holders run the same )"
         R"(job, add "checked_by": ["runs-once"] to the resource.)";
}

void advise_on_blocked_lock(report::ViolationRun& run) {
  report::Blockage& blockage = run.explanation.blockage.value();
  std::vector<std::string> sentences;
  for (report::TestedFix& fix : run.fixes) {
    if (fix.works() && !fix.violates_another) sentences.push_back(instruction(fix));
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
