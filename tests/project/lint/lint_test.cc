// Applies each source rule to the project, and to sample code that the rule must reject.
#include <gtest/gtest.h>

#include <filesystem>
#include <set>

#include "tests/project/lint/rules.h"

namespace holdfast::lint {
namespace {

template <class Rule>
std::string all_findings(Rule rule) {
  std::string text;
  for (const SourceFile& file : sources()) {
    for (const auto& finding : rule(file)) text += finding + "\n";
  }
  return text;
}

SourceFile sample(const std::string& path, std::vector<std::string> lines) {
  return {path, std::move(lines)};
}

TEST(Lint, ScansEveryTopLevelFolder) {
  std::set<std::string> folders;
  for (const auto& file : sources()) folders.insert(file.path.substr(0, file.path.find('/')));
  EXPECT_EQ(folders, (std::set<std::string>{"lockcore", "reports", "scenarios", "sim", "tests"}));
}

TEST(Lint, LinesAreShort) { EXPECT_EQ(all_findings(long_lines), ""); }
TEST(Lint, FindsLongLine) {
  EXPECT_EQ(long_lines(sample("sim/a.cc", {std::string(101, 'x')})).size(), 1U);
  EXPECT_TRUE(long_lines(sample("sim/a.cc", {std::string(100, 'x')})).empty());
}

TEST(Lint, FunctionsAreShort) { EXPECT_EQ(all_findings(long_functions), ""); }
TEST(Lint, FindsLongFunction) {
  std::vector<std::string> lines{"int f() {"};
  lines.insert(lines.end(), 70, "  g();");
  lines.emplace_back("}");
  EXPECT_EQ(long_functions(sample("sim/a.cc", lines)).size(), 1U);
  lines.erase(lines.begin() + 1, lines.begin() + 3);
  EXPECT_TRUE(long_functions(sample("sim/a.cc", lines)).empty());
}

TEST(Lint, EveryAwaitIsAloneInItsStatement) { EXPECT_EQ(all_findings(bad_awaits), ""); }
TEST(Lint, FindsAwaitsThatGccMiscompiles) {
  for (const std::string line :
       {"  if (co_await f()) g();", "  while (!co_await f()) {", "  auto x = a && co_await f();",
        "  co_await f({1, 2});", "  co_await f([x] { return x; });", "  g(co_await f());",
        "  auto [a, b] = co_await f();", "  auto x = c ? co_await a : T();"}) {
    EXPECT_EQ(bad_awaits(sample("sim/a.cc", {line})).size(), 1U) << line;
  }
  for (const std::string line : {"  co_await f(a, b);", "  auto x = co_await f();",
                                 "  x = co_await f();", "  const auto x = co_await g.f(a);",
                                 "  co_return co_await f(a);", "  // if (co_await f())"}) {
    EXPECT_TRUE(bad_awaits(sample("sim/a.cc", {line})).empty()) << line;
  }
  EXPECT_EQ(bad_awaits(sample("sim/a.cc", {"  co_await f(a,", "             {1});"})).size(), 1U);
}

TEST(Lint, SimulatedCodeIsDeterministic) { EXPECT_EQ(all_findings(nondeterminism), ""); }
TEST(Lint, FindsNondeterminismInSimulatedCode) {
  EXPECT_EQ(
      nondeterminism(sample("sim/a.cc", {"  auto t = std::chrono::steady_clock::now();"})).size(),
      1U);
  EXPECT_EQ(nondeterminism(sample("lockcore/a.cc", {"std::random_device d;"})).size(), 1U);
  EXPECT_EQ(nondeterminism(sample("reports/a.cc", {"getenv(\"X\");"})).size(), 1U);
  EXPECT_EQ(nondeterminism(sample("scenarios/src/replay/a.cc", {"std::thread t;"})).size(), 1U);
  EXPECT_TRUE(nondeterminism(sample("scenarios/src/cli/a.cc", {"std::thread t;"})).empty());
  EXPECT_TRUE(nondeterminism(sample("sim/a.cc", {"// std::thread"})).empty());
}

TEST(Lint, AllOutputOfTheProgramIsEscaped) {
  EXPECT_EQ(all_findings(unescaped_output), "");
  EXPECT_EQ(unescaped_output(sample("scenarios/src/cli/a.cc", {"fmt::print(name);"})).size(), 1U);
}

TEST(Lint, NoLayerIncludesAHigherOne) { EXPECT_EQ(all_findings(layering_violations), ""); }
TEST(Lint, FindsIncludeOfHigherLayer) {
  EXPECT_EQ(layering_violations(sample("lockcore/a.cc", {"#include \"sim/core/kernel.h\""})).size(),
            1U);
  EXPECT_EQ(
      layering_violations(sample("reports/check/a.cc", {"#include <holdfast/lock.h>"})).size(), 1U);
  EXPECT_EQ(
      layering_violations(sample("sim/a.cc", {"#include \"scenarios/src/model/model.h\""})).size(),
      1U);
  EXPECT_EQ(
      layering_violations(sample("reports/check/a.cc", {"#include <nlohmann/json.hpp>"})).size(),
      1U);
  EXPECT_EQ(layering_violations(sample("lockcore/src/io/a.cc", {"#include <uv.h>"})).size(), 1U);
  EXPECT_EQ(
      layering_violations(sample("lockcore/src/io/a.cc", {"#include <prometheus/x.h>"})).size(),
      1U);
  EXPECT_TRUE(layering_violations(sample("lockcore/src/io/a.cc", {"#include <hiredis/hiredis.h>"}))
                  .empty());
  EXPECT_TRUE(layering_violations(sample("sim/a.cc", {"#include <holdfast/env.h>"})).empty());
  EXPECT_EQ(layering_violations(sample("sim/core/a.h", {"#include \"sim/redis/a.h\""})).size(), 1U);
  EXPECT_EQ(
      layering_violations(sample("lockcore/include/a.h", {"#include \"lockcore/src/a.h\""})).size(),
      1U);
}

TEST(Lint, ProgramIncludesOnlyLowerLayers) {
  const auto is_allowed = [](const std::string& from, const std::string& to) {
    return layering_violations(
               sample("scenarios/src/" + from, {"#include \"scenarios/src/" + to + '"'}))
        .empty();
  };
  EXPECT_TRUE(is_allowed("replay/a.cc", "worlds/live/network/b.h"));
  EXPECT_TRUE(is_allowed("clients/external/a.cc", "clients/b.h"));
  EXPECT_FALSE(is_allowed("clients/a.cc", "clients/external/b.h"));
  EXPECT_FALSE(is_allowed("worlds/live/a.cc", "replay/b.h"));
  EXPECT_FALSE(is_allowed("sweep/a.cc", "search/b.h"));
  EXPECT_FALSE(is_allowed("cli/a.cc", "unlisted/b.h"));
}

TEST(Lint, AllCppOfScenariosIsBelowSrc) {
  const auto misplaced = [](const SourceFile& file) {
    const bool is_outside = file.path.starts_with("scenarios/") &&
                            !file.path.starts_with("scenarios/src/") &&
                            !file.path.starts_with("scenarios/examples/");  // Code for users.
    return is_outside ? Findings{file.path} : Findings();
  };
  EXPECT_EQ(all_findings(misplaced), "");
}

TEST(Lint, TopLevelHasOnlyAllowedEntries) {
  const std::set<std::string> allowed{"CMakeLists.txt", "CMakePresets.json", "LICENSE",
                                      "README.md",      "lockcore",          "sim",
                                      "scenarios",      "reports",           "tests"};
  for (const auto& entry : std::filesystem::directory_iterator(HOLDFAST_SOURCE_DIR)) {
    const std::string name = entry.path().filename().string();
    const bool generated = name == "build" || name == "reports-out";
    EXPECT_TRUE(name.starts_with(".") || generated || allowed.contains(name)) << name;
  }
}

}  // namespace
}  // namespace holdfast::lint
