// `holdfast compare` runs several locks through the standard faults.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <stdexcept>

#include <holdfast/version.h>

#include "reports/output_files.h"
#include "reports/render/escape.h"
#include "reports/render/write.h"
#include "scenarios/src/cli/old_reports.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/run_scenario.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/commands/compare/matrix.h"
#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/json/document.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/read/lock_file.h"
#include "scenarios/src/model/read/parse.h"

namespace holdfast::cli {

namespace {

po::options_description compare_options_description() {
  po::options_description options(
      "usage: holdfast compare [LOCK...] [options]\n"
      "Runs each lock through the standard faults and prints a matrix. LOCK is a standard lock's\n"
      "name, or a scenario file whose lock is used. The default is all standard locks that can be\n"
      "simulated; scenarios/drivers/install.sh installs their libraries.\n\n"
      "example: holdfast compare holdfast set-nx-px my-scenario.json\n\noptions");
  auto add = options.add_options();
  add("alternatives", "compare Redis with etcd, ZooKeeper and PostgreSQL, on real servers");
  add("fault", po::value<Arguments>()->default_value({}, "all"),
      "run only this fault; may be repeated");
  add("seeds", po::value<Count>()->default_value({5}, "5"), "simulated runs per cell");
  add("jobs", po::value<Count>()->default_value({1}, "1"), "parallel runs in each cell");
  add("out", po::value<std::string>()->default_value("reports-out"), "folder for compare/");
  add("allow-exec", kAllowExecHelp);
  return options;
}

// Throws Exit if `name` is not in `known`.
void require_standard(std::string_view kind, const std::string& name, const Arguments& known) {
  if (std::ranges::count(known, name) > 0) return;
  bad_input(fmt::format("compare: unknown {0} \"{1}\"; the standard {0}s are {2}", kind, name,
                        fmt::join(known, ", ")));
}

model::Scenario value_or_exit(model::ParseResult parsed) {
  if (auto* scenario = std::get_if<model::Scenario>(&parsed)) return std::move(*scenario);
  bad_input("compare: " + std::get<1>(parsed).front().text());
}

// Describes a lock by its effective options and, for a driver, its claim and versions.
std::string lock_setup_text(const model::Scenario& cell) {
  model::Errors errors;
  model::Value document = model::read_document(cell.text, cell.file, errors).value();
  model::apply_overrides(cell.overrides, document, errors);
  std::string text = fmt::format("{}. World: {}. {}: {}. Options: {}.",
                                 cell.description.empty() ? cell.file : cell.description,
                                 cell.sim ? "sim" : "live", cell.is_redis() ? "Masters" : "Nodes",
                                 cell.lock.nodes.size(), to_json(*document.find("lock")));
  if (!cell.lock.driver()) return text + " Version: holdfast " HOLDFAST_VERSION ".";
  const external::Description& declared = external::describe(cell, *cell.lock.driver());
  Arguments versions;
  for (const auto& [name, version] : declared.versions) {
    versions.push_back(fmt::format("{} {}", name, version));
  }
  return fmt::format("{} Checked for the claim: {}. Versions: {}.", text,
                     model::kClaimNames.word(declared.claim), fmt::join(versions, ", "));
}

// Adds a row with the scenario of each cell.
void add_lock_row(compare::Matrix& matrix, const model::Scenario& lock) {
  compare::LockRow row{report::file_name(lock.name), lock.description};
  if (matrix.alternatives) row.name = std::filesystem::path(lock.file).parent_path().filename();
  if (std::ranges::count(matrix.locks, row.name, &compare::LockRow::name) > 0) {
    bad_input(fmt::format(R"(compare: two locks are called "{}"; change "name" in {})", row.name,
                          lock.file));
  }

  if (has_lock_file(lock)) {
    bad_input("compare: " + lock.file + " is a scenario; pass its lock file " +
              lock.lock.origin.file);
  }
  if (lock.lock.permits > 1) {
    bad_input(fmt::format(R"(compare: {} has "permits": {}, but the standard faults need a lock )"
                          R"(with one holder; remove "permits", or use holdfast test)",
                          lock.file, lock.lock.permits));
  }

  // An alternative has one file for each fault. Other locks get the fault through overrides.
  for (const compare::StandardFault& fault : matrix.faults) {
    compare::Cell& cell = row.cells.emplace_back();
    const auto overrides = compare::overrides_for(fault, lock);
    const std::string file =
        matrix.alternatives ? model::folder_of(lock.file) + fault.name + ".json" : lock.file;
    const bool applies = matrix.alternatives ? model::is_file(file) : !overrides.empty();
    if (!applies) continue;

    const auto worlds = lock.sim ? model::Worlds::sim_only : model::Worlds::as_written;
    cell.scenario = value_or_exit(model::parse_file(file, overrides, worlds));
    external::check_drivers(*cell.scenario);
    row.setup = matrix.alternatives ? "In no-fault: " + lock_setup_text(lock)
                                    : lock_setup_text(*cell.scenario);
    cell.scenario->name = row.name + "." + fault.name;
    cell.scenario->description = fault.description;
    cell.scenario->checks_handover = !matrix.alternatives;
  }
  matrix.locks.push_back(std::move(row));
}

// Returns the matrix without verdicts.
compare::Matrix plan_matrix(const Arguments& locks, const Arguments& faults, bool alternatives) {
  const std::string folder = std::filesystem::proximate(model::data_path("comparisons"));
  const std::string rows = folder + (alternatives ? "/alternatives" : "/locks");
  compare::Matrix matrix{.alternatives = alternatives};
  const auto columns = compare::read_standard_faults(
      folder + (alternatives ? "/alternatives.json" : "/faults.json"));

  // Select the columns. Figures cannot be selected, and are always shown.
  Arguments known;
  for (const compare::StandardFault& fault : columns) {
    const bool is_figure = fault.measure.has_value();
    if (!is_figure) known.push_back(fault.name);
    if (is_figure || faults.empty() || std::ranges::count(faults, fault.name) > 0) {
      matrix.faults.push_back(fault);
    }
  }
  for (const std::string& name : faults) require_standard("fault", name, known);

  // Select the rows. Without arguments, a lock that cannot be simulated needs --alternatives.
  known.clear();
  for (const auto& row : std::filesystem::directory_iterator(rows)) {
    known.push_back(row.path().stem());
  }
  std::ranges::sort(known);
  for (const std::string& name : locks.empty() ? known : locks) {
    const bool is_file = !alternatives && name.ends_with(".json");
    if (!is_file) require_standard("lock", name, known);
    const auto file = fmt::format("{}/{}{}.json", rows, name, alternatives ? "/no-fault" : "");
    const auto lock = value_or_exit(model::parse_file(is_file ? name : file));
    if (!locks.empty() || lock.sim || alternatives) add_lock_row(matrix, lock);
  }
  return matrix;
}

// Runs a cell as `holdfast run` would, and writes its reports to a subfolder of `out`.
void run_cell(const compare::Matrix& matrix, compare::LockRow& row, std::size_t column,
              const std::string& out, unsigned jobs) {
  compare::Cell& cell = row.cells[column];
  if (!cell.scenario) return;
  const model::Scenario& scenario = *cell.scenario;
  const RunOptions options{.files = {}, .seeds = matrix.seeds, .jobs = jobs};
  history::History run;
  report::Report report{HOLDFAST_VERSION, {}};
  report::ScenarioResult& result = report.scenarios.emplace_back(
      scenario.sim ? evaluate_batch(scenario, options, simulate(scenario, options))
                   : run_live(scenario, options, &run));
  if (interrupted) return;
  if (result.environment_failures > 0) throw std::runtime_error(result.environment_failure);

  result.description = scenario.description;  // Omit the long list of overrides.
  matrix.alternatives ? evaluate_alternative(matrix, row, column, result, run)
                      : evaluate(cell, result);
  if (!result.server.empty() && row.servers.insert(result.server).second) {
    row.setup += " Server: " + result.server + ".";
  }

  // The cell links to its worst violation, or else to the index of its reports.
  exit_on_error(report::check_no_links(out, scenario.name));
  exit_on_error(report::write_reports(report, out + scenario.name));
  cell.page = (result.violations.empty() ? report.index_path : result.violations.front().html_path)
                  .substr(out.size());
}

}  // namespace

int compare_command(const Arguments& arguments) {
  const auto parsed = parse_arguments("compare", arguments, compare_options_description());
  const po::variables_map& values = parsed.values;
  const std::filesystem::path root = read_out(values);
  remove_old_reports("compare", root, values);

  auto matrix = plan_matrix(parsed.positional, values["fault"].as<Arguments>(),
                            values.contains("alternatives"));
  for (const std::string option : {"seeds", "jobs"}) {
    if (!matrix.alternatives || values[option].defaulted()) continue;
    bad_input("compare: --alternatives runs each cell once, live; remove --" + option);
  }
  matrix.seeds = *read_count(values, "seeds", 1);
  // The default is 1, because starting more driver processes costs more than a few seeds do.
  const unsigned jobs = read_jobs(values);

  const std::string out = root / "compare/";
  exit_on_error(report::create_folder(root, "compare"));

  for (compare::LockRow& row : matrix.locks) {
    print_note("running " + row.name);
    for (std::size_t column = 0; column < row.cells.size(); ++column) {
      run_cell(matrix, row, column, out, jobs);
      if (interrupted) return kInterrupted;
    }
    if (!matrix.alternatives) compare::warn_of_side_effects(matrix, row);
  }

  exit_on_error(report::write_file(out + "matrix.md", compare::render_markdown(matrix)));
  exit_on_error(report::write_file(out + "index.html", compare::render_html(matrix)));
  print(fmt::format("{}\nversions, options and fixes: {}index.html\n",
                    compare::render_terminal(matrix), out));
  return kOk;
}

}  // namespace holdfast::cli
