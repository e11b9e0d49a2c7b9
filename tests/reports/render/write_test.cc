#include "reports/render/write.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <set>

#include "tests/reports/golden_file.h"
#include "tests/reports/sample_histories.h"
#include "tests/support/test_folder.h"

namespace holdfast::report {
namespace {

namespace fs = std::filesystem;

Report two_scenarios() {
  Report report;
  report.scenarios.push_back(result_of(gc_pause(), "description"));
  report.scenarios.push_back(result_of(clock_step(), "description"));
  return report;
}

std::set<std::string> files_in(const std::string& dir) {
  std::set<std::string> names;
  for (const auto& entry : fs::directory_iterator(dir)) names.insert(entry.path().filename());
  return names;
}

TEST(WriteReports, MakesTheFolderAndAllFiles) {
  const TestFolder folder;
  Report report = two_scenarios();
  const std::string dir = folder / "new/deep";
  EXPECT_EQ(write_reports(report, dir), std::nullopt);
  const std::set<std::string> expected = {"gc-pause-sim-seed-7.history.jsonl",
                                          "gc-pause-sim-seed-7.html",
                                          "index.html",
                                          "junit.xml",
                                          "redlock5-clock-step-sim-seed-7.history.jsonl",
                                          "redlock5-clock-step-sim-seed-7.html",
                                          "report.json",
                                          "report.md"};
  EXPECT_EQ(files_in(dir), expected);
  EXPECT_EQ(report.scenarios[0].violations[0].html_path, dir + "/gc-pause-sim-seed-7.html");
  EXPECT_NE(file_contents(dir + "/index.html").find("href=\"gc-pause-sim-seed-7.html\""),
            std::string::npos);
  EXPECT_NE(file_contents(dir + "/report.json").find("gc-pause-sim-seed-7.html"),
            std::string::npos);
}

TEST(WriteReports, ASecondReportReplacesTheFirst) {
  const TestFolder folder;
  Report report = two_scenarios();
  ASSERT_EQ(write_reports(report, folder.path()), std::nullopt);
  report.scenarios[0].violations[0].explanation.sentence = "something else";
  ASSERT_EQ(write_reports(report, folder.path()), std::nullopt);
  EXPECT_NE(file_contents(folder / "gc-pause-sim-seed-7.html").find("something else"),
            std::string::npos);
}

TEST(WriteReports, PagesOfTheSameNameDoNotOverwriteEachOther) {
  const TestFolder folder;
  Report report = two_scenarios();
  report.scenarios[1].name = report.scenarios[0].name;
  report.scenarios.push_back(report.scenarios[0]);
  report.scenarios[2].name = "../../gc-pause";
  ASSERT_EQ(write_reports(report, folder.path()), std::nullopt);
  EXPECT_EQ(report.scenarios[1].violations[0].html_path, folder / "gc-pause-sim-seed-7-2.html");
  EXPECT_EQ(report.scenarios[2].violations[0].html_path,
            folder / "_..-..-gc-pause-sim-seed-7.html");
  EXPECT_EQ(files_in(folder.path()).size(), 10u);
}

TEST(WriteReports, FailsIfFolderPathIsFile) {
  const TestFolder folder;
  std::ofstream(folder / "taken") << "x";
  Report report = two_scenarios();
  const auto problem = write_reports(report, folder / "taken");
  ASSERT_TRUE(problem.has_value());
  EXPECT_NE(problem->find("taken"), std::string::npos);
  const auto below = write_reports(report, folder / "taken/deeper");
  EXPECT_TRUE(below.has_value());
  EXPECT_TRUE(report.scenarios[0].violations[0].html_path.empty());
}

TEST(WriteReports, ContinuesAfterOneFileFails) {
  const TestFolder folder;
  fs::create_directories(folder / "report.md");
  Report report = two_scenarios();
  const auto problem = write_reports(report, folder.path());
  ASSERT_TRUE(problem.has_value());
  EXPECT_NE(problem->find("report.md: Is a directory"), std::string::npos) << *problem;
  EXPECT_EQ(files_in(folder.path()).size(), 8u) << "no temporary file stays behind";
  EXPECT_TRUE(fs::exists(report.scenarios[1].violations[0].html_path));
}

TEST(WriteReports, WritesPageAndHistoryOrNeither) {
  const TestFolder folder;
  fs::create_directories(folder / "gc-pause-sim-seed-7.html");
  Report report = two_scenarios();
  const auto problem = write_reports(report, folder.path());
  ASSERT_TRUE(problem.has_value());
  EXPECT_TRUE(report.scenarios[0].violations[0].html_path.empty());
  EXPECT_FALSE(fs::exists(folder / "gc-pause-sim-seed-7.history.jsonl"));
  for (const char* name : {"index.html", "report.json", "report.md", "junit.xml"}) {
    EXPECT_EQ(file_contents(folder / name).find("gc-pause-sim-seed-7"), std::string::npos) << name;
    EXPECT_NE(file_contents(folder / name).find("clock-step-sim-seed-7"), std::string::npos)
        << name;
  }
  const auto saved = nlohmann::json::parse(file_contents(folder / "report.json"));
  EXPECT_EQ(saved["scenarios"][0]["violations"][0]["page"], "");
  EXPECT_NE(saved["scenarios"][1]["violations"][0]["page"], "");
}

TEST(WriteReports, RemovesOnlyFilesOfPreviousReport) {
  const TestFolder folder;
  Report report = two_scenarios();
  ASSERT_EQ(write_reports(report, folder.path()), std::nullopt);
  for (const char* name : {"notes.html", "kept-gc-pause-sim-seed-7.html", "mine.history.jsonl"}) {
    std::ofstream(folder / name) << "user data";
  }
  report.scenarios.erase(report.scenarios.begin());
  ASSERT_EQ(write_reports(report, folder.path()), std::nullopt);
  const std::set<std::string> expected = {"index.html",
                                          "junit.xml",
                                          "kept-gc-pause-sim-seed-7.html",
                                          "mine.history.jsonl",
                                          "notes.html",
                                          "redlock5-clock-step-sim-seed-7.history.jsonl",
                                          "redlock5-clock-step-sim-seed-7.html",
                                          "report.json",
                                          "report.md"};
  EXPECT_EQ(files_in(folder.path()), expected);
}

TEST(WriteReports, ForeignReportJsonDeletesNothing) {
  const TestFolder folder;
  const auto remaining = [&](const std::string& json) {
    std::ofstream(folder / "report.json") << json;
    for (const char* page : {"x-seed-1.html", "notes.html"}) {
      std::ofstream(folder / page) << R"(<meta name="generator" content="Holdfast">)";
    }
    Report report;
    const bool is_foreign = json.find("holdfast_report") == json.npos;
    EXPECT_EQ(write_reports(report, folder.path()).has_value(), is_foreign);
    return files_in(folder.path()).size();
  };
  constexpr std::size_t kAll = 6;
  const std::string listed = R"("scenarios": [ { "violations": [ { "page": )";
  EXPECT_EQ(remaining("no json"), kAll);
  EXPECT_EQ(remaining("[]"), kAll);
  EXPECT_EQ(remaining("{ " + listed + R"("x-seed-1.html" } ] } ] })"), kAll) << "not ours";
  EXPECT_EQ(remaining(R"({ "holdfast_report": 1, "scenarios": 7 })"), kAll);
  EXPECT_EQ(remaining(R"({ "holdfast_report": 1, )" + listed + R"("notes.html" } ] } ] })"), kAll);
  EXPECT_EQ(remaining(R"({ "holdfast_report": 1, )" + listed + R"("x-seed-1.html" } ] } ] })"),
            kAll - 1);
}

// Writes a report under a file size limit, to simulate a full disk.
std::optional<std::string> write_limited(Report& report, const std::string& folder, rlim_t most) {
  rlimit old_limit{};
  EXPECT_EQ(getrlimit(RLIMIT_FSIZE, &old_limit), 0);
  const auto old_handler = std::signal(SIGXFSZ, SIG_IGN);
  rlimit small = old_limit;
  small.rlim_cur = most;
  EXPECT_EQ(setrlimit(RLIMIT_FSIZE, &small), 0);
  auto problem = write_reports(report, folder);
  setrlimit(RLIMIT_FSIZE, &old_limit);
  std::signal(SIGXFSZ, old_handler);
  return problem;
}

TEST(WriteReports, AFullDiskKeepsWhatFits) {
  const TestFolder folder;
  Report report = two_scenarios();
  const auto problem = write_limited(report, folder.path(), 20'000);
  ASSERT_TRUE(problem.has_value());
  EXPECT_NE(problem->find("cannot write"), std::string::npos) << *problem;
  EXPECT_NE(problem->find("File too large"), std::string::npos) << *problem;
  const auto names = files_in(folder.path());
  EXPECT_TRUE(names.contains("junit.xml"));
  EXPECT_TRUE(names.contains("index.html"));
  EXPECT_NE(report.index_path, "");
  for (const std::string& name : names) {
    EXPECT_FALSE(name.ends_with(".html") && name != "index.html") << name << " is too large";
    EXPECT_FALSE(name.starts_with(".")) << name << " is half a file";
  }
}

TEST(WriteReports, ClearsIndexPathIfIndexCannotBeWritten) {
  const TestFolder folder;
  Report report = two_scenarios();
  ASSERT_EQ(write_reports(report, folder.path()), std::nullopt);
  report.scenarios.pop_back();
  EXPECT_TRUE(write_limited(report, folder.path(), 10));
  EXPECT_EQ(report.index_path, "");
  EXPECT_FALSE(files_in(folder.path()).contains("index.html")) << "the old index must be deleted";
}

}  // namespace
}  // namespace holdfast::report
