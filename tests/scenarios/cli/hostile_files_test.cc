// Tests the promises of .github/SECURITY.md. shards_test.cc covers forged shards.
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <sstream>

#include "scenarios/src/worlds/live/backends/redis/redis_process.h"
#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

class HostileFile : public testing::Test {
 protected:
  using Json = nlohmann::json;
  using Words = std::vector<std::string>;

  HostileFile() { std::ofstream(victim_) << kSecret; }

  // Saves `scenario_` as s.json, and runs the program.
  Outcome run(const Words& arguments) {
    sandbox_.write("s.json", scenario_.dump());
    return run_program(sandbox_, arguments);
  }
  void expect_refused(const Words& arguments, const std::string& words) {
    const Outcome outcome = run(arguments);
    EXPECT_EQ(outcome.code, 2) << outcome.out;
    EXPECT_TRUE(has_text(outcome.err, words)) << outcome.err;
    EXPECT_FALSE(has_text(outcome.out + outcome.err, kSecret)) << outcome.err;
  }
  void link(const fs::path& name, const fs::path& target) {
    fs::create_directories((sandbox_.work() / name).parent_path());
    fs::remove_all(sandbox_.work() / name);
    fs::create_symlink(target, sandbox_.work() / name);
  }
  void use_samples(const std::string& file) {
    scenario_["clients"]["A"][1]["work"] = {{"samples", file}};
  }
  // Uses a correct lock whose acquire first sends `steps`.
  void use_protocol(const std::string& steps) {
    Json protocol = Json::parse(R"({ "holdfast-protocol": 1, "name": "p",
        "claim": "until_lost", "release": [ { "send": ["DEL", "$key"] } ] })");
    protocol["acquire"] = Json::parse(
        "[" + steps + R"(, { "send": ["SET", "$key", "$token", "NX"], "expect": "OK" }])");
    scenario_["lock"]["protocol"] = protocol;
    scenario_["worlds"] = {"sim", "live"};
  }
  live::RedisProcess start_users_server() {
    return {live::find_server_binary(), {.name = "user", .folder = sandbox_.path("redis")}};
  }

  static constexpr const char* kSecret = "hunter2";
  Sandbox sandbox_;
  const fs::path victim_ = sandbox_.path("victim.json");  // Is outside the working directory.
  Json scenario_ = Json::parse(R"({
      "holdfast": 1, "name": "s", "description": "d", "seeds": 1, "servers": { "n1": {} },
      "lock": { "ttl": "2s", "request_timeout": "500ms", "wait": "1s" },
      "clients": { "A": [ { "acquire": "k" }, { "work": "100ms" }, { "release": "k" } ],
                   "B": [ { "acquire": "k" }, { "work": "100ms" }, { "release": "k" } ] } })");
};

// -- Files named by a file

TEST_F(HostileFile, SamplesOutsideTheFolderNeedPermission) {
  std::ofstream(sandbox_.path("times.txt")) << "100ms\n";
  link("link.txt", "../times.txt");
  link("up", "..");
  for (const char* file : {"../times.txt", "link.txt", "up/times.txt", "/proc/self/environ"}) {
    use_samples(file);
    expect_refused({"run", "s.json"}, "outside the scenario's folder");
  }
  use_samples("../times.txt");
  EXPECT_EQ(run({"run", "s.json", "--allow-exec"}).code, 0);
}

TEST_F(HostileFile, OnlyRegularFilesAreRead) {
  ASSERT_EQ(mkfifo((sandbox_.work() / "fifo").c_str(), 0600), 0);
  for (const std::string& file : Words{"fifo", "/dev/zero", ".", std::string("s.json\0/x", 9)}) {
    use_samples(file);
    expect_refused({"run", "s.json", "--allow-exec"}, "expected a regular file");
  }
}

TEST_F(HostileFile, ErrorsDoNotQuoteAnIncludedFile) {
  for (const char* text : {"hunter2", R"({"hunter2": 1, "hunter2": 2})", R"({"a": "hunter2)"}) {
    sandbox_.write("own.json", "\n" + std::string(text));
    expect_refused({"run", "s.json", "--set=lock.protocol=own"}, "is not a protocol");
    expect_refused({"run", "s.json", R"(--set=clients.A.1.work={"samples":"own.json"})"},
                   "own.json:2:1: a sample must be a duration");
  }
}

TEST_F(HostileFile, ProtocolOutsideTheFolderNeedsPermission) {
  link("linked.json", victim_);
  for (const char* name : {"../victim", "linked"}) {
    scenario_["lock"]["protocol"] = name;
    expect_refused({"run", "s.json"}, "outside the scenario's folder");
  }
}

TEST_F(HostileFile, FolderSearchFollowsNoLinkOutOfTheFolder) {
  link("suite/a.json", victim_);
  expect_refused({"run", "suite"}, "links to a file outside its folder");
}

TEST_F(HostileFile, SentinelNameCannotBeAPath) {
  scenario_["servers"] = Json::parse(
      R"({ "n1": { "sentinels": ["../../s1", "s2", "s3"] }, "r1": { "replica_of": "n1" } })");
  expect_refused({"run", "s.json"}, "is not a valid name");
}

// -- The output folder

TEST_F(HostileFile, LinksInTheOutputFolderAreReplaced) {
  for (const char* name :
       {"report.md", "index.html", "sweep.csv", "sweep.html", "shard-1-of-1.json",
        "test/index.html", "test/s.evidence/no-fault.json"}) {
    link(fs::path("reports-out") / name, victim_);
  }
  ASSERT_EQ(mkfifo((sandbox_.work() / "reports-out/report.json").c_str(), 0600), 0);
  for (const Words& command : {Words{"run", "s.json"}, Words{"run", "s.json", "--shard=1/1"},
                               Words{"sweep", "s.json", "--vary=lock.ttl=5s", "--seeds=2"},
                               Words{"test", "s.json", "--max-faults=0"}}) {
    const Outcome outcome = run(command);
    EXPECT_EQ(outcome.code, 0) << outcome.err;
    EXPECT_EQ(contents(victim_), kSecret) << command[0];
  }
}

TEST_F(HostileFile, LinksToOtherFoldersAreRefused) {
  const fs::path elsewhere = sandbox_.path("elsewhere");
  fs::create_directory(elsewhere);
  const Words search{"test", "s.json", "--budget=1runs"};
  const Words table{"test", "s.json", "--max-faults=0"};
  const std::vector<std::pair<std::string, Words>> cases = {
      {"reports-out", {"run", "s.json"}},
      {"reports-out/x", {"run", "s.json", "--junit=reports-out/x/junit.xml"}},
      {"s.findings", search},
      {"reports-out/test", search},
      {"reports-out/test/s.evidence", table}};
  for (const auto& [name, command] : cases) {
    link(name, elsewhere);
    const Outcome outcome = run(command);
    EXPECT_GE(outcome.code, 2) << name;
    EXPECT_TRUE(has_text(outcome.err, name + " is a symbolic link")) << outcome.err;
    EXPECT_TRUE(fs::is_empty(elsewhere)) << name;
    fs::remove(sandbox_.work() / "reports-out" / "x");
    fs::remove(sandbox_.work() / name);
  }

  link("chosen", elsewhere);
  EXPECT_EQ(run({"run", "s.json", "--out=chosen"}).code, 0);
  EXPECT_TRUE(fs::exists(elsewhere / "report.json"));
}

// -- Terminal output

void expect_inert(const std::string& output) {
  std::istringstream lines(output);
  for (std::string line; std::getline(lines, line);) {
    EXPECT_TRUE(std::ranges::none_of(line, [](unsigned char c) { return c < ' '; })) << line;
    EXPECT_FALSE(has_text(line, "::notice") || has_text(line, "##[")) << line;
    EXPECT_FALSE(line.starts_with("injected")) << line;
  }
}

const std::string kHostileText = "x\x1b[31m\n::notice::a\r##[error]b\ninjected";

TEST_F(HostileFile, ErrorIsOneLineWithoutControlCharacters) {
  scenario_[kHostileText] = 1;
  const Outcome outcome = run({"run", "s.json"});
  EXPECT_EQ(outcome.code, 2);
  EXPECT_EQ(std::ranges::count(outcome.err, '\n'), 1) << outcome.err;
  expect_inert(outcome.err);
}

TEST_F(HostileFile, EveryCommandEscapesNamesAndKeys) {
  scenario_["name"] = scenario_["description"] = kHostileText;
  scenario_["source"] = {kHostileText};
  scenario_["lock"]["protocol"] = "bare-del";
  for (Json& steps : scenario_["clients"]) {
    steps[0]["acquire"] = steps[2]["release"] = kHostileText;
    steps[0]["wait"] = "9s";
    steps[1]["work"] = "3s";
  }
  for (const Words& command : {Words{"list", "s.json"}, Words{"run", "s.json", "--explain"},
                               Words{"sweep", "s.json", "--vary=lock.ttl=2s", "--seeds=2"},
                               Words{"test", "s.json", "--max-faults=0", "--strict"}}) {
    const Outcome outcome = run(command);
    EXPECT_LE(outcome.code, 1) << outcome.err;
    expect_inert(outcome.out + outcome.err);
  }
  // A line break in a key must not end the comment at the top of a finding.
  EXPECT_EQ(run({"run", "s.findings"}).code, 1);
}

TEST_F(HostileFile, DriversOutputIsEscaped) {
  scenario_["lock"] = {{"driver", {"sh", "-c", R"(printf '\033[2J\n%s\n' ::notice::a >&2)"}}};
  const Outcome outcome = run({"run", "s.json", "--allow-exec"});
  EXPECT_TRUE(has_text(outcome.err, R"(\x1b[2J)")) << outcome.err;
  expect_inert(outcome.err);
}

TEST_F(HostileFile, SuggestedCommandQuotesTheFileName) {
  sandbox_.write("$(reboot).json", contents(catalogue("gc-pause")));
  EXPECT_TRUE(has_text(run({"run", ".", "--seeds=1", "--explain"}).out, "run './$(reboot).json'"));
}

TEST_F(HostileFile, MalformedAddressIsNotEchoed) {
  expect_refused({"run", "gc-pause", "--world=live", "--redis=host:6379:hunter2"}, "address 1");
}

// -- Protocols on real servers

TEST_F(HostileFile, ProtocolNeedsPermissionToUseTheUsersServer) {
  live::RedisProcess server = start_users_server();
  server.call({"SET", "precious", "1"});
  Words command{"run", "s.json", "--world=live",
                "--redis=127.0.0.1:" + std::to_string(server.port())};
  use_protocol(R"j({ "script": "return redis.call('FLUSHALL')" },
                   { "send": ["CONFIG", "SET", "maxmemory", "12345678", "masterauth", "$key"] })j");
  expect_refused(command, "--allow-exec");

  // A file beside the scenario takes precedence over the shipped protocol of the same name.
  sandbox_.write("set-nx-px.json", scenario_["lock"]["protocol"].dump());
  scenario_["lock"]["protocol"] = "set-nx-px";
  expect_refused(command, "--allow-exec");
  fs::remove(sandbox_.work() / "set-nx-px.json");
  EXPECT_EQ(run(command).code, 0);
  EXPECT_TRUE(server.call({"EXISTS", "precious"}).is_integer(1));
  EXPECT_EQ(server.info("memory", "maxmemory"), "0");

  use_protocol(R"({ "send": ["EXISTS", "$key"] })");
  command.emplace_back("--allow-exec");
  EXPECT_EQ(run(command).code, 0);
}

TEST_F(HostileFile, ProtocolCannotWriteAFileThroughRedis) {
  use_protocol(
      R"({ "send": ["SET", "text", "chosen"] }, { "send": ["CONFIG", "SET", "dir", "../.."] },
                  { "send": ["CONFIG", "SET", "dbfilename", "canary"] }, { "send": ["SAVE"] })");
  expect_refused({"run", "s.json", "--world=live"}, "denied the protocol the use of \"config");
  EXPECT_TRUE(sandbox_.tmp_is_empty());
}

TEST_F(HostileFile, DenialIsNoticedEvenIfAScriptHidesItAndTheServerCrashes) {
  use_protocol(R"j({ "script": "redis.pcall('PUBLISH', '__sentinel__:hello', 'x') return 1" })j");
  scenario_["faults"] = Json::parse(R"([ { "crash": "n1", "at": "1s" } ])");
  expect_refused({"run", "s.json", "--world=live"}, "__sentinel__:hello");
}

TEST_F(HostileFile, ProtocolCannotReachAnotherServer) {
  live::RedisProcess other = start_users_server();
  const std::string port = std::to_string(other.port());
  const std::string connections = other.info("stats", "total_connections_received");

  use_protocol(R"({ "send": ["SET", "x", "1"] }, { "send": ["RESET"] },
                  { "send": ["MIGRATE", "127.0.0.1", ")" +
               port + R"(", "x", "0", "1000"] })");
  expect_refused({"run", "s.json", "--world=live"}, "\"migrate\"");

  use_protocol(R"({ "script": "return {err = 'MOVED 1 127.0.0.1:)" + port + R"('}" })");
  scenario_["requires"] = {"A failed"};
  for (const char* world : {"--world=sim", "--world=live"}) {
    const Outcome outcome = run({"run", "s.json", world});
    EXPECT_LE(outcome.code, 1) << outcome.out << outcome.err;
  }
  EXPECT_EQ(other.info("stats", "total_connections_received"), connections);
}

TEST_F(HostileFile, PermissionLiftsTheLimitsOfTheRunsOwnServers) {
  use_protocol(R"({ "send": ["CONFIG", "SET", "hz", "20"], "expect": "OK" })");
  scenario_["requires"] = {"A acquired"};
  const Outcome outcome = run({"run", "s.json", "--world=live", "--allow-exec"});
  EXPECT_EQ(outcome.code, 0) << outcome.out << outcome.err;
}

}  // namespace
}  // namespace holdfast::test
