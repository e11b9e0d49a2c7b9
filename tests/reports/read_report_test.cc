#include "reports/read/read_report.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>

#include "reports/render/write.h"
#include "tests/reports/golden_file.h"
#include "tests/reports/sample_histories.h"
#include "tests/support/test_folder.h"

namespace holdfast::report {
namespace {

namespace fs = std::filesystem;
using Json = nlohmann::json;

Report finished_run() {
  Report report;
  report.program_version = "0.1.0";
  report.scenarios.push_back(result_of(gc_pause(), "A paused client <writes> & \"lives\" on"));
  report.scenarios.push_back(result_of(clock_step(), "A clock steps"));
  report.scenarios.push_back(result_of(gc_pause(true), "No violation was kept of this one"));
  report.scenarios[2].violations.clear();
  report.scenarios[2].world = history::World::live;
  report.scenarios[2].met = false;
  report.scenarios[2].seconds = 1.0 / 3;
  report.scenarios[2].not_met_reason = report.scenarios[2].vacuous_reason = "nothing happened";
  report.scenarios[2].environment_failures = 1;
  report.scenarios[2].environment_failure = "no redis-server";
  report.scenarios[2].vacuous = 3;
  report.scenarios[2].out_of_budget = 4;
  report.scenarios[2].kernel_events = 1'000'000'000'000'000'007;
  report.scenarios[2].checks.push_back(
      {check::Check::key_left_behind, "holds", 1, 0, 2, true, "no key was left"});
  report.scenarios[2].retry_reason = "link A->n1 does not refuse";
  ScenarioResult& first = report.scenarios[0];
  first.checks[0].first_violated_seed = 0;
  ViolationRun& run = first.violations[0];
  run.explanation = explain(run.history, run.check_result, check::Check::stale_write);
  run.fixes = {{"WAIT", "replicas: 1", FixOutcome::blocks_lock, "acquisitions drop from 2 to 0"}};
  report.interrupted = true;
  return report;
}

std::map<std::string, std::string> contents_of(const std::string& dir) {
  std::map<std::string, std::string> all;
  for (const auto& entry : fs::directory_iterator(dir)) {
    all[entry.path().filename()] = file_contents(entry.path());
  }
  return all;
}

// Writes a valid report, then corrupts its report.json and returns the resulting error.
class BrokenReport {
 public:
  BrokenReport() {
    Report report = finished_run();
    EXPECT_EQ(write_reports(report, folder_.path()), std::nullopt);
  }
  std::string path(const std::string& name) const { return folder_ / name; }
  std::string error_with(const std::string& pointer, const Json& value) const {
    Json report = Json::parse(file_contents(folder_ / "report.json"));
    report.at(Json::json_pointer(pointer)) = value;
    return error_for(report.dump());
  }
  std::string error_for(const std::string& report) const {
    std::ofstream(folder_ / "report.json") << report;
    return error_text();
  }
  std::string error_text() const {
    const auto read = read_report(folder_.path());
    const auto* error = std::get_if<ReportError>(&read);
    return error == nullptr ? "" : error->text();
  }

 private:
  TestFolder folder_;
};

void expect_error(const std::string& error_text, const std::string& place,
                  const std::string& message) {
  EXPECT_TRUE(error_text.starts_with(place + ": ")) << error_text;
  EXPECT_NE(error_text.find(message), std::string::npos) << error_text;
}

TEST(ReadReport, RoundTripProducesIdenticalFiles) {
  const TestFolder folder;
  Report first = finished_run();
  ASSERT_EQ(write_reports(first, folder.path()), std::nullopt);
  const auto before = contents_of(folder.path());
  ASSERT_EQ(before.size(), 8u);
  auto read = read_report(folder.path());
  ASSERT_TRUE(std::holds_alternative<Report>(read)) << std::get<ReportError>(read).text();
  // Reuse the folder, because reports contain its path.
  for (const auto& [name, text] : before) fs::remove(folder / name);
  ASSERT_EQ(write_reports(std::get<Report>(read), folder.path()), std::nullopt);
  EXPECT_EQ(contents_of(folder.path()), before);
}

TEST(ReadReport, ChecksAndExplainsHistoryAgain) {
  const TestFolder folder;
  Report first = finished_run();
  ViolationRun& run = first.scenarios[0].violations[0];
  const std::string sentence = run.explanation.sentence;
  run.explanation.sentence = "words of an older program";
  run.check_result = {};
  ASSERT_EQ(write_reports(first, folder.path()), std::nullopt);
  auto read = read_report(folder.path());
  ASSERT_TRUE(std::holds_alternative<Report>(read));
  const ViolationRun& again = std::get<Report>(read).scenarios[0].violations[0];
  EXPECT_EQ(again.explanation.sentence, sentence);
  EXPECT_EQ(again.check_result.verdict, check::RunVerdict::violated);
  EXPECT_EQ(again.seed, 7u);
  EXPECT_TRUE(again.rerun_identical);
}

TEST(ReadReport, RejectsFolderWithoutReport) {
  const TestFolder folder;
  const auto nothing = read_report(folder.path());
  ASSERT_TRUE(std::holds_alternative<ReportError>(nothing));
  expect_error(std::get<ReportError>(nothing).text(), folder / "report.json", "expected");
  const auto missing = read_report(folder / "no-such-folder");
  ASSERT_TRUE(std::holds_alternative<ReportError>(missing));
  expect_error(std::get<ReportError>(missing).text(), folder / "no-such-folder", "folder");
}

TEST(ReadReport, SyntaxErrorHasLineAndColumn) {
  const BrokenReport report;
  expect_error(report.error_for("{\n \"holdfast_report\": 1,\n ?"),
               report.path("report.json") + ":3:2", "invalid JSON");
  expect_error(report.error_for(""), report.path("report.json") + ":1:1", "invalid JSON");
  expect_error(report.error_for("[]"), report.path("report.json"), "expected a report");
}

TEST(ReadReport, AWrongOrMissingFieldIsNamedWithItsScenario) {
  const BrokenReport report;
  EXPECT_EQ(report.error_with("/scenarios/1/runs", 5), "") << "the file itself is good";
  expect_error(report.error_with("/scenarios/1/runs", "many"), report.path("report.json"),
               "scenarios[1]: \"runs\"");
}

TEST(ReadReport, RejectsInvalidFields) {
  const auto damage = [](const std::string& pointer, const Json& value, const std::string& words) {
    const BrokenReport report;
    expect_error(report.error_with(pointer, value), report.path("report.json"), words);
  };
  damage("/holdfast_report", 2, "\"holdfast_report\": 1");
  damage("/interrupted", "no", "\"interrupted\" is not true or false");
  damage("/scenarios", 1, "\"scenarios\" is not an array");
  damage("/scenarios/0", 1, "\"scenarios\" is not an array of objects");
  damage("/scenarios/0/source", Json::array({1}), "scenarios[0]: \"source\"");
  damage("/scenarios/2/invariants/1/invariant", "loyalty", "scenarios[2]: invariants[1]: unknown");
  damage("/scenarios/0/violations/0/seed", -1, "scenarios[0]: violations[0]: \"seed\"");
  damage("/scenarios/0/violations/0/history", "../x", "is not the name of a file");
  damage("/scenarios/0/violations/0", Json::object(), "expected the field \"seed\"");
}

TEST(ReadReport, ADamagedOrMissingHistoryIsNamedWithItsLine) {
  const BrokenReport report;
  const std::string history = report.path("gc-pause-sim-seed-7.history.jsonl");
  const std::string whole = file_contents(history);
  std::ofstream(history) << whole.substr(0, whole.find('\n') + 1) << "{\"at\":0,\"kind\":\"x\"}\n";
  expect_error(report.error_text(), history + ":2", "unknown kind");
  fs::remove(history);
  expect_error(report.error_text(), history, "cannot open the history");
}

}  // namespace
}  // namespace holdfast::report
