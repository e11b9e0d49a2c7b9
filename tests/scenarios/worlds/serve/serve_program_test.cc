// Tests `holdfast serve` and `holdfast fault` as separate processes, with redis-cli as the client.
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <thread>

#include "tests/scenarios/cli/started_program.h"
#include "tests/scenarios/worlds/serve/serve_fixture.h"

namespace holdfast::serve {
namespace {

using holdfast::test::catalogue;
using holdfast::test::contents;
using holdfast::test::Outcome;
using holdfast::test::run_program;
using holdfast::test::Sandbox;
using holdfast::test::StartedProgram;

// Uses a private runtime directory, so that `holdfast fault` finds only this test's server.
class ServeProgram : public testing::Test {
 protected:
  ServeProgram() { setenv("XDG_RUNTIME_DIR", place_.tmp().c_str(), 1); }

  void serve(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "serve");
    std::filesystem::remove(place_.path("out"));  // Discard the previous run's output.
    program_ = std::make_unique<StartedProgram>(place_, arguments);
    ASSERT_TRUE(program_->reaches([this] { return !control().empty(); })) << output();
  }
  std::string output() const { return contents(place_.path("out")); }
  // Returns the path of the control socket, or "" if the program has not printed it yet.
  std::string control() const {
    const std::string text = output();
    const std::string label = "\ncontrol ";
    const auto at = text.find(label);
    if (at == std::string::npos) return {};
    return text.substr(at + label.size(), text.find('\n', at + 1) - at - label.size());
  }
  std::uint16_t port(const std::string& node) const {
    const std::string text = "\n" + output();
    const std::string line = "\n" + node + " 127.0.0.1:";
    const auto at = text.find(line);
    if (at == std::string::npos || text.find('\n', at + 1) == std::string::npos) return 0;
    return static_cast<std::uint16_t>(std::atoi(text.c_str() + at + line.size()));
  }
  // Runs in a separate directory, so that it does not overwrite the server's output.
  Outcome fault(std::vector<std::string> input) const {
    input.insert(input.begin(), "fault");
    return run_program(other_place_, input);
  }
  std::string redis_cli(const std::string& input) const {
    const std::string command =
        "redis-cli -p " + std::to_string(port("n1")) + " " + input + " 2>&1";
    FILE* const pipe = popen(command.c_str(), "r");
    std::string text;
    std::array<char, 256> piece{};
    while (fgets(piece.data(), piece.size(), pipe) != nullptr) text += piece.data();
    pclose(pipe);
    return text;
  }
  Outcome interrupt() {
    program_->interrupt();
    return program_->wait();
  }

  Sandbox place_, other_place_;
  std::unique_ptr<StartedProgram> program_;
};

TEST_F(ServeProgram, RedisCliObservesInjectedFaults) {
  serve({catalogue("failover-loses-lock"), "--out", "record"});
  EXPECT_EQ(redis_cli("set jobs/42 a-0123456789 NX PX 10000"), "OK\n");
  EXPECT_EQ(redis_cli("get jobs/42"), "a-0123456789\n");
  EXPECT_EQ(fault({"clock n1 +11s"}).out, "OK\n");
  EXPECT_EQ(redis_cli("get jobs/42"), "\n");
  EXPECT_EQ(redis_cli("set jobs/42 b-0123456789 NX PX 10000"), "OK\n");
  const Outcome refused = fault({"pause", "n7"});
  EXPECT_EQ(refused.code, 2);
  EXPECT_NE(refused.err.find("no client or node is named \"n7\""), std::string::npos)
      << refused.err;

  const Outcome outcome = interrupt();
  EXPECT_EQ(outcome.code, 0) << outcome.err;
  EXPECT_NE(outcome.out.find("F2 is skipped"), std::string::npos) << outcome.out;
  const std::string record = contents(place_.work() / "record" / "traffic.jsonl");
  EXPECT_NE(record.find(R"("kind":"command","node":"n1","client":1,"command":["set","jobs/42")"),
            std::string::npos)
      << record;
  EXPECT_NE(record.find(R"("reply":"OK","dropped":false)"), std::string::npos) << record;
  EXPECT_NE(record.find(R"("kind":"clock_stepped","node":"n1","a":11000000000)"), std::string::npos)
      << record;
  EXPECT_TRUE(place_.tmp_is_empty());
}

TEST_F(ServeProgram, RecordReplacesASymbolicLink) {
  std::filesystem::create_directories(place_.work() / "record");
  std::filesystem::create_symlink("/dev/full", place_.work() / "record" / "traffic.jsonl");
  serve({catalogue("gc-pause"), "--out", "record"});
  EXPECT_EQ(interrupt().code, 0);
  EXPECT_FALSE(std::filesystem::is_symlink(place_.work() / "record" / "traffic.jsonl"));
}

TEST_F(ServeProgram, FailsIfTheRecordCannotBeWritten) {
  // The program inherits a limit on the size of its files, and ignores the signal for exceeding it.
  rlimit usual{};
  getrlimit(RLIMIT_FSIZE, &usual);
  const rlimit small{50'000, usual.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  setrlimit(RLIMIT_FSIZE, &small);
  serve({catalogue("gc-pause"), "--out", "record"});
  setrlimit(RLIMIT_FSIZE, &usual);
  std::signal(SIGXFSZ, handler);

  EXPECT_EQ(redis_cli("exists " + std::string(60'000, 'k')), "0\n");
  const Outcome outcome = interrupt();
  EXPECT_EQ(outcome.code, 3) << outcome.err;
  EXPECT_NE(outcome.out.find("the record is incomplete"), std::string::npos) << outcome.out;
}

TEST_F(ServeProgram, RecordsBinaryValuesAsHex) {
  serve({catalogue("gc-pause"), "--out", "record"});
  test::Client client(port("n1"));
  ASSERT_EQ(client.call({"SET", "lk", "\xfe\x01", "NX", "PX", "10000"}), "OK");
  ASSERT_EQ(client.call({"GET", "lk"}), "\xfe\x01");
  interrupt();
  const std::string record = contents(place_.work() / "record" / "traffic.jsonl");
  EXPECT_NE(record.find(R"("command":["SET","lk",{"hex":"fe01"},"NX","PX","10000"])"),
            std::string::npos)
      << record;
  EXPECT_NE(record.find(R"("reply":{"hex":"fe01"})"), std::string::npos) << record;
}

TEST_F(ServeProgram, SummaryIncludesIdleTimeBeforeExit) {
  serve({catalogue("gc-pause")});
  EXPECT_EQ(fault({"advance", "100s"}).out, "OK\n");
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  const Outcome outcome = interrupt();
  const auto number_before = [&outcome](const std::string& input) {
    const auto end = outcome.out.find(input);
    const auto begin = end == std::string::npos ? 0 : outcome.out.find_last_of(" \n", end - 1) + 1;
    return std::strtod(outcome.out.c_str() + begin, nullptr);
  };
  const double last = number_before(" s  advance");
  EXPECT_GE(last, 100.0) << outcome.out;
  EXPECT_GE(number_before(" s: "), last + 0.3) << outcome.out;
}

TEST_F(ServeProgram, LogsSentinelFailovers) {
  serve({catalogue("sentinel-failover-followed"), "--scale", "0.1"});
  EXPECT_EQ(fault({"crash n1"}).out, "OK\n");
  EXPECT_TRUE(program_->reaches([this] {
    return output().find("a Sentinel announced n1r as the new master for n1") != std::string::npos;
  })) << output();
  EXPECT_NE(output().find(" s  n1r became a master\n"), std::string::npos) << output();
  interrupt();
}

TEST_F(ServeProgram, FaultHelpNeedsNoServer) {
  const Outcome outcome = fault({"help"});
  EXPECT_EQ(outcome.code, 0);
  EXPECT_NE(outcome.out.find("failover [n1 [n1r]]"), std::string::npos) << outcome.out;
}

TEST_F(ServeProgram, ControlOptionSelectsAmongSeveralServers) {
  serve({catalogue("gc-pause")});

  Sandbox second;
  StartedProgram other(second, {"serve", catalogue("bare-del")});
  ASSERT_TRUE(other.reaches(
      [&] { return contents(second.path("out")).find("control ") != std::string::npos; }));
  const Outcome which = fault({"status"});
  EXPECT_EQ(which.code, 2);
  EXPECT_NE(which.err.find("--control " + control()), std::string::npos) << which.err;
  EXPECT_EQ(fault({"--control", control(), "pause n1 5s"}).out, "OK\n");
  other.interrupt();
  EXPECT_EQ(other.wait().code, 0);
}

TEST_F(ServeProgram, ControlSocketIsPrivateAndIsRemovedOnExit) {
  namespace fs = std::filesystem;
  const std::string path = place_.work() / "control";
  serve({catalogue("gc-pause"), "--control", path});
  EXPECT_EQ(fs::status(path).permissions(), fs::perms::owner_read | fs::perms::owner_write);
  EXPECT_EQ(run_program(other_place_, {"serve", "gc-pause", "--control", path}).code, 3);
  EXPECT_EQ(fault({"--control", path, "flush n1"}).out, "OK\n");
  interrupt();
  EXPECT_FALSE(fs::exists(path));
}

TEST_F(ServeProgram, ControlSocketDoesNotExecuteTheBodyOfAnHttpRequest) {
  serve({catalogue("gc-pause")});
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  control().copy(address.sun_path, sizeof address.sun_path - 1);
  const int client = socket(AF_UNIX, SOCK_STREAM, 0);
  ASSERT_EQ(connect(client, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  const std::string request = "POST / HTTP/1.1\r\nHost: localhost\r\n\r\ncrash n1\r\n";
  EXPECT_EQ(::write(client, request.data(), request.size()), std::ssize(request));
  char byte = 0;
  EXPECT_EQ(::read(client, &byte, 1), 0);
  close(client);
  EXPECT_EQ(redis_cli("ping"), "PONG\n");
}

TEST_F(ServeProgram, PartitionOfTwoNodesNeedsAnArrow) {
  serve({catalogue("failover-loses-lock")});
  const Outcome outcome = fault({"partition", "n1", "n1r"});
  EXPECT_EQ(outcome.code, 2);
  EXPECT_NE(outcome.err.find("write 'partition n1 -> n1r'"), std::string::npos) << outcome.err;
}

TEST_F(ServeProgram, ListensOnTheRequestedPort) {
  std::uint16_t free = 0;
  {
    serve({catalogue("gc-pause")});
    free = port("n1");
    interrupt();
  }
  serve({catalogue("gc-pause"), "--port", std::to_string(free)});
  EXPECT_EQ(port("n1"), free);
  const Outcome taken =
      run_program(other_place_, {"serve", catalogue("gc-pause"), "--port", std::to_string(free)});
  EXPECT_EQ(taken.code, 3);
  EXPECT_NE(taken.err.find("port " + std::to_string(free) + " for n1"), std::string::npos)
      << taken.err;
}

TEST_F(ServeProgram, RejectsInvalidArguments) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> rows{
      {{"serve"}, "expected one scenario"},
      {{"serve", "nothing.json"}, "nothing.json"},
      {{"serve", catalogue("gc-pause"), "--port", "70000"}, "--port"},
      {{"serve", catalogue("gc-pause"), "--scale", "2"}, "--scale"},
      {{"serve", catalogue("gc-pause"), "--seed=-1"}, "--seed"},
      {{"serve", catalogue("gc-pause"), "--speed", "2"}, "--speed"},
      {{"serve", "gc-pause", "--keys", "lock:*"}, "`holdfast new --app`"},
      {{"fault"}, "no fault given"},
      {{"fault", "status"}, "no `holdfast serve`"},
      {{"serve", catalogue("gc-pause"), "--control", "7000"}, "expected the path of a Unix socket"},
      {{"fault", "error n1 \"x"}, "unbalanced quotes"},
  };
  for (const auto& [arguments, why] : rows) {
    const Outcome outcome = run_program(other_place_, arguments);
    EXPECT_EQ(outcome.code, 2) << why;
    EXPECT_NE(outcome.err.find(why), std::string::npos) << outcome.err;
  }
}

}  // namespace
}  // namespace holdfast::serve
