#include "scenarios/src/suite/retest.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/suite/requirements.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::suite {
namespace {

// Returns the setup of the command that is printed for a fix. It has all requirements, all faults
// and no budget.
TestSetup setup_of_command(const FixSetup& original, const plan::Subject& subject) {
  const TestSetup& test = original.test;
  std::optional<std::set<Row>> rows = test.rows;
  for (const RowInfo& row : kRows) {
    if (rows && !rows->empty() && is_required(subject.scenario, row.id)) rows->insert(row.id);
  }
  return {.subject = subject,
          .job = test.job,
          .baseline = test.baseline,
          .rows = rows,
          .options = {.jobs = original.options.jobs,
                      .should_stop = original.options.should_stop,
                      .has_random_runs = false,
                      .ending = search::Ending::once_failed,
                      .is_strict = test.options.is_strict},
          .has_evidence = false};
}

}  // namespace

std::shared_ptr<Retest> Retest::with(const FixSetup& setup, const replay::Settings& settings) try {
  const model::Scenario& file = setup.test.subject.scenario;
  replay::Settings all = model::followed_by(file.overrides, settings);
  // An assumed job would change with the TTL.
  if (setup.test.job.source == Job::Source::assumed) {
    all["/work"] = '"' + model::duration_literal(setup.test.job.length) + '"';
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

Retest::Retest(const FixSetup& setup, plan::Subject subject)
    : original_(setup), subject_(std::move(subject)), setup_(setup_of_command(setup, subject_)) {}

// A resource tells its clients nothing on which their use of the lock depends. So a run has the
// same holders with any resource, and the meter looks further only where it has seen two.
void Retest::reuse(const TestResult& known, bool is_same_file) {
  for (const TableRow& row : known.table.value().rows) {
    const bool has_one_holder = row.measured.figures && row.measured.figures->has_one_holder;
    if (row.applies && !row.measured.is_filtered && (is_same_file || has_one_holder)) {
      course_.take_over(row);
    }
  }
  if (known.table->is_filtered) return;
  TestShare searched{known.result};
  searched.search.unconfirmed.clear();  // That test has looked for them.
  course_.take_over(std::move(searched));
}

const SearchResult& Retest::searched() {
  const SearchResult& result = course_.search();
  if (setup_.options.should_stop()) throw util::Stopped();
  return result;
}

std::string Retest::command() const {
  std::string text = original_.command;
  if (setup_.rows && setup_.rows->empty()) text += " --row all";
  if (setup_.rows && !setup_.rows->empty()) {
    const std::vector<Row> applicable = applicable_rows(subject_);
    for (const Row id : *setup_.rows) {
      const bool is_implied = id == Row::no_fault && !original_.test.rows.value().contains(id);
      if (is_implied || std::ranges::count(applicable, id) == 0) continue;
      text += " --row " + model::shell_word(info(id).name);
    }
  }
  return text + model::as_options(file().overrides);
}

std::string Retest::failure() {
  if (failure_) return *failure_;
  TestResult done{.name = {}, .result = {}, .findings = {}};
  course_.finish(done);
  if (setup_.options.should_stop()) throw util::Stopped();

  // A finding that would fail may still turn out to be a symptom of an accepted bug.
  std::erase_if(done.result.examples, [this](const auto& one) {
    return !one.second.finding.is_bug() && !setup_.options.is_strict;
  });
  if (std::ranges::any_of(done.result.examples,
                          [this](const auto& one) { return setup_.fails(one.second.finding); })) {
    confirm_design_limits(subject_, setup_.options, done.result);
    done.findings =
        make_findings(subject_, done.result, original_.options, search::Depth::mistakes);
    for (ExplainedExample& one : done.findings) one.fails = setup_.fails(one.finding);
  }
  return failure_.emplace(done.has_passed() ? "" : done.why_failed());
}

search::JudgeFix judge_of_fixes(const FixSetup& setup) {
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
