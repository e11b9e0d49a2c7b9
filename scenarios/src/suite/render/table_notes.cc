#include "scenarios/src/suite/render/table_notes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "reports/explain/harm.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/suite/render/table_text.h"

namespace holdfast::suite {
namespace {

std::string missed_text(const Table& table, const TableRow& row) {
  std::vector<std::string> parts;
  if (row.misses(Column::holders) && row.id == Row::no_fault) {
    parts.push_back("a job of " + seconds_text(table.job.length) + " finishes, with one holder");
  } else if (row.misses(Column::holders)) {
    const std::optional<Duration> size = row.survives.value().size;
    const char* const wanted = row.id == Row::long_work ? "a finished job with one holder"
                                                        : "one holder or protected data";
    parts.push_back(wanted + (size ? " up to " + seconds_text(*size) : ""));
  }
  if (row.misses(Column::blocked)) {
    parts.push_back("lock blocked for at most " + seconds_text(table.max_blocked.value()));
  }
  return fmt::to_string(fmt::join(parts, "; "));
}

std::string now_text(const TableRow& row) {
  const RowMeasurement& measured = row.measured;
  if (!row.applies) return "not tested, because this fault no longer applies";
  if (measured.unfinished_job) return "the job does not finish";
  if (measured.has_cut_runs) {
    return figures_text(measured.figures) +
           "; some runs were too long, so end any busy loop or raise lock.retry";
  }
  return measured.figures ? figures_text(measured.figures)
                          : "not tested, because the fault did not do its work in any run";
}

// Lists the rows that have changed in this way: "safety (pause and outage)".
std::string changed_rows_text(const Table& table, Change change) {
  const auto safety = table.rows_where([change](const TableRow& row) {
    return row.changes[Column::holders] == change || row.changes[Column::data] == change;
  });
  const auto blocked = table.rows_where([change](const TableRow& row) {
    return row.measured.figures && row.changes[Column::blocked] == change;
  });

  std::vector<std::string> parts;
  if (!safety.empty()) parts.push_back("safety (" + report::listed(safety) + ")");
  if (!blocked.empty()) parts.push_back("blocked time (" + report::listed(blocked) + ")");
  return report::listed(parts);
}

void add_comparison(const TestResult& search, std::vector<std::string>& notes) {
  const Table& table = *search.table;
  const std::string better = changed_rows_text(table, Change::better);
  const std::string worse = changed_rows_text(table, Change::worse);
  const auto added =
      table.rows_where([](const auto& row) { return row.change() == Change::added; });

  if (!better.empty() && !worse.empty()) {
    notes.push_back(fmt::format("This is a trade-off. Better: {}. Worse: {}.", better, worse));
  } else if (!better.empty()) {
    notes.push_back("Better than the baseline: " + better + ".");
  }
  if (!added.empty()) notes.push_back("Not yet in the baseline: " + report::listed(added) + ".");

  if (search.misses_requirement()) return;  // --update would record nothing.
  if (better.empty() && worse.empty() && added.empty()) {
    notes.emplace_back("No result is worse than the baseline.");
  } else if (!search.updates_baseline) {
    notes.emplace_back(search.is_worse()
                           ? "If the new results are intended, record them with --update."
                           : "Record the new results with --update.");
  }
}

}  // namespace

std::string failure_heading(const TableRow& row) {
  return (row.misses_requirement() ? "MISSED: " : "WORSE: ") + row.name();
}

std::vector<const CellEvidence*> leading_evidence(const TableRow& row) {
  if (!row.measured.figures) return {};
  const auto fails = [&](Column column) { return row.misses(column) || row.regresses(column); };

  // The run of a tolerance has the smallest fault, so it says more than that of the data.
  std::vector<const CellEvidence*> runs;
  if (fails(Column::holders) || !(fails(Column::data) || fails(Column::blocked))) {
    runs.push_back(&row.evidence_of(Column::holders));
  } else if (fails(Column::data)) {
    runs.push_back(&row.evidence_of(Column::data));
  }
  const CellEvidence* const blocked = &row.evidence_of(Column::blocked);
  if (fails(Column::blocked) && std::ranges::count(runs, blocked) == 0) runs.push_back(blocked);
  return runs;
}

std::vector<Detail> failure_details(const TestResult& search, const TableRow& row) {
  std::vector<Detail> details;
  if (row.misses_requirement()) details.push_back({"required", missed_text(*search.table, row)});
  if (row.regresses()) details.push_back({"before", figures_text(row.before)});
  details.push_back({"now", now_text(row)});

  const bool is_blocked_too_long = row.misses(Column::blocked) || row.regresses(Column::blocked);
  for (const CellEvidence* evidence : leading_evidence(row)) {
    const report::ViolationRun& run = evidence->run;
    details.push_back({"result", run.explanation.summary.headline});
    if (is_blocked_too_long && !run.is_trace && evidence == &row.evidence_of(Column::blocked)) {
      details.push_back(
          {"result", report::blocked_sentence(run.history, run.check_result.measured)});
    }
    details.push_back({"needs", faults_text(run.history.fault_text)});
  }
  if (row.measured.figures) details.push_back({"replay", row.replay, /*is_command=*/true});
  if (!row.fix.empty()) details.push_back({"tested fix", row.fix, /*is_command=*/true});
  return details;
}

std::string changed_settings_text(const Table& table) {
  if (!table.differences) return "";
  if (!table.differences->empty()) {
    return fmt::format("Changed since the baseline: {}.", fmt::join(*table.differences, "; "));
  }
  const bool is_same = changed_rows_text(table, Change::worse).empty();
  return is_same ? "" : "No setting or version has changed since the baseline.";
}

std::vector<std::string> table_notes(const TestResult& search) {
  const Table& table = *search.table;
  std::vector<std::string> notes;
  if (const std::string sizes = tried_sizes_text(table); !sizes.empty()) notes.push_back(sizes);
  if (table.job.source == Job::Source::assumed) {
    notes.push_back(fmt::format(R"(Assumed jobs of up to {}. Set "work" to your longest job.)",
                                seconds_text(table.job.length)));
  }

  if (search.has_requirement && !search.misses_requirement()) {
    notes.emplace_back(table.is_filtered ? "The file's requirements were checked only in part."
                                         : "The lock meets the file's requirements.");
  }
  if (table.differences) {
    add_comparison(search, notes);
  } else if (!search.updates_baseline) {
    notes.push_back(
        fmt::format("Nothing {}was compared, because there is no baseline. Record one "
                    "with --update.",
                    search.has_requirement ? "else " : ""));
  }
  return notes;
}

}  // namespace holdfast::suite
