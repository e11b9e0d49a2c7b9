// Tests that each kind of expectation in the harness fails when it should.
#include <gtest/gtest.h>

#include "tests/conformance/harness/case_runner.h"
#include "tests/conformance/harness/command_text.h"
#include "tests/conformance/harness/steps.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

// Runs the steps on simulated servers. Returns the failure message, or an empty string.
std::string failure_of(const Topology& topology, std::vector<Step> steps) {
  return run_case(World::simulated, {"T", "", Label::ci, topology, std::move(steps)}).text;
}
std::string failure_of(std::vector<Step> steps) { return failure_of(kFrozen, std::move(steps)); }

Response reply(Reply value) { return {Response::Kind::reply, std::move(value), {}}; }

TEST(Harness, AcceptsMatchingReplies) {
  EXPECT_EQ(failure_of({ask("SET k v PX 100", "+OK"), ask("GET k", "'v'"),
                        ask("PTTL k", remaining_ttl(100)), ask("PTTL k", number(99, 101)),
                        ask("NONE", starts_with("-ERR unknown")), ask("PTTL k", any()),
                        expect_no_reply(A, 1s)}),
            "");
}

TEST(Harness, ReportsAWrongReplyWithItsStep) {
  EXPECT_EQ(failure_of({ask("SET k v", "+OK"), ask("GET k", "'w'")}),
            "step 2, A: GET k: got 'v', expected 'w'");
  EXPECT_NE(failure_of({ask("GET k", "+OK")}), "");
  EXPECT_NE(failure_of({ask("GET k", starts_with("-ERR"))}), "");
  EXPECT_NE(failure_of({ask("DBSIZE", number(1, 2))}), "");
  EXPECT_NE(failure_of({ask("DBSIZE", remaining_ttl(1))}), "") << "simulated times are exact";
  EXPECT_NE(failure_of({ask("PING", closed())}), "");
  EXPECT_NE(failure_of({ask("PING", refused())}), "");
  EXPECT_NE(failure_of({send(A, {"PING"}), expect_no_reply(A, 1s)}), "");
  EXPECT_NE(failure_of({send(A, {"WAIT 1 0"}), expect_reply(A, any())}), "");
}

TEST(Harness, FindsAReplyAtTheWrongTime) {
  EXPECT_EQ(failure_of(kRunning, {ask("SET k v", "+OK"), ask("WAIT 1 300", ":0", after(301ms))}),
            "");
  EXPECT_NE(failure_of(kRunning, {ask("SET k v", "+OK"), ask("WAIT 1 300", ":0", after(302ms))}),
            "");
  EXPECT_NE(failure_of(kRunning, {ask("SET k v", "+OK"), ask("WAIT 1 300", ":0", after(300ms))}),
            "");
  EXPECT_NE(failure_of(kRunning, {mark(), ask("SET k v PX 100", "+OK"),
                                  poll_until(A, "EXISTS k", ":0", between(0ms, 100ms))}),
            "");
  EXPECT_NE(failure_of(kRunning, {mark(), poll_until(A, "EXISTS k", ":1", between(0ms, 100ms))}),
            "");
}

TEST(Harness, DetectsWrongInfoFieldsAndReplicationOffsets) {
  EXPECT_NE(failure_of({save_info(A, "server", "run_id"), info_changed(A, "server", "run_id")}),
            "");
  EXPECT_NE(failure_of({save_info(A, "server", "run_id"), kill("n1"), expect_reply(A, closed()),
                        restart("n1", Persistence::none), info_unchanged(A, "server", "run_id")}),
            "");
  EXPECT_NE(failure_of({save_info(A, "server", "no_such_field")}), "");
  EXPECT_EQ(
      failure_of(kFrozenReplica, {ask("SET k v", "+OK"), save_offset("n1"), ask("SET k w", "+OK"),
                                  expect_propagated("n1", {"SET k w"})}),
      "");
  EXPECT_NE(failure_of(kFrozenReplica, {ask("SET k v", "+OK"), save_offset("n1"),
                                        ask("SET k w", "+OK"), expect_propagated("n1", {})}),
            "");
}

TEST(Harness, DetectsAReplyThatChangesTooEarlyOrTooLate) {
  const auto lives = [](Duration from, Duration by) {
    return failure_of(kRunning, {ask("SET k v PX 100", "+OK"), mark(),
                                 poll_while(A, "GET k", "'v'", between(from, by))});
  };
  EXPECT_EQ(lives(98ms, 101ms), "");
  EXPECT_NE(lives(102ms, 200ms), "");
  EXPECT_NE(lives(0ms, 97ms), "");
}

TEST(Harness, SubstitutesPortsAndSavedReplies) {
  EXPECT_EQ(failure_of({ask("SET k {n1}", "+OK"), ask("GET k", "'7001'"), ask("GET k", "'{n1}'"),
                        ask("SET {k} {n9}", "+OK"), ask("GET {k}", "'{n9}'"),
                        save_reply(A, "GET k", "n9"), ask("GET k", "'{n9}'")}),
            "");
}

TEST(Harness, DetectsMissingOrWrongSentinelEvents) {
  const auto after_kill = [](std::vector<Step> steps) {
    std::vector<Step> all{subscribe_events(), sleep(3s), kill("n1"), mark(),
                          await_event("+switch-master", 3)};
    all.insert(all.end(), steps.begin(), steps.end());
    return failure_of(with_sentinels({1s}), all);
  };
  EXPECT_EQ(after_kill({expect_no_event("+tilt")}), "");
  EXPECT_NE(after_kill({expect_no_event("+odown")}), "");
  EXPECT_NE(after_kill({await_event("+tilt")}), "");
  EXPECT_NE(after_kill({await_event("+switch-master", 4)}), "");
  EXPECT_NE(after_kill({await_event("+sdown", between(0s, 999ms))}), "");
  EXPECT_NE(after_kill({expect_event_text("+tilt", "")}), "");
  EXPECT_NE(
      after_kill({expect_event_text("+switch-master", "mymaster 127.0.0.1 {n1} 127.0.0.1 {r2}")}),
      "");
  EXPECT_NE(after_kill({expect_same_sender("+promoted-slave", "+config-update-from")}), "");
  EXPECT_NE(after_kill({expect_event_gap("+switch-master", "+sdown", between(0s, 10ms))}), "");
  EXPECT_NE(after_kill({mark(), await_event("+elected-leader")}), "")
      << "events before the mark must be ignored";
}

TEST(Harness, IsolatePartitionsOnlyTheNamedNode) {
  EXPECT_NE(failure_of(with_sentinels({1s}),
                       {isolate("n1"), ask("SET k v", "+OK"), sleep(1s), ask(R, "GET k", "'v'")}),
            "");
  EXPECT_EQ(failure_of(with_sentinels({1s}),
                       {isolate("r1"), ask("SET k v", "+OK"), sleep(1s), ask(R2, "GET k", "'v'"),
                        ask(R, "GET k", "nil"), rejoin("r1"), sleep(1s), ask(R, "GET k", "'v'")}),
            "");
}

TEST(Harness, AllowsARealServerToBeLateButNotEarly) {
  EXPECT_FALSE(after(300ms).check(540ms, false));
  EXPECT_TRUE(after(300ms).check(560ms, false).late);
  EXPECT_TRUE(after(300ms).check(301ms, true));
  EXPECT_FALSE(after(300ms).check(301ms, true).late)
      << "a busy host cannot delay a simulated reply";
  EXPECT_TRUE(after(300ms).check(298ms, false));
  EXPECT_FALSE(after(300ms).check(298ms, false).late);
  EXPECT_FALSE(after(4s).check(4990ms, false));
  EXPECT_TRUE(after(4s).check(5010ms, false).late);
  EXPECT_FALSE(remaining_ttl(3000).check(reply(Reply::number(2300)), false));
  EXPECT_TRUE(remaining_ttl(3000).check(reply(Reply::number(2200)), false).late);
  EXPECT_FALSE(remaining_ttl(3000).check(reply(Reply::number(3001)), false).late);
  EXPECT_TRUE(remaining_ttl(3000).check(reply(Reply::number(3001)), false));
  EXPECT_TRUE(remaining_ttl(3000).check(reply(Reply::bulk("2999")), false));
}

TEST(Harness, FindsAWrongReplyOfARealServer) {
  const Case test_case{"T", "", Label::ci, kFrozen, {ask("SET k v", "+OK"), ask("GET k", "'w'")}};
  EXPECT_EQ(run_case(World::real, test_case).text, "step 2, A: GET k: got 'v', expected 'w'");
}

TEST(Harness, RetriesALateCaseTwiceOnRealServers) {
  int runs = 0;
  const auto late_until = [&runs](int last) {
    return Step{"count", [&runs, last](CaseRunner& runner) {
                  if (++runs <= last) runner.fail({"late", true});
                }};
  };
  EXPECT_FALSE(run_case(World::real, {"T", "", Label::ci, kRunning, {late_until(2)}}));
  EXPECT_EQ(runs, 3);
  runs = 0;
  EXPECT_TRUE(run_case(World::real, {"T", "", Label::ci, kRunning, {late_until(3)}}));
  EXPECT_EQ(runs, 3);
}

TEST(Harness, ReadsCommandsAsRedisCliDoes) {
  EXPECT_EQ(parse_command(R"(SET  k "a b\r\n\x00" 'c"d' '' e)"),
            (Command{"SET", "k", std::string_view("a b\r\n\0", 6), "c\"d", "", "e"}));
  EXPECT_EQ(parse_command(format_command(Command{"SET", "a b", "\r\n\xff", "'", "\"\\", ""})),
            (Command{"SET", "a b", "\r\n\xff", "'", "\"\\", ""}));
  EXPECT_EQ(wire_length(Command{"GET", "k"}), std::string("*2\r\n$3\r\nGET\r\n$1\r\nk\r\n").size());
}

}  // namespace
}  // namespace holdfast::conformance
