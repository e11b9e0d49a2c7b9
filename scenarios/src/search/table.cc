#include "scenarios/src/search/table.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/erase.hpp>
#include <deque>
#include <nlohmann/json.hpp>
#include <tuple>

#include "reports/check/thresholds.h"
#include "reports/explain/harm.h"
#include "reports/render/escape.h"
#include "scenarios/src/analysis/fixes.h"
#include "scenarios/src/analysis/labels.h"
#include "scenarios/src/analysis/recorded_runs.h"
#include "scenarios/src/model/files/checkout.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/search/shrink.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::search {
namespace {

using check::DataState;
using check::Measurement;
using Json = nlohmann::ordered_json;

// A run that may become the evidence of a cell.
struct Candidate {
  PlannedRun planned;
  bool was_shortened = false;                    // Its shorter form has been tried.
  std::optional<model::Scenario> scenario = {};  // Set once the run has been repeated.
  report::ViolationRun record = {};              // Likewise.
  std::vector<Column> columns = {};              // The cells for which it was chosen.
};

// Returns the most severe check that shows damaged data, if there is one.
std::optional<check::Check> damage_in(const check::CheckResult& result) {
  for (const check::Check one : check::kBySeverity) {
    if (check::is_damage(one) && result[one].state == check::State::violated) return one;
  }
  return std::nullopt;
}

// Shortens each `work` among `steps` to at most `limit`.
void limit_work(std::vector<model::Step>& steps, Duration limit) {
  for (model::Step& step : steps) {
    limit_work(step.steps, limit);
    if (step.kind == model::Step::Kind::work) step.duration = std::min(step.duration, limit);
  }
}

// Finds the worst run for each cell of one row.
class RowBuilder {
 public:
  RowBuilder(const Subject& subject, const SearchResult& result, Row row)
      : subject_(subject), row_{std::string(info(row).name), info(row).meaning} {
    for (const PlannedRun& one : result.planned) {
      if (one.row != row) continue;
      row_.has_bug |= one.has_bug;
      row_.is_filtered |= one.is_row_filtered;
      if (one.state == PlannedRun::State::unfinished) continue;
      candidates_.push_back({one});
      candidates_.back().planned.measured = rounded(one.measured, ttl_);
    }
  }

  TableRow build() && {
    if (std::ranges::none_of(candidates_, is_tested)) return std::move(row_);
    add_write_before_notice();

    // The time comes first. It differs most between runs, so its run often serves all three cells.
    const Measurement unused = choose(Column::unused);
    const DataState data = choose(Column::data).data;
    row_.worst = {choose(Column::two_holders).two_holders, data, unused.unused};

    for (Candidate& one : candidates_) {
      if (!one.columns.empty()) row_.evidence.push_back(evidence_of(one));
    }
    return std::move(row_);
  }

 private:
  static bool is_tested(const Candidate& one) {
    return one.planned.state == PlannedRun::State::tested;
  }

  // If the row has two holders but safe data, the first holder learned of its loss before it wrote.
  // With less work, it may write between the loss and that notice. Bisects the length of its work,
  // and adds the run that does so, if there is one.
  void add_write_before_notice() {
    const Candidate& worst = *std::ranges::max_element(candidates_, {}, [](const Candidate& one) {
      const Measurement& measured = one.planned.measured;
      return std::tuple(measured.data, measured.two_holders, one.planned.site.empty());
    });
    const auto is_noticed = [](const Candidate& one) {
      return one.planned.measured.two_holders && one.planned.measured.data == DataState::safe;
    };
    Candidate whole{worst.planned};
    if (!is_noticed(whole) || !repeat(whole) || !is_noticed(whole)) return;

    const check::Finding& overlap =
        whole.record.check_result[check::Check::mutual_exclusion].findings.front();
    const std::string& holder = whole.record.history.actors[overlap.first_actor];

    // A hold lasts a few TTLs, so six steps find a gap of about a twentieth of the TTL.
    Duration too_short{}, too_long(overlap.first.end - overlap.first.begin);
    for (int step = 0; step < 6; ++step) {
      const Duration work = std::chrono::ceil<Ms>((too_short + too_long) / 2);
      model::Scenario scenario = *whole.scenario;
      for (model::ClientSpec& client : scenario.clients) {
        if (client.name == holder) limit_work(client.steps, work);
      }

      Candidate shorter{whole.planned};
      shorter.planned.trial = trial_text(scenario);
      if (!repeat(shorter)) return;
      if (shorter.planned.measured.data > DataState::safe) {
        candidates_.push_back({shorter.planned});
        return;
      }
      (is_noticed(shorter) ? too_long : too_short) = work;
    }
  }

  // Chooses the evidence of a cell, and returns its measurement. The search may have measured a run
  // with late timers, so the worst run counts only after it has been repeated.
  Measurement choose(Column column) {
    const auto rank = [column](const Candidate& one) {
      return std::tuple(harm_in(column, one.planned.measured), is_tested(one), one.columns.size(),
                        one.scenario.has_value(), one.planned.site.empty());
    };
    for (;;) {
      Candidate& worst = *std::ranges::max_element(candidates_, {}, rank);
      if (worst.scenario) {
        worst.columns.push_back(column);
        return worst.planned.measured;
      }
      if (std::exchange(worst.was_shortened, true)) {
        if (!repeat(worst)) throw NotReproducible();
      } else {
        add_shorter_form(worst);
      }
    }
  }

  // Adds the run without its epilogue, which is easier to read and much faster on real Redis. It
  // must not claim more: without the epilogue, a lock that recovers late may seem stuck for ever.
  void add_shorter_form(const Candidate& whole) {
    if (!subject_.parse(whole.planned.trial)) throw NotReproducible();
    Candidate shorter{whole.planned};
    shorter.planned.trial = without_epilogue(whole.planned.trial);
    const auto is_no_worse = [&](Column column) {
      return harm_in(column, shorter.planned.measured) <= harm_in(column, whole.planned.measured);
    };
    if (repeat(shorter) && std::ranges::all_of(kColumns, is_no_worse)) {
      candidates_.push_back(std::move(shorter));
    }
  }

  // Simulates the run with exact timers, and records it. Returns false if its trial is invalid.
  bool repeat(Candidate& one) const {
    PlannedRun& planned = one.planned;
    one.scenario = subject_.parse(planned.trial);
    if (!one.scenario) return false;

    // Pages and scenario files show a lost update only if the resource asks for that check.
    const std::string lost_update(name(check::Check::lost_update));
    for (model::GuardedSpec& resource : one.scenario->guarded) {
      const bool is_checked = std::ranges::count(resource.checked_by, lost_update) > 0;
      if (planned.measured.data == DataState::damaged && !is_checked) {
        resource.checked_by.push_back(lost_update);
      }
    }

    one.record = analysis::record_run(*one.scenario, planned.seed, planned.measured.unused_from);
    planned.measured = rounded(one.record.check_result.measured, ttl_);
    planned.state = state_after(*one.scenario, one.record.history, planned.needs_failover);
    return true;
  }

  // Names, explains and writes the run of some cells.
  Evidence evidence_of(Candidate& one) const {
    const auto shows = [&](Column column) { return std::ranges::count(one.columns, column) > 0; };
    const Measurement& measured = one.planned.measured;
    const bool shows_harm = (shows(Column::two_holders) && measured.two_holders) ||
                            (shows(Column::data) && measured.data > DataState::safe);

    std::string name = boost::erase_all_copy(boost::to_lower_copy(row_.name), "'s");
    if (!shows(Column::data)) name += shows(Column::unused) ? " unused" : " holders";
    Evidence evidence{report::file_name(name), one.columns, {}, std::move(one.record)};

    report::ViolationRun& run = evidence.run;
    if (shows_harm && run.check_result.verdict == check::RunVerdict::violated) {
      run.explanation = report::explain(run.history, run.check_result, damage_in(run.check_result));
      analysis::add_labels(*one.scenario, run);
      analysis::advise(*one.scenario, {}, run);
    } else {
      run.is_trace = true;
      run.explanation.summary.headline =
          report::unused_sentence(run.history, run.check_result.measured);
      if (run.explanation.summary.headline.empty()) {
        run.explanation.summary.headline = "No caller had to wait for an unused lock.";
      }
    }
    evidence.text = scenario_text(one, evidence);
    return evidence;
  }

  std::string scenario_text(const Candidate& one, const Evidence& evidence) const {
    const model::Scenario& scenario = *one.scenario;
    const check::CheckResult& result = evidence.run.check_result;
    Json keys = {{"name", subject_.output_name + "-" + evidence.name},
                 {"description", row_.meaning.substr(0, row_.meaning.size() - 1)},
                 {"seeds", one.planned.seed}};

    // The file must find the user's driver from any folder.
    if (const auto* driver = scenario.lock.driver(); driver != nullptr && !driver->folder.empty()) {
      keys["finding"]["file"] = model::path_in_checkout(scenario.file);
    }
    for (const model::GuardedSpec& resource : scenario.guarded) {
      Json& written = keys["guarded"][resource.name];
      written = Json::parse(subject_.setup).at("guarded").at(resource.name);
      if (!resource.checked_by.empty()) written["checked_by"] = resource.checked_by;
    }

    // Expect what the run has shown, but never a bug.
    for (const check::CheckInfo& check : check::all_checks()) {
      const std::vector<check::Finding>& found = result[check.id].findings;
      if (found.empty() || std::ranges::any_of(found, &check::Finding::is_bug)) continue;
      keys["expect"][std::string(check.name)] = "can-be-violated";
    }
    if (!keys.contains("expect")) keys["expect"] = "no violation";
    if (!result.vacuous_reason.empty() || result.contended_grants == 0) keys["min_checked"] = 0;

    const std::string comment =
        fmt::format("// From the row \"{}\" of a test.\n// Seed {} gave: {}.\n", row_.name,
                    one.planned.seed, harm_text(one.planned.measured));
    return comment + subject_.file_text(one.planned.trial, keys.dump());
  }

  const Subject& subject_;
  const Duration ttl_ = subject_.scenario.lock.options.ttl;
  TableRow row_;
  std::deque<Candidate> candidates_;  // Adding one must not move the others.
};

}  // namespace

std::int64_t harm_in(Column column, const Measurement& measured) {
  if (column == Column::two_holders) return measured.two_holders ? 1 : 0;
  return column == Column::data ? static_cast<std::int64_t>(measured.data) : measured.unused;
}

std::string cell_text(Column column, const Measurement& measured) {
  if (column == Column::two_holders) return measured.two_holders ? "yes" : "no";
  if (column == Column::data) return std::string(report::name(measured.data));
  if (measured.unused == check::kForEver) return report::unused_text(measured.unused);
  return fmt::format("{} s", static_cast<double>(measured.unused) / check::kSecond);
}

std::string harm_text(const Measurement& measured) {
  return fmt::format(
      "{}, data {}, lock unused {}{}", measured.two_holders ? "two holders" : "one holder",
      cell_text(Column::data, measured), measured.unused == check::kForEver ? "" : "for ",
      cell_text(Column::unused, measured));
}

Measurement rounded(Measurement measured, Duration ttl) {
  // A twentieth of the TTL is well below negligible_unused_time(). More digits would only make a
  // baseline change with every edit.
  history::Nanos step = check::kMillisecond;
  while (10 * step <= ttl.count() / 20) step *= 10;
  if (measured.unused > 0 && measured.unused < check::kForEver - step) {
    measured.unused = (measured.unused + step - 1) / step * step;
  }
  return measured;
}

const Evidence& TableRow::evidence_of(Column column) const {
  const auto found = std::ranges::find_if(evidence, [column](const Evidence& one) {
    return std::ranges::count(one.columns, column) > 0;
  });
  HOLDFAST_CHECK(found != evidence.end());
  return *found;
}

std::vector<std::string> Table::rows_that_are(Change change) const {
  std::vector<std::string> names;
  for (const TableRow& row : rows) {
    if (row.change == change) names.push_back(row.name);
  }
  return names;
}

std::optional<Table> make_table(const Subject& subject, const SearchResult& result,
                                const SearchOptions& options) {
  std::set<Row> kinds;
  for (const PlannedRun& one : result.planned) {
    if (one.state == PlannedRun::State::not_run) return std::nullopt;
    if (one.row != Row::none) kinds.insert(one.row);
  }
  if (kinds.empty()) return std::nullopt;

  const std::vector<Row> rows(kinds.begin(), kinds.end());
  Table table{.ttl = subject.scenario.lock.options.ttl,
              .is_semaphore = subject.scenario.lock.permits > 1,
              .is_filtered = options.filter.removes_planned_trials(),
              .rows = std::vector<TableRow>(rows.size())};
  std::atomic<bool> is_complete = true;
  engine::for_each_index(rows.size(), options.jobs, [&](std::size_t i) {
    options.on_progress("repeating the worst runs for the table");
    const auto build = [&] { table.rows[i] = RowBuilder(subject, result, rows[i]).build(); };
    if (!util::run_unless(options.should_stop, build)) is_complete = false;
  });
  return is_complete ? std::optional(std::move(table)) : std::nullopt;
}

}  // namespace holdfast::search
