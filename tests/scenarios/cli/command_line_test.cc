// End-to-end tests of the program's output, files and exit codes.
#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "scenarios/src/model/read/parse.h"
#include "tests/reports/markup_check.h"
#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

using Json = nlohmann::json;
using Args = std::vector<std::string>;

// Expects exit code 2, a one-line error that contains `words`, and no other output or files.
void expect_refused(const Sandbox& sandbox, const Args& arguments, const std::string& words) {
  const auto before = sandbox.files();
  const Outcome outcome = run_program(sandbox, arguments);
  EXPECT_EQ(outcome.code, 2) << words;
  EXPECT_TRUE(has_text(outcome.err, words)) << "expected " << words << "\nin " << outcome.err;
  EXPECT_EQ(std::count(outcome.err.begin(), outcome.err.end(), '\n'), 1) << outcome.err;
  EXPECT_EQ(outcome.out, "");
  EXPECT_EQ(sandbox.files(), before);
  EXPECT_TRUE(sandbox.tmp_is_empty());
}

TEST(BadInput, MissingOrInvalidFiles) {
  const Sandbox sandbox;
  fs::create_directories(sandbox.work() / "empty");
  fs::create_symlink("nowhere", sandbox.work() / "dangling.json");
  sandbox.write("invalid.json", "{ \"holdfast\": 1,\n  \"name\" }");
  expect_refused(sandbox, {"run", "missing.json"},
                 "missing.json: no such file, folder or catalogue scenario; see holdfast list");
  expect_refused(sandbox, {"run", "dangling.json"}, "dangling.json");
  expect_refused(sandbox, {"run", "empty"}, "empty: no scenario files");
  expect_refused(sandbox, {"run", "invalid.json"}, "invalid.json:2:10: ");
  expect_refused(sandbox, {"list", "missing.json"}, "missing.json: no such file");
  expect_refused(sandbox, {"list", "invalid.json"}, "invalid.json:2:10: ");
}

TEST(BadInput, ScenarioErrorsHavePositionAndSuggestion) {
  const Sandbox sandbox;
  const auto refused = [&](const std::string& from, const std::string& to,
                           const std::string& words) {
    sandbox.write("wrong.json", changed("gc-pause", from, to));
    expect_refused(sandbox, {"run", "wrong.json"}, words);
  };
  refused("\"watchdog\"", "\"watchdg\"", ":13:67: unknown key \"watchdg\"");
  refused("\"watchdog\"", "\"watchdg\"", "did you mean \"watchdog\"?");
  refused("\"10s\"", "\"10 parsecs\"", ":13:60: \"ttl\" must be a duration");
  refused("[\"n1\"]", "[\"n2\"]", "no server is named \"n2\"; did you mean \"n1\"?");
  refused("\"pause\": \"A\"", "\"pause\": \"C\"", "is named \"C\"");
  refused("\"name\": \"gc-pause\"", "\"name\": \"a\", \"name\": \"b\"", "wrong.json:7:");
}

TEST(BadInput, OneBadFileAmongGoodOnesMeansThatNothingIsRun) {
  const Sandbox sandbox;
  sandbox.write("bad.json", changed("gc-pause", "\"10s\"", "10"));
  expect_refused(sandbox, {"run", catalogue("gc-pause"), "bad.json"}, "bad.json:13:60: \"ttl\"");
}

TEST(BadInput, UnknownCommands) {
  const Sandbox sandbox;
  expect_refused(sandbox, {"frobnicate"}, "unknown command 'frobnicate'");

  expect_refused(sandbox, {"live-client"}, "is an internal command");
}

TEST(BadInput, InvalidOptions) {
  const Sandbox sandbox;
  const std::string good = catalogue("gc-pause");
  const auto refused = [&](const Args& options, const std::string& words) {
    Args arguments{"run", good};
    arguments.insert(arguments.end(), options.begin(), options.end());
    expect_refused(sandbox, arguments, words);
  };
  refused({"--world", "mars"}, "--world mars: expected sim, live or both");
  refused({"--seeds", "0"}, "--seeds 0: expected at least 1");
  refused({"--seeds", "-1"}, "--seeds");
  refused({"--seeds", "many"}, "'many'");
  refused({"--seed", "1x"}, "'1x'");
  refused({"--seed", "18446744073709551615", "--seeds", "2"},
          "the last seed would exceed 2^64 - 1; use a smaller value");
  refused({"--jobs", "0"}, "--jobs 0: expected 1 to 1024");
  refused({"--jobs", "1025"}, "--jobs 1025: expected 1 to 1024");
  for (const char* scale : {"0", "nan", "1.5"}) {
    refused({"--world", "live", "--scale", scale}, "--scale: expected a number above 0");
  }
  refused({"--scale", "0.5"}, "--scale needs --world live or both");
  refused({"--out", ""}, "--out: expected a path");
  refused({"--junit", ""}, "--junit: expected a path");
  refused({"--json", ""}, "--json: expected a path");
  refused({"--bogus"}, "unrecognised option '--bogus'");
}

TEST(BadInput, OptionsThatContradictEachOtherOrTheFile) {
  const Sandbox sandbox;
  const std::string good = catalogue("gc-pause");
  sandbox.write("sim.json", changed("gc-pause", "[\"sim\", \"live\"]", "[\"sim\"]"));
  expect_refused(sandbox, {"run", good, "--redis", "127.0.0.1:1"}, "--redis needs --world live");
  expect_refused(sandbox, {"run", good, "--world", "live", "--redis", "unix:/x"},
                 "expected host:port");
  expect_refused(sandbox, {"run", good, "--world", "live", "--redis", ""}, "the host is missing");
  expect_refused(sandbox, {"run", good, "--world", "live", "--redis", "a:1,a:1"},
                 "--redis lists a:1 twice");
  expect_refused(sandbox, {"run", good, "--world", "live", "--redis", "127.0.0.1:1,127.1:1"},
                 "--redis lists 127.0.0.1:1 and 127.1:1, which are the same server");
  expect_refused(sandbox, {"run", good, "--world", "live", "--scale", "0.05"},
                 "gc-pause.json:13:11: at scale 0.05 the lease of 10s becomes 500ms");
  expect_refused(sandbox, {"run", "sim.json", "--world", "live"},
                 R"((live): "worlds" does not list "live"; use --world sim)");
  sandbox.write("live.json", changed("gc-pause", "[\"sim\", \"live\"]", "[\"live\"]"));
  expect_refused(sandbox, {"run", "live.json"}, "use --world live");
}

// Sentinel needs at least a second at any scale. The scaled job would finish before the failover
// and pass without testing anything.
TEST(BadInput, ScalesAtWhichTheClientsAreDoneBeforeTheFailover) {
  const Sandbox sandbox;
  const auto job = [](const std::string& work, const std::string& replication) {
    return R"({ "holdfast": 1, "name": "job", "description": "x", "worlds": ["sim", "live"],
      "servers": { "n1": { "sentinels": 3, "down_after": "1s" }, "n1r": { "replica_of": "n1" } },
      "lock": { "nodes": ["n1"], "ttl": "30s", "watchdog": true, "retry": "100ms",
                "request_timeout": "250ms" },
      "clients": {
        "A": [ { "acquire": "k" }, { "work": ")" +
           work + R"(" }, { "release": "k" } ],
        "B": [ { "sleep": "1s" }, { "acquire": "k", "wait": "60s" }, { "work": "1s" },
               { "release": "k" } ] },
      "faults": [ )" +
           replication + R"({ "crash": "n1", "at": "2s" } ], "until": "90s" })";
  };
  const std::string at = "job.json: scale 0.1 changes the outcome: at full scale ";
  sandbox.write("job.json", job("10s", R"({ "partition": ["n1", "n1r"], "at": "0s" }, )"));
  expect_refused(sandbox, {"run", "job.json", "--world", "live", "--scale", "0.1"},
                 at + "mutual-exclusion is violated, but not at this scale");
  sandbox.write("job.json", job("5s", ""));
  expect_refused(sandbox, {"run", "job.json", "--world", "live", "--scale", "0.1"},
                 at + "n1r is promoted while A");
}

TEST(BadInput, RemovedCommandNamesItsReplacement) {
  const Sandbox sandbox;
  expect_refused(sandbox, {"serve", "gc-pause"}, "use holdfast new NAME --app");
  expect_refused(sandbox, {"fault", "pause n1"}, R"(in the "faults" of a scenario file)");
  expect_refused(sandbox, {"check", "locks.log"}, "write its faults in a scenario file");
  expect_refused(sandbox, {"report", "reports-out"}, "repeat the holdfast run");
}

TEST(ExitCode, IsZeroWhenExpectationsAreMetAndOneWhenNot) {
  const Sandbox sandbox;
  const Outcome met = run_program(sandbox, {"run", catalogue("gc-pause"), "--seeds", "2"});
  EXPECT_EQ(met.code, 0) << met.err;
  EXPECT_EQ(met.err, "");
  EXPECT_TRUE(met.out.starts_with("ok       gc-pause  sim      2 runs")) << met.out;
  EXPECT_TRUE(has_text(met.out, "1 of 1 expectations met")) << met.out;
  EXPECT_TRUE(has_text(met.out, "report: reports-out/gc-pause-sim-seed-1.html")) << met.out;
  EXPECT_TRUE(has_text(met.out, "\nreport: reports-out/index.html\n")) << met.out;
  EXPECT_TRUE(fs::exists(sandbox.work() / "reports-out/gc-pause-sim-seed-1.html"));

  sandbox.write(
      "hopeful.json",
      changed("gc-pause", "\"expect\": { \"mutual-exclusion\": \"violated\", ", "\"expect\": { "));
  const Outcome not_met =
      run_program(sandbox, {"run", "hopeful.json", "--seeds", "2", "--explain"});
  EXPECT_EQ(not_met.code, 1);
  EXPECT_TRUE(has_text(not_met.out, "NOT MET")) << not_met.out;
  EXPECT_TRUE(has_text(not_met.out, "unexpected violation: mutual-exclusion")) << not_met.out;
}

TEST(ExitCode, IsThreeWithoutARedisServerAndTheSimulatedPartStillReports) {
  const Sandbox sandbox;
  fs::create_directories(sandbox.path("nothing"));
  const Outcome outcome =
      run_program(sandbox, {"run", catalogue("gc-pause"), "--world", "both", "--seeds", "2"},
                  sandbox.path("nothing"));
  EXPECT_EQ(outcome.code, 3);
  EXPECT_TRUE(has_text(outcome.out, "violated in 2 of 2")) << outcome.out;
  EXPECT_TRUE(has_text(outcome.out, "environment failure; no redis-server on the PATH"))
      << outcome.out;
  EXPECT_TRUE(fs::exists(sandbox.work() / "reports-out/gc-pause-sim-seed-1.html"));
  EXPECT_FALSE(fs::exists(sandbox.work() / "reports-out/gc-pause-live-seed-1.html"));
  EXPECT_TRUE(sandbox.tmp_is_empty());
}

TEST(ExitCode, IsTwoIfServerProgramIsMissing) {
  const Sandbox sandbox;
  const Outcome outcome =
      run_program(sandbox, {"run", "gc-pause", "--world", "live", "--redis-server", "./missing"});
  EXPECT_EQ(outcome.code, 2);
  EXPECT_TRUE(has_text(outcome.err, "--redis-server ./missing: expected")) << outcome.err;
}

TEST(ExitCode, IsThreeOnRedisVersionMismatch) {
  const Sandbox sandbox;
  sandbox.write("new.json", changed("gc-pause", "\"n1\": { ", "\"n1\": { \"version\": \"8.4\", "));
  const Outcome outcome =
      run_program(sandbox, {"run", "new.json", "--world", "both", "--seeds", "2"});
  EXPECT_EQ(outcome.code, 3);
  EXPECT_TRUE(has_text(outcome.out, "violated in 2 of 2")) << outcome.out;
  EXPECT_TRUE(has_text(outcome.out, "of n1 does not fit the real server, ")) << outcome.out;
}

// The run would never finish, so the paths must be checked before it starts.
TEST(ExitCode, IsThreeImmediatelyIfOutputIsNotWritable) {
  const Sandbox sandbox;
  sandbox.write("taken", "a file in place of the folder");
  fs::create_directories(sandbox.work() / "folder");
  const auto files = sandbox.files();
  const auto refused = [&](const Args& options, const std::string& words) {
    Args arguments{"run", catalogue("gc-pause"), "--seeds", "1000000000000"};
    arguments.insert(arguments.end(), options.begin(), options.end());
    const Outcome outcome = run_program(sandbox, arguments);
    EXPECT_EQ(outcome.code, 3) << words;
    EXPECT_EQ(outcome.err, "holdfast: " + words + "\n");
    EXPECT_EQ(outcome.out, "");
  };
  refused({"--out", "taken"}, "cannot create the folder taken: Not a directory");
  refused({"--out", "/proc/x"}, "cannot create the folder /proc/x: No such file or directory");
  refused({"--out", "folder", "--junit", "missing/junit.xml"},
          "cannot write missing/junit.xml: No such file or directory");
  refused({"--out", "folder", "--json", "folder"}, "cannot write folder: Is a directory");
  for (Args command : {Args{"test", "gc-pause"}, Args{"sweep", "gc-pause", "--vary=lock.ttl=9s"}}) {
    command.push_back("--out=taken");
    EXPECT_EQ(run_program(sandbox, command).code, 3) << command[0];
  }
  EXPECT_EQ(sandbox.files(), files);
  EXPECT_TRUE(fs::is_empty(sandbox.work() / "folder"));
  EXPECT_EQ(contents(sandbox.work() / "taken"), "a file in place of the folder");
}

TEST(ExitCode, IsThreeWhenStandardOutputIsFull) {
  const Sandbox sandbox;
  for (const Args& arguments : {Args{"list"}, Args{"run", "--help"}, Args{"new", "x"},
                                Args{"run", catalogue("gc-pause"), "--seeds", "1"}}) {
    const Outcome outcome = StartedProgram(sandbox, arguments, {}, "/dev/full").wait();
    EXPECT_EQ(outcome.code, 3) << arguments[0];
    EXPECT_TRUE(has_text(outcome.err, "holdfast: cannot write to standard output: No space left"))
        << outcome.err;
  }
  EXPECT_EQ(StartedProgram(sandbox, {"run", "missing.json"}, {}, "/dev/full").wait().code, 2);
}

TEST(ExitCode, IsThreeIfJUnitWriteFailsButResultIsPrinted) {
  const Sandbox sandbox;
  const Outcome outcome =
      run_program(sandbox, {"run", catalogue("gc-pause"), "--seeds", "2", "--junit", "/dev/full"});
  EXPECT_EQ(outcome.code, 3);
  EXPECT_TRUE(has_text(outcome.err, "write /dev/full: No space")) << outcome.err;
  EXPECT_TRUE(has_text(outcome.out, "1 of 1 expectations met")) << outcome.out;
}

TEST(Output, HasOneLinePerScenarioAndDetailsOnlyForFailures) {
  const Sandbox sandbox;
  sandbox.write(
      "hopeful.json",
      changed("gc-pause", "\"expect\": { \"mutual-exclusion\": \"violated\", ", "\"expect\": { "));
  const Outcome outcome =
      run_program(sandbox, {"run", "hopeful.json", catalogue("gc-pause-fenced"), "--seeds", "2"});
  EXPECT_EQ(outcome.code, 1);
  EXPECT_EQ(outcome.err, "");
  const auto end = outcome.out.find("\n\n");
  ASSERT_NE(end, std::string::npos) << outcome.out;
  const std::string lines = outcome.out.substr(0, end + 1);
  EXPECT_EQ(std::ranges::count(lines, '\n'), 2) << lines;
  EXPECT_TRUE(lines.starts_with("NOT MET  gc-pause ")) << lines;
  EXPECT_TRUE(has_text(lines, "\nok       gc-pause-fenced ")) << lines;
  const std::string tail = outcome.out.substr(end);
  EXPECT_TRUE(has_text(tail, "1 of 2 expectations met")) << tail;
  EXPECT_TRUE(has_text(tail, "report: reports-out/gc-pause-sim-seed-1.html")) << tail;
  EXPECT_FALSE(has_text(tail, "gc-pause-fenced")) << tail;
}

// Runs a protocol with this faulty acquire step and returns the output.
std::string with_first_step(const Sandbox& sandbox, const std::string& step, int code = 1) {
  sandbox.write("own.json", R"({ "holdfast": 1, "name": "own", "description": "a lock of ours",
    "servers": { "n1": {} },
    "lock": { "ttl": "10s", "protocol": { "holdfast-protocol": 1, "name": "p",
      "claim": "until_lost", "acquire": [ )" +
                                step + R"( ],
      "release": [ { "send": ["DEL", "$key"] } ] } },
    "clients": { "A": [ { "acquire": "jobs/42" }, { "release": "jobs/42" } ] } })");
  const Outcome outcome = run_program(sandbox, {"run", "own.json", "--seeds", "3"});
  EXPECT_EQ(outcome.code, code);
  return outcome.out;
}

TEST(Output, DiagnosesBrokenProtocolFile) {
  const Sandbox sandbox;
  const std::string misspelt =
      with_first_step(sandbox, R"({ "send": ["SETTNX", "$key", "1"] })", 3);
  EXPECT_TRUE(has_text(misspelt, "SETTNX, which is not simulated; correct it")) << misspelt;
  const std::string wrong = with_first_step(
      sandbox, R"({ "send": ["SET", "$key", "$token", "NX", "PX", "$lease_ms"], "expect": 1 })");
  EXPECT_TRUE(has_text(wrong, "SET returned OK, the file expects 1")) << wrong;
}

TEST(Output, WrapsExplanationToTerminalWidth) {
  const Sandbox sandbox;
  const auto line_count = [&](const char* columns) {
    setenv("COLUMNS", columns, 1);
    const std::string shown =
        shown_on_terminal(sandbox, {"run", "gc-pause", "--seeds", "2", "--explain"});
    unsetenv("COLUMNS");
    return std::ranges::count(shown, '\n');
  };
  EXPECT_GT(line_count("70"), line_count("200"));
}

TEST(ScenarioArgument, CatalogueNameIsUsedUnlessPathExists) {
  const Sandbox sandbox;
  const Args run{"run", "gc-pause", "--seeds", "1"};
  EXPECT_TRUE(run_program(sandbox, run).out.starts_with("ok       gc-pause "));
  sandbox.write("gc-pause", contents(catalogue("bare-del")));
  EXPECT_TRUE(run_program(sandbox, run).out.starts_with("ok       bare-del "));
}

TEST(ScenarioArgument, UnknownNameGetsSuggestion) {
  const Sandbox sandbox;
  for (const char* command : {"run", "list"}) {
    expect_refused(sandbox, {command, "gc-puase"}, "did you mean \"gc-pause\"?");
  }
}

TEST(ScenarioArgument, FolderIsSearchedRecursively) {
  const Sandbox sandbox;
  fs::create_directories(sandbox.work() / "all/a/b");
  sandbox.write("all/one.json", contents(catalogue("gc-pause")));
  sandbox.write("all/a/b/two.json", contents(catalogue("bare-del")));
  EXPECT_TRUE(
      has_text(run_program(sandbox, {"run", "all", "--seeds", "1"}).out, "2 of 2 expectations"));
  EXPECT_TRUE(has_text(run_program(sandbox, {"list", "all"}).out, "\nb:\n  bare-del "));
}

TEST(ScenarioArgument, FolderSearchSkipsReportsAndProtocolsButNotMalformedScenarios) {
  const Sandbox sandbox;
  fs::create_directories(sandbox.work() / ".editor");
  sandbox.write(".editor/settings.json", "{}");
  sandbox.write("one.json", contents(catalogue("gc-pause")));
  sandbox.write("lock.json", contents(HOLDFAST_SOURCE_DIR "/scenarios/protocols/bare-del.json"));
  for (int run = 0; run < 2; ++run) {  // The second run sees the first one's reports.
    const Outcome outcome = run_program(sandbox, {"run", ".", "--seeds", "1"});
    EXPECT_TRUE(has_text(outcome.out, "1 of 1 expectations")) << outcome.err;
  }
  sandbox.write("typo.json", R"({ "holdfats": 1 })");
  EXPECT_EQ(run_program(sandbox, {"run", "."}).code, 2);
}

TEST(ScenarioArgument, TopicSelectsItsScenarios) {
  const Sandbox sandbox;
  const std::string listed = run_program(sandbox, {"list", "pauses"}).out;
  EXPECT_TRUE(has_text(listed, "gc-pause-fenced"));
  EXPECT_FALSE(has_text(listed, "bare-del"));
}

TEST(Files, PreviousReportIsRemoved) {
  const Sandbox sandbox;
  EXPECT_EQ(run_program(sandbox, {"run", catalogue("gc-pause"), "--seeds", "1"}).code, 0);
  sandbox.write("reports-out/mine.html", "mine");
  EXPECT_EQ(run_program(sandbox, {"run", catalogue("bare-del"), "--seeds", "1"}).code, 0);
  EXPECT_FALSE(fs::exists(sandbox.work() / "reports-out/gc-pause-sim-seed-1.html"));
  EXPECT_FALSE(fs::exists(sandbox.work() / "reports-out/gc-pause-sim-seed-1.history.jsonl"));
  EXPECT_TRUE(fs::exists(sandbox.work() / "reports-out/bare-del-sim-seed-1.html"));
  EXPECT_EQ(contents(sandbox.work() / "reports-out/mine.html"), "mine");
}

TEST(Files, JUnitAndJsonAreValid) {
  const Sandbox sandbox;
  const Outcome outcome =
      run_program(sandbox, {"run", catalogue("gc-pause"), catalogue("gc-pause-fenced"), "--seeds",
                            "3", "--junit", "unit.xml", "--json", "all.json"});
  EXPECT_EQ(outcome.code, 0) << outcome.err;
  const std::string junit = contents(sandbox.work() / "unit.xml");
  EXPECT_EQ(report::malformed(junit), "") << junit;
  EXPECT_TRUE(has_text(junit, "<testcase")) << junit;
  const Json all = Json::parse(contents(sandbox.work() / "all.json"));
  ASSERT_EQ(all.at("scenarios").size(), 2u);
  EXPECT_EQ(all.at("scenarios").at(0).at("runs"), 3);
  EXPECT_EQ(all.at("scenarios").at(0).at("violations").at(0).at("rerun_identical"), true);
}

TEST(Report, LivePageNamesNoSeedToReplay) {
  const Sandbox sandbox;
  // fast-server-clock covers drift that is configured instead of injected.
  const Args run{
      "run",  catalogue("gc-pause"), catalogue("fast-server-clock"), "--world", "both", "--out",
      "first"};
  const Outcome first = run_program(sandbox, run);
  ASSERT_EQ(first.code, 0) << first.err;
  EXPECT_FALSE(has_text(contents(sandbox.work() / "first/gc-pause-live-seed-1.html"), "--seed "))
      << "live";
}

TEST(Help, IncludesExampleForEveryCommand) {
  const Sandbox sandbox;
  EXPECT_EQ(run_program(sandbox, {}).code, 2);
  for (const Args& arguments :
       {Args{"--help"}, Args{"run", "--help"}, Args{"list", "--help"}, Args{"new", "--help"}}) {
    const Outcome outcome = run_program(sandbox, arguments);
    EXPECT_EQ(outcome.code, 0) << arguments[0];
    EXPECT_TRUE(has_text(outcome.out, "example: holdfast ")) << outcome.out;
  }
}

TEST(Help, HasAShortOption) {
  const Sandbox sandbox;
  for (const char* command : {"run", "list", "new", "test", "sweep", "merge"}) {
    const Outcome outcome = run_program(sandbox, {command, "-h"});
    EXPECT_EQ(outcome.code, 0) << command;
    EXPECT_EQ(outcome.out, run_program(sandbox, {command, "--help"}).out) << command;
  }
}

TEST(List, ShowsEveryScenarioOfTheCatalogue) {
  const Sandbox sandbox;
  const Outcome outcome = run_program(sandbox, {"list"});
  EXPECT_EQ(outcome.code, 0) << outcome.err;
  std::size_t files = 0;
  for (const auto& entry :
       fs::recursive_directory_iterator(HOLDFAST_SOURCE_DIR "/scenarios/catalogue")) {
    if (entry.path().extension() != ".json") continue;
    ++files;
    const auto topic = outcome.out.find(entry.path().parent_path().filename().string() + ":\n");
    ASSERT_NE(topic, std::string::npos) << entry.path();
    const std::string group = outcome.out.substr(topic, outcome.out.find("\n\n", topic) - topic);
    EXPECT_TRUE(has_text(group, "\n  " + entry.path().stem().string() + " ")) << entry.path();
  }
  EXPECT_GT(files, 40u);
  EXPECT_TRUE(has_text(run_program(sandbox, {"list", "gc-pause"}).out,
                       "expects mutual-exclusion violated, stale-write violated"));
}

TEST(New, PrintsAStarterThatRunsAsItExpects) {
  const Sandbox sandbox;
  const Outcome starter = run_program(sandbox, {"new", "my-lock"});
  EXPECT_EQ(starter.code, 0);
  sandbox.write("my-lock.json", starter.out);
  const Outcome outcome = run_program(sandbox, {"run", "my-lock.json", "--seeds", "20"});
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
  EXPECT_TRUE(has_text(outcome.out, "my-lock")) << outcome.out;
  expect_refused(sandbox, {"new", "../my-lock"}, "expected a name of letters");
}

TEST(CtrlC, StopsSimulationAndWritesPartialReport) {
  const Sandbox sandbox;
  const std::string endless = "1000000000000";
  StartedProgram program(
      sandbox, {"run", catalogue("gc-pause"), catalogue("gc-pause-fenced"), "--seeds", endless});
  ASSERT_TRUE(program.reaches([&] { return program.threads() > 1; }));
  program.interrupt();
  const Outcome outcome = program.wait();
  EXPECT_EQ(outcome.code, 130);
  EXPECT_TRUE(has_text(outcome.out, "Interrupted: 0 of 2 scenarios run.")) << outcome.out;
  EXPECT_TRUE(has_text(outcome.out, "stopped  gc-pause")) << outcome.out;
  const Json report = Json::parse(contents(sandbox.work() / "reports-out/report.json"));
  EXPECT_EQ(report.at("interrupted"), true);
  EXPECT_EQ(report.at("scenarios").size(), 1u);
}

TEST(CtrlC, EndsALiveRunWithAllItsProcessesAndFolders) {
  const Sandbox sandbox;
  StartedProgram program(sandbox,
                         {"run", catalogue("gc-pause"), "--world", "live", "--scale", "1"});
  std::vector<pid_t> children;
  constexpr std::size_t kServersAndClients = 4;
  ASSERT_TRUE(program.reaches([&] {
    children = program.children();
    return children.size() == kServersAndClients;
  }));
  EXPECT_FALSE(sandbox.tmp_is_empty());
  program.interrupt();
  const Outcome outcome = program.wait();
  EXPECT_EQ(outcome.code, 130);
  for (const pid_t child : children) {
    EXPECT_FALSE(fs::exists("/proc/" + std::to_string(child))) << "process " << child << " stays";
  }
  EXPECT_TRUE(sandbox.tmp_is_empty());
  const Json report = Json::parse(contents(sandbox.work() / "reports-out/report.json"));
  EXPECT_EQ(report.at("interrupted"), true);
  EXPECT_EQ(report.at("scenarios").at(0).at("verdict"), "interrupted");
  EXPECT_FALSE(has_text(outcome.out, "environment")) << outcome.out;
}

}  // namespace
}  // namespace holdfast::test
