#include "scenarios/src/suite/retest.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/search/saved_findings.h"
#include "scenarios/src/suite/requirements.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::suite {

std::shared_ptr<Retest> Retest::with(const TestSetup& setup, const replay::Settings& settings) try {
  const model::Scenario& file = setup.subject.scenario;
  replay::Settings all = model::followed_by(file.overrides, settings);
  // An assumed job would change with the TTL.
  if (setup.job.source == Job::Source::assumed) {
    all["/work"] = '"' + model::duration_literal(setup.job.length) + '"';
  }

  auto parsed = plan::parse_subject(file.text, file.file, all);
  auto* const subject = std::get_if<plan::Subject>(&parsed);
  if (subject == nullptr || !subject->refuted.empty() || !check_requirements(*subject).empty()) {
    return nullptr;
  }
  return std::make_shared<Retest>(setup, std::move(*subject));
} catch (const external::Failure& failure) {
  if (failure.exit_code != external::Failure::kRejected) throw;
  return nullptr;
}

Retest::Retest(const TestSetup& setup, plan::Subject subject)
    : setup_(setup),
      subject_(std::move(subject)),
      meter_(subject_, setup.job.length, pass_options(subject_, setup.baseline)) {}

// A resource tells its clients nothing on which their use of the lock depends. So a run has the
// same holders with any resource, and the meter looks further only where it has seen two.
void Retest::reuse(const TestResult& known, bool is_same_file) {
  for (const TableRow& row : known.table.value().rows) {
    const bool has_one_holder = row.measured.figures && row.measured.figures->has_one_holder;
    if (row.applies && !row.measured.is_filtered && (is_same_file || has_one_holder)) {
      rows_.emplace(row.id, row);
    }
  }
  if (!known.table->is_filtered) searched_ = known.result;
}

const TableRow& Retest::operator[](Row id) {
  measure({id});
  return rows_.at(id);
}

void Retest::measure(const std::set<Row>& rows) {
  std::vector<Row> missing;
  std::ranges::copy_if(rows, std::back_inserter(missing),
                       [this](Row id) { return !rows_.contains(id); });
  const auto measure_one = [&](std::uint64_t number) {
    const Row id = missing[number];
    return judged_row(meter_, id, {}).value_or(TableRow{.id = id, .applies = false});
  };
  const auto add = [this](std::uint64_t, TableRow row) {
    rows_.emplace(row.id, std::move(row));
    return engine::Next::go_on;
  };
  const search::SearchOptions& options = setup_.options;
  if (!engine::run_trials(missing.size(), {options.jobs, {}, options.should_stop}, measure_one,
                          add)) {
    throw util::Stopped();
  }
}

const SearchResult& Retest::searched() {
  if (searched_) return *searched_;
  search::SearchOptions options = search_options();
  options.ends_search = [this](const check::Finding& one) { return fails(one); };
  SearchResult replayed = search::SavedFindings(subject_, setup_.save_in, "").replay(options);

  SearchResult result = search::search(subject_, search_options());
  result.examples.merge(replayed.examples);
  search_for_unconfirmed(subject_, search_options(), result);
  if (options.should_stop()) throw util::Stopped();
  return searched_.emplace(std::move(result));
}

std::string Retest::command() const {
  std::string text = setup_.command;
  if (setup_.rows && setup_.rows->empty()) text += " --row all";
  if (setup_.rows && !setup_.rows->empty()) {
    const std::vector<Row> applicable = applicable_rows(subject_);
    for (const Row id : rows_of_command()) {
      const bool is_implied = id == Row::no_fault && !setup_.rows->contains(id);
      if (is_implied || std::ranges::count(applicable, id) == 0) continue;
      text += " --row " + model::shell_word(info(id).name);
    }
  }
  return text + model::as_options(file().overrides);
}

std::string Retest::failure() {
  if (failure_) return *failure_;
  TestResult done{.name = {},
                  .result = setup_.rows ? SearchResult{.is_replay = true} : searched(),
                  .findings = {},
                  .table = Table()};
  const search::SearchOptions options = search_options();
  const std::set<Row> wanted = rows_of_command();
  measure(wanted);
  for (const Row id : wanted) {
    std::optional<TableRow> row;
    if (rows_.at(id).applies) row = rows_.at(id);
    if (setup_.baseline) {
      compare_with(*setup_.baseline, id, setup_.rows && !setup_.rows->empty(), row);
    }
    if (!row) continue;
    for (const auto& [key, run] : row->measured.bugs) {
      add_bugs_of_run(run->scenario, run->seed, options, done.result);
    }
    done.table->rows.push_back(std::move(*row));
  }

  // A finding that would fail may still turn out to be a symptom of an accepted bug.
  std::erase_if(done.result.examples, [this](const auto& one) {
    return !one.second.finding.is_bug() && !setup_.is_strict;
  });
  if (std::ranges::any_of(done.result.examples,
                          [this](const auto& one) { return fails(one.second.finding); })) {
    confirm_design_limits(subject_, options, done.result);
    done.findings = make_findings(subject_, done.result, options, search::Depth::mistakes);
    for (ExplainedExample& one : done.findings) one.fails = fails(one.finding);
  }
  return failure_.emplace(done.has_passed() ? "" : done.why_failed());
}

std::set<Row> Retest::rows_of_command() const {
  std::set<Row> rows = setup_.rows.value_or(std::set<Row>());
  const bool has_all = rows.empty();
  for (const RowInfo& row : kRows) {
    if (has_all || is_required(file(), row.id)) rows.insert(row.id);
  }
  return rows;
}

search::SearchOptions Retest::search_options() const {
  return {.jobs = setup_.options.jobs,
          .should_stop = setup_.options.should_stop,
          .has_random_runs = false,
          .ends_once_failed = true,
          .is_accepted = [this](const check::Finding& one) { return subject_.accepts(one); }};
}

bool Retest::fails(const check::Finding& one) const {
  return engine::fails_test(file(), one, setup_.is_strict, /*is_asked_for=*/false);
}

search::JudgeFix judge_of_fixes(const TestSetup& setup) {
  auto retests = std::make_shared<std::map<replay::Settings, std::shared_ptr<Retest>>>();
  return [&setup, retests](const replay::Fix& fix, const check::Finding& finding,
                           report::TestedFix& tested) {
    const auto [place, is_new] = retests->try_emplace(fix.settings);
    if (is_new) place->second = Retest::with(setup, fix.settings);
    Retest* const retest = place->second.get();
    if (retest == nullptr) {
      tested.outcome = report::FixOutcome::inconclusive;
      tested.detail = "the lock file does not accept it";
      return;
    }

    // Of the runs that have met one design limit, the search keeps one with damage, if any has.
    const bool is_about_data =
        tested.outcome == report::FixOutcome::protects_data || check::is_damage(finding.check);
    const auto refutes = [&](const auto& one) {
      const check::Finding& again = one.second.finding;
      return again.slug() == finding.slug() && (!is_about_data || check::is_damage(again.check));
    };
    if (std::ranges::any_of(retest->searched().examples, refutes)) {
      tested.outcome = report::FixOutcome::moves_window;
      tested.detail = "a new search found it again";
      return;
    }

    const std::string failure = retest->failure();
    tested.command = retest->command();
    tested.violates_another = !failure.empty();
    if (!failure.empty()) tested.add_detail("but the test still fails: " + failure);
  };
}

}  // namespace holdfast::suite
