#include <gtest/gtest.h>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

const std::string kSampleHistories = HOLDFAST_SOURCE_DIR "/tests/system/fuzz/corpus/history/";

TEST(CheckCommand, PrintsTheDocumentedOutputForALog) {
  const Sandbox sandbox;
  const auto log = sandbox.write("locks.jsonl", contents(kSampleHistories + "locks.jsonl"));
  const Outcome outcome = run_program(sandbox, {"check", log, "--clock-skew", "50ms"});
  EXPECT_EQ(outcome.code, 1);
  EXPECT_TRUE(has_text(contents(HOLDFAST_SOURCE_DIR "/scenarios/docs/check.md"),
                       "50ms\n" + outcome.out + "```"))
      << outcome.out;
  EXPECT_EQ(run_program(sandbox, {"check", log, "--clock-skew", "6s"}).code, 0);
  EXPECT_FALSE(
      std::filesystem::exists(sandbox.work() / "reports-out/check/locks-log-excerpt.html"));
  // This skew would excuse any overlap.
  const Outcome excused = run_program(sandbox, {"check", log, "--clock-skew", "16s"});
  EXPECT_EQ(excused.code, 0);
  EXPECT_TRUE(has_text(excused.out, "locks.jsonl: not checked"));
  EXPECT_EQ(run_program(sandbox, {"check", log, "--clock-skew", "6"}).code, 2);
}

TEST(CheckCommand, ReadsSeveralLogsWithOtherFieldNamesAndMilliseconds) {
  const Sandbox sandbox;
  sandbox.write("a.log", R"({"ts":1766750000000,"hostname":"web-1","key":"a","msg":"acquired"}
                            {"ts":1766750015200,"hostname":"web-1","key":"a","msg":"released"})");
  sandbox.write("b.log", R"({"msg":"listening"}
                            {"ts":1766750010050,"hostname":"web-2","key":"a","msg":"acquired"}
                            {"ts":1766750011000,"hostname":"web-2","key":"a","msg":"released"})");
  EXPECT_TRUE(has_text(run_program(sandbox, {"check", "a.log", "b.log"}).err, "other names"));

  const Outcome outcome = run_program(sandbox, {"check", "a.log", "b.log", "--client=hostname",
                                                "--lock=key", "--event=msg", "--time=ts"});
  EXPECT_EQ(outcome.code, 1) << outcome.err;
  EXPECT_TRUE(has_text(outcome.out,
                       "2025-12-26 11:53:30.050 UTC  web-2 (line 2 of b.log) acquired it while "
                       "web-1 (line 1 of a.log) held it; overlap 950 ms"))
      << outcome.out;
  const Outcome mixed = run_program(sandbox, {"check", kSampleHistories + "mutex.edn", "a.log"});
  EXPECT_TRUE(has_text(mixed.err, "only a lock log can have several files")) << mixed.err;
}

TEST(CheckCommand, UnprovenOverlapInADamagedLogFails) {
  const Sandbox sandbox;
  const auto log = sandbox.write("locks.jsonl", R"(
      {"client": "A", "lock": "k", "event": "acquired", "time": 1}
      {"client": "B", "lock": "k", "event": "acquired", "time": 2}
      {"client": "B", "lock": "k", "event": "released", "time": 3}
      {"client": "A", "lock": "k", "event": "acquired", "time": 4}
      {"client": "A", "lock": "k", "event": "released", "time": 5}
      {"client": "A", "lock": "k", "event": "released", "time": 5})");
  EXPECT_EQ(run_program(sandbox, {"check", log}).code, 3);
  EXPECT_TRUE(has_text(contents(sandbox.work() / "reports-out/check/junit.xml"), "<failure"));
}

TEST(CheckCommand, JepsenReportNamesIndicesAndNoRedisFacts) {
  const Sandbox sandbox;
  EXPECT_EQ(run_program(sandbox, {"check", kSampleHistories + "mutex.edn", "--out", "a"}).code, 1);
  const std::string page = contents(sandbox.work() / "a/mutex-jepsen-excerpt.html");
  EXPECT_TRUE(has_text(
      page, "At index 15 process 1 acquired the lock, which process 0 had held since index 11"));
  EXPECT_TRUE(has_text(page, "index 16 (line 7): process 0 :fail :release"));
  const std::size_t begin = page.find("<main");
  std::string body = page.substr(begin, page.find("</main>") - begin);
  const std::size_t legend = body.find("<ul class=\"legend");  // A script hides its unused entries.
  body.erase(legend, body.find("</ul>", legend) - legend);
  for (const char* word : {"TTL", "quorum", "watchdog", "valid lease", "seed 0"})
    EXPECT_FALSE(has_text(body, word)) << word;
  EXPECT_EQ(run_program(sandbox, {"report", "a", "--out", "b"}).code, 0);
  EXPECT_TRUE(contents(sandbox.work() / "b/mutex-jepsen-excerpt.html") == page);
}

TEST(CheckCommand, ExplainsTheHistoryOfARunAndKeepsIt) {
  const Sandbox sandbox;
  ASSERT_EQ(run_program(sandbox, {"run", "gc-pause", "--seeds", "1"}).code, 0);
  const std::string history = "reports-out/gc-pause-sim-seed-1.history.jsonl";
  EXPECT_EQ(run_program(sandbox, {"check", history, "--out", "reports-out"}).code, 2);
  const Outcome outcome = run_program(sandbox, {"check", history});
  EXPECT_EQ(outcome.code, 1);
  EXPECT_TRUE(has_text(outcome.out, "was paused")) << outcome.out;
}

TEST(CheckCommand, MalformedFileExitsWithItsLineAndWritesNothing) {
  const Sandbox sandbox;
  const Outcome outcome =
      run_program(sandbox, {"check", sandbox.write("bad.edn", "\n{:process 0 :type :invoke :f}")});
  EXPECT_EQ(outcome.code, 2);
  EXPECT_EQ(outcome.err, "holdfast: bad.edn:2: unexpected '}'\n");
  EXPECT_EQ(sandbox.files().size(), 1U);
}

}  // namespace
}  // namespace holdfast::test
