#include "reports/render/write.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <system_error>
#include <vector>

#include "reports/render/escape.h"
#include "reports/render/formats.h"
#include "reports/render/history_json.h"
#include "reports/render/html.h"
#include "reports/render/outcome.h"
#include "reports/render/output_files.h"

namespace holdfast::report {
namespace {

namespace fs = std::filesystem;

// Returns the names of the pages and histories that `dir`/report.json lists, if it is a report.
std::set<std::string> violation_files(const fs::path& dir) try {
  if (!is_plain_file(dir / "report.json")) return {};
  const auto report = nlohmann::json::parse(std::ifstream(dir / "report.json"));
  if (!report.contains("holdfast_report")) return {};

  // The caller deletes these files, so accept only names that Holdfast generates.
  std::set<std::string> names;
  const auto add_files = [&](const nlohmann::json& run) {
    for (const auto& [key, ending] : {std::pair{"page", ".html"},
                                      {"history", ".history.jsonl"},
                                      {"chrome_trace", ".trace.json"}}) {
      const std::string name = fs::path(run.value(key, "")).filename();
      if (name.find("-seed-") != name.npos && name.ends_with(ending)) names.insert(name);
    }
  };
  for (const nlohmann::json& scenario : report.at("scenarios")) {
    std::ranges::for_each(scenario.at("violations"), add_files);
    if (scenario.contains("traces")) std::ranges::for_each(scenario.at("traces"), add_files);
  }
  return names;
} catch (const nlohmann::json::exception&) {
  return {};
}

// Writes and removes the files of one folder, and remembers the first error.
class Files {
 public:
  explicit Files(fs::path dir) : dir_(std::move(dir)) {}

  bool write(const std::string& name, const std::string& contents) {
    const auto problem = write_report(dir_ / name, contents);
    if (!problem_) problem_ = problem;
    return !problem;
  }

  void remove(const std::string& name) {
    std::error_code error;
    if (fs::is_directory(dir_ / name, error) || check_replaceable(dir_ / name)) return;
    fs::remove(dir_ / name, error);
    if (error && !problem_) {
      problem_ = fmt::format("cannot remove {}: {}", (dir_ / name).string(), error.message());
    }
  }

  const std::optional<std::string>& problem() const { return problem_; }

 private:
  fs::path dir_;
  std::optional<std::string> problem_;
};

// Returns a file name for the run's page that is not in `taken`.
std::string page_name(const ScenarioResult& scenario, const ViolationRun& run,
                      const std::vector<std::string>& taken) {
  const std::string stem =
      fmt::format("{}-{}-seed-{}", file_name(scenario.name), world_name(scenario.world), run.seed);
  const char* const ending = run.is_trace ? ".trace.html" : ".html";
  std::string name = stem + ending;
  for (int copy = 2; std::find(taken.begin(), taken.end(), name) != taken.end(); ++copy) {
    name = fmt::format("{}-{}{}", stem, copy, ending);
  }
  return name;
}

std::string history_lines(const ViolationRun& run) {
  std::ostringstream out;
  write_history(out, run.history);
  return std::move(out).str();
}

// A file that summarizes all scenarios.
struct Overview {
  const char* name;
  std::string (*render)(const Report&);
};
constexpr std::array<Overview, 4> kOverviews{{{"report.json", render_json},
                                              {"junit.xml", render_junit},
                                              {"report.md", render_markdown},
                                              {"index.html", render_index}}};

// If an overview cannot be written, deletes its old version, which describes a different run.
void write_overviews(const Report& report, Files& files) {
  for (const Overview& one : kOverviews) {
    if (!files.write(one.name, one.render(report))) files.remove(one.name);
  }
}

// Writes both the page and the history of a violation, or neither.
bool write_violation(const ScenarioResult& scenario, const ViolationRun& run, Files& files) {
  const std::string page = fs::path(run.html_path).filename().string();
  const std::string history = history_file(run);
  if (run.is_trace && !files.write(trace_file(run), render_chrome_trace(run))) return false;
  if (!files.write(history, history_lines(run))) return false;
  if (files.write(page, render_html(scenario, run, scenario.text))) return true;
  files.remove(history);
  return false;
}

}  // namespace

std::optional<std::string> write_reports(Report& report, const std::string& dir) {
  if (auto problem = create_folder(dir)) return problem;
  std::vector<std::string> taken = {"index.html"};
  report.index_path = (fs::path(dir) / taken.front()).string();

  // Name each run's page. The files of an earlier report that get no new content are stale.
  std::set<std::string> stale = violation_files(dir);
  std::vector<std::pair<const ScenarioResult*, ViolationRun*>> runs;
  for (ScenarioResult& scenario : report.scenarios) {
    for (ViolationRun& run : scenario.violations) runs.emplace_back(&scenario, &run);
    for (ViolationRun& run : scenario.traces) runs.emplace_back(&scenario, &run);
  }
  for (const auto& [scenario, run] : runs) {
    taken.push_back(page_name(*scenario, *run, taken));
    run->html_path = (fs::path(dir) / taken.back()).string();
    stale.erase(taken.back());
    stale.erase(history_file(*run));
  }

  Files files(dir);
  for (const std::string& name : stale) files.remove(name);
  write_overviews(report, files);
  bool all_exist = true;
  for (const auto& [scenario, run] : runs) {
    if (write_violation(*scenario, *run, files)) continue;
    run->html_path.clear();
    all_exist = false;
  }

  if (!all_exist) {
    // Rewrite the overviews without links to the missing pages. Delete them first in case the disk
    // is full.
    for (const Overview& one : kOverviews) files.remove(one.name);
    write_overviews(report, files);
  }

  if (!is_plain_file(report.index_path)) report.index_path.clear();
  return files.problem();
}

void remove_reports(const std::string& dir) {
  Files files(dir);
  for (const std::string& name : violation_files(dir)) files.remove(name);
  for (const Overview& one : kOverviews) files.remove(one.name);
}

}  // namespace holdfast::report
