// End-to-end tests of `holdfast compare`, with locks that need no driver.
#include <gtest/gtest.h>

#include <regex>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

TEST(CompareCommand, SeparatesBugsFromLimitsAndLinksEachCell) {
  const Sandbox sandbox;
  sandbox.write("mine.json", R"({ "holdfast": 1, "name": "mine", "description": "<no TTL>",
    "servers": { "redis": {} }, "lock": { "protocol": "setnx-only", "nodes": ["redis"] },
    "clients": { "X": [ { "acquire": "k" } ] }, "expect": { "key-left-behind": "violated" } })");
  const Outcome outcome =
      run_program(sandbox, {"compare", "holdfast", "set-nx-px", "mine.json", "--seeds=2",
                            "--fault=holder-crash", "--fault=holder-pause", "--fault=lost-reply",
                            "--fault=node-down"});
  ASSERT_EQ(outcome.code, 0) << outcome.err;
  for (const char* row :
       {R"(holdfast +ok +2 holders +ok +-\n +limit\+)",
        R"(set-nx-px +ok +2 holders +stall +-\n +limit *\n)", "mine +stall.*\n +bug"}) {
    EXPECT_TRUE(std::regex_search(outcome.out, std::regex(row))) << row << "\n" << outcome.out;
  }
  const fs::path folder = sandbox.work() / "reports-out" / "compare";
  const std::string markdown = contents(folder / "matrix.md");
  const std::string html = contents(folder / "index.html");
  EXPECT_TRUE(has_text(markdown, "Prevented by fencing"));
  EXPECT_TRUE(has_text(html, "&lt;no TTL&gt;"));
  const std::regex link(R"(\]\(([^)]+)\))");
  int links = 0;
  for (std::sregex_iterator it(markdown.begin(), markdown.end(), link), end; it != end;
       ++it, ++links) {
    EXPECT_TRUE(fs::exists(folder / it->str(1))) << it->str(1);
    EXPECT_TRUE(has_text(html, it->str(1)));
  }
  EXPECT_EQ(links, 9);
}

TEST(CompareCommand, EveryStandardFaultTakesEffectOnBothDeployments) {
  const Sandbox sandbox;
  const Outcome outcome =
      run_program(sandbox, {"compare", "holdfast", "holdfast-redlock", "--seeds=1"});
  ASSERT_EQ(outcome.code, 0) << outcome.err;
  EXPECT_FALSE(std::regex_search(outcome.out, std::regex(R"(holdfast.*(\?|\n +.*(bug|weakness)))")))
      << outcome.out;
}

TEST(CompareCommand, OutcomeDoesNotDependOnTheClaim) {
  const Sandbox sandbox;
  sandbox.write("plain.json", R"json({ "holdfast": 1, "name": "plain", "description": "No deadline",
    "servers": { "n1": {} }, "clients": { "X": [ { "acquire": "k" } ] },
    "lock": { "protocol": { "holdfast-protocol": 1, "name": "plain", "claim": "until_lost",
      "acquire": [ { "send": ["SET", "$key", "$token", "NX", "PX", "$lease_ms"], "expect": "OK" } ],
      "release": [ { "script":
        "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('del', KEYS[1]) end" } ]
    } } })json");
  const Outcome outcome = run_program(
      sandbox, {"compare", "set-nx-px", "plain.json", "--fault=partition", "--seeds=1"});
  const std::regex rows("set-nx-px +2 holders\n +limit\nplain +2 holders\n +limit\n");
  EXPECT_TRUE(std::regex_search(outcome.out, rows)) << outcome.out << outcome.err;
}

TEST(CompareCommand, BadInputIsRejectedBeforeAnythingRuns) {
  const Sandbox sandbox;
  sandbox.write("exec.json", R"({ "holdfast": 1, "name": "exec", "description": "a command",
    "servers": { "n1": {} }, "lock": { "driver": ["/bin/true"] },
    "clients": { "A": [ { "acquire": "k" } ] } })");
  for (const auto& [argument, words] : {std::pair{"redlock9", "unknown lock \"redlock9\""},
                                        {"--fault=fire", "unknown fault \"fire\""},
                                        {"--alternatives", "zookeeper-java"},
                                        {"--seeds=0", "at least 1"},
                                        {"holdfast", "two locks"},
                                        {"missing.json", "missing.json"},
                                        {"exec.json", "--allow-exec"}}) {
    const Outcome outcome = run_program(sandbox, {"compare", "holdfast", argument});
    EXPECT_EQ(outcome.code, 2) << argument;
    EXPECT_TRUE(has_text(outcome.err, words)) << outcome.err;
    EXPECT_FALSE(fs::exists(sandbox.work() / "reports-out"));
  }
}

}  // namespace
}  // namespace holdfast::test
