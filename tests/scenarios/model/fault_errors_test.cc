// Tests the validation and the descriptions of faults.
#include "tests/scenarios/model/format_testing.h"

namespace holdfast::model {
namespace {

// Returns the errors, without their locations, of a file that has only this fault.
Texts with_fault(const std::string& fault) {
  Texts errors = errors_of(good_file(), {{"/faults", "[" + fault + "]"}, {"/requires", "[]"}});
  for (std::string& error : errors) {
    const std::string place = "set /faults:1:1: ";
    EXPECT_THAT(error, testing::StartsWith(place));
    error = error.substr(place.size());
  }
  return errors;
}

std::string described(const std::string& fault) {
  const Scenario scenario =
      scenario_of(good_file(), {{"/faults", "[" + fault + "]"}, {"/requires", "[]"}});
  return scenario.faults.size() == 1 ? scenario.faults.front().describe() : "";
}

TEST(FaultErrors, RejectTooManyRestartsOfOneClient) {
  const std::string crash = R"({ "crash": "A", "at": "1s", "restart_after": "1s" })";
  std::string crashes = crash;
  for (int i = 1; i < kMaxClientRestarts; ++i) crashes += "," + crash;
  EXPECT_EQ(with_fault(crashes), Texts{});
  EXPECT_THAT(with_fault(crashes + "," + crash),
              testing::ElementsAre(testing::HasSubstr("restarted more than 15 times")));
}

TEST(FaultErrors, PointAtTheFault) {
  EXPECT_EQ(errors_of(changed("{ \"pause\": \"A\", \"at\": \"1s\", \"for\": \"15s\" }",
                              "{ \"pause\": \"A\" }")),
            Texts{"8:13: the fault has no trigger; add \"at\", \"on\" or \"probability\""});
  EXPECT_EQ(
      errors_of(changed("\"pause\": \"A\"", "\"pawse\": \"A\"")),
      Texts{"8:15: a fault must be one of pause, crash, restart, clock, partition, reset, delay, "
            "drop_reply, promote, evict, flush, error, slow_fsync, failover, migrate_to, cancel; "
            "did you "
            "mean \"pause\"?"});
}

TEST(FaultErrors, ExplainHowToCauseAFailover) {
  EXPECT_EQ(with_fault(R"({ "failover": "n1r", "at": "1s" })"),
            Texts{"\"failover\" must name a Sentinel or a Redis Cluster replica; otherwise use "
                  "\"promote\""});
  EXPECT_EQ(with_fault(R"({ "migrate_to": "n1", "key": "k", "at": "1s" })"),
            Texts{"\"migrate_to\" applies only to Redis Cluster; add \"cluster\""});
}

TEST(FaultErrors, OrderlyShutdownNeedsAServer) {
  EXPECT_THAT(with_fault(R"({ "crash": "A", "orderly": true, "at": "1s" })"),
              testing::ElementsAre(testing::HasSubstr("applies only to nodes listed in")));
}

TEST(FaultErrors, OnlyADemotedMasterCanBePromoted) {
  const std::string back = R"({ "promote": "n1", "at": "2s" })";
  EXPECT_THAT(with_fault(back), testing::ElementsAre(testing::HasSubstr("is a master")));
  EXPECT_EQ(
      with_fault(R"({ "promote": "n1r", "old_master_demoted_after": "0s", "at": "1s" },)" + back),
      Texts{});
}

TEST(FaultTriggers, RejectInconsistentKeys) {
  EXPECT_EQ(
      with_fault(R"({ "pause": "A", "at": "1s", "on": { "client": "A", "point": "acquired" } })"),
      Texts{"\"on\" cannot be combined with \"at\" or \"probability\"; use one trigger"});
  EXPECT_EQ(with_fault(R"({ "pause": "A", "at": "1s", "after": "1s" })"),
            Texts{"\"after\" requires the key \"on\""});
  EXPECT_EQ(with_fault(R"({ "pause": "A", "at": "1s", "within": "1s" })"),
            Texts{"\"within\" requires the key \"probability\""});
  EXPECT_EQ(with_fault(R"({ "pause": "A", "probability": 0.5 })"),
            Texts{"\"probability\" requires the key \"within\""});
  EXPECT_EQ(with_fault(R"({ "pause": "A", "probability": 2, "within": "1s" })"),
            Texts{"\"probability\" must be a number from 0 to 1, not the number 2"});
  EXPECT_EQ(with_fault(R"({ "pause": "A", "probability": 0.5, "within": "1s", "at": "2s" })"),
            Texts{});
}

TEST(FaultTriggers, MustFireBeforeTheRunEnds) {
  EXPECT_EQ(with_fault(R"({ "pause": "A", "at": "120s" })"),
            Texts{"\"at\" (120s) must be before the run ends (120s); increase \"until\""});
  EXPECT_EQ(with_fault(R"({ "pause": "A", "at": "119s" })"), Texts{});
}

TEST(FaultTriggers, RejectUnreachableFailpoints) {
  EXPECT_EQ(with_fault(R"({ "pause": "A", "on": { "client": "A", "point": "protocol_step" } })"),
            Texts{"failpoint \"protocol_step\" requires a lock with a \"protocol\""});
  EXPECT_EQ(with_fault(R"({ "pause": "A", "on": { "client": "A", "point": "renewed" } })"),
            Texts{});
  EXPECT_EQ(errors_of(changed("\"watchdog\": true", "\"watchdog\": false"),
                      {{"/faults/0",
                        R"({ "crash": "A", "on": { "client": "A", "point": "renewed" } })"}}),
            Texts{"set /faults/0:1:1: failpoint \"renewed\" requires a lock with a watchdog"});
  EXPECT_EQ(with_fault(R"({ "pause": "A", "on": { "client": "A", "point": "before_wirte" } })"),
            Texts{"no failpoint is named \"before_wirte\"; did you mean \"before_write\"?"});
  EXPECT_EQ(with_fault(R"({ "pause": "A", "on": { "client": "n1", "point": "acquired" } })"),
            Texts{"no client is named \"n1\"; expected one of: A, B"});
}

TEST(Faults, RejectInvalidOptions) {
  EXPECT_EQ(
      with_fault(R"({ "crash": "A", "at": "1s", "for": "2s" })"),
      Texts{"unknown key \"for\" in a crash fault; expected one of: crash, power_loss, "
            "restart_after, persistence, orderly, at, on, after, probability, within, every"});
  EXPECT_EQ(with_fault(R"({ "crash": "A", "at": "1s", "power_loss": true })"),
            Texts{"\"power_loss\" applies only to Redis servers"});
  EXPECT_EQ(with_fault(R"({ "crash": "n1", "at": "1s", "persistence": "none" })"),
            Texts{"\"persistence\" applies to the restart; add \"restart_after\""});
  EXPECT_EQ(with_fault(R"({ "pause": "n1", "at": "1s", "thread": "watchdog" })"),
            Texts{"\"thread\" applies only to clients"});
  EXPECT_EQ(with_fault(R"({ "evict": "n1", "at": "1s" })"),
            Texts{"\"evict\" requires the key \"key\""});
  EXPECT_EQ(with_fault(R"({ "error": "n1", "at": "1s", "text": "-OOM x" })"),
            Texts{"\"text\" must not start with '-'; the server adds it"});
  EXPECT_EQ(with_fault(R"({ "promote": "n1", "at": "1s" })"),
            Texts{"\"promote\" must name a replica, but \"n1\" is a master"});
  EXPECT_EQ(with_fault(R"({ "promote": "n1r", "old_master_returns_after": "1s",
                            "probability": 0.5, "within": "1s" })"),
            Texts{"\"old_master_returns_after\" cannot be combined with \"probability\"; add a "
                  "separate restart fault"});
  EXPECT_EQ(with_fault(R"({ "restart": "A", "at": "1s" })"),
            Texts{"no node is named \"A\"; expected one of: n1, n1r, n2, guarded"});
}

TEST(Faults, CanTargetTheGuardedResourcesServer) {
  EXPECT_EQ(described(R"({ "pause": "guarded", "at": "1s", "for": "2s" })"),
            "pause guarded for 2 s at 1 s");
  EXPECT_EQ(with_fault(R"({ "partition": ["A", "guarded"], "at": "1s", "mode": "hold" })"),
            Texts{});
  const auto kept = [](const std::string& fault) {
    return scenario_of(good_file(), {{"/faults", "[" + fault + "]"}, {"/requires", "[]"}})
        .guarded_server.persistence;
  };
  EXPECT_EQ(kept(R"({ "crash": "guarded", "at": "1s", "restart_after": "1s" })"),
            Persistence::aof_always);
  EXPECT_EQ(with_fault(R"({ "clock": "guarded", "at": "1s", "step": "1h" })"),
            Texts{"\"clock\" has no effect on the guarded resources' server"});
  EXPECT_EQ(with_fault(R"({ "restart": "guarded", "at": "1s", "replica_of": "n1" })"),
            Texts{"\"replica_of\" applies only to nodes listed in \"servers\""});
  EXPECT_EQ(with_fault(R"({ "partition": ["n1", "guarded"], "at": "1s" })"),
            Texts{"there is no link between \"n1\" and \"guarded\": only clients connect to the "
                  "guarded resources' server"});
  EXPECT_EQ(
      errors_of(good_file(),
                {{"/guarded/stock/checked_by", R"(["oversold"])"},
                 {"/faults/0", R"({ "restart": "guarded", "at": "1s", "persistence": "none" })"},
                 {"/requires", "[]"}}),
      Texts{"set /faults/0:1:1: \"restart\" would lose the data that \"checked_by\" of \"stock\" "
            "needs; remove \"power_loss\" and \"persistence\""});
  EXPECT_EQ(with_fault(R"({ "flush": "guarded", "at": "1s" })"),
            Texts{"no server is named \"guarded\"; expected one of: n1, n1r, n2"});
  EXPECT_EQ(errors_of(changed("\"guarded\": { \"stock\": { \"fencing\": false } },", ""),
                      {{"/clients/A/1", R"({ "work": "1s" })"},
                       {"/faults/0", R"({ "pause": "guarded", "at": "1s" })"}}),
            Texts{"set /faults/0:1:1: no client or node is named \"guarded\"; expected one of: "
                  "A, B, n1, n1r, n2"});
}

TEST(Faults, ClockFaultNeedsExactlyOneMode) {
  EXPECT_EQ(
      with_fault(R"({ "clock": "n1", "at": "1s" })"),
      Texts{"a clock fault needs exactly one of \"step\", \"slew\", \"rate_ppm\" and \"freeze\""});
  EXPECT_EQ(
      with_fault(R"({ "clock": "n1", "at": "1s", "step": "-3s", "rate_ppm": 5 })"),
      Texts{"a clock fault needs exactly one of \"step\", \"slew\", \"rate_ppm\" and \"freeze\""});
  EXPECT_EQ(
      with_fault(R"({ "clock": "n1", "at": "1s", "slew": "1s", "step": "3s" })"),
      Texts{"a clock fault needs exactly one of \"step\", \"slew\", \"rate_ppm\" and \"freeze\""});
  EXPECT_EQ(with_fault(R"({ "clock": "n1", "at": "1s", "slew": "1s", "for": "3s" })"),
            Texts{"\"for\" cannot be combined with \"slew\", which ends by itself; remove it"});
  EXPECT_EQ(
      with_fault(R"({ "clock": "n1", "at": "1s", "step": "-3s", "for": "1s" })"),
      Texts{"\"for\" cannot be combined with \"step\"; add a second fault to step the clock back"});
}

TEST(Faults, SlewBecomesARateAndADuration) {
  EXPECT_EQ(described(R"({ "clock": "n1", "at": "1s", "slew": "-2s", "rate_ppm": 100000 })"),
            "let the clock of n1 run 10 % slow for 20 s at 1 s");
  EXPECT_EQ(described(R"({ "clock": "A", "at": "1s", "slew": "83.333ms" })"),
            "let the clock of A run 8.333 % fast for 1 s at 1 s");
  EXPECT_EQ(described(R"({ "clock": "n1", "at": "5s", "slew": "20s" })"),
            "let the clock of n1 run 8.333 % fast for 240 s at 5 s");
  for (const std::string wrong : {"0s", "3h"}) {
    EXPECT_EQ(with_fault(R"({ "clock": "n1", "at": "1s", "slew": ")" + wrong + "\" }"),
              Texts{"\"slew\" must be nonzero and between -1h and 1h"});
  }
  EXPECT_EQ(with_fault(R"({ "clock": "n1", "at": "1s", "slew": "1s", "rate_ppm": -5 })"),
            Texts{"\"rate_ppm\" must be 1 to 999999; the sign of \"slew\" sets the direction"});
}

TEST(Faults, LinkFaultNeedsTwoConnectedEnds) {
  EXPECT_EQ(with_fault(R"({ "partition": "A", "at": "1s" })"),
            Texts{"\"partition\" must name the two ends of a link, as in [\"A\", \"n1\"], not the "
                  "string \"A\""});
  EXPECT_EQ(with_fault(R"({ "partition": ["A"], "at": "1s" })"),
            Texts{"\"partition\" must name the two ends of a link, as in [\"A\", \"n1\"]"});
  EXPECT_EQ(with_fault(R"({ "partition": ["A", "B"], "at": "1s" })"),
            Texts{"there is no link between \"A\" and \"B\": both are clients"});
  EXPECT_EQ(
      with_fault(R"({ "partition": ["n1", "n2"], "at": "1s" })"),
      Texts{
          "there is no link between \"n1\" and \"n2\": neither can become a replica of the other"});
  EXPECT_EQ(with_fault(R"({ "partition": ["A", "n9"], "at": "1s" })"),
            Texts{"no client or node is named \"n9\"; did you mean \"n1\"?"});
  EXPECT_EQ(with_fault(
                R"({ "partition": ["A", "n1"], "at": "1s",
               "mode": "refuse", "direction": "to_client" })"),
            Texts{"\"direction\" requires \"mode\": \"hold\" or \"buffer\"; "
                  "\"refuse\" blocks both directions"});
}

TEST(Faults, LinksBetweenServersSupportPartitionsAndDelays) {
  EXPECT_EQ(
      described(R"({ "delay": ["n1r", "n1"], "by": "2s", "direction": "to_server", "at": "1s" })"),
      "delay traffic from n1r to n1 by 2 s at 1 s");
  EXPECT_EQ(
      with_fault(R"({ "reset": ["n1", "n1r"], "at": "1s" })"),
      Texts{
          "links between servers support only partitions and delays; use { \"partition\": [\"n1\", "
          "\"n1r\"], \"mode\": \"refuse\", \"for\": \"2s\" }"});
}

TEST(Faults, SplitNeedsDisjointGroupsWithALinkBetweenThem) {
  const auto split = [](const std::string& rest) {
    return R"({ "at": "1s", "partition": )" + rest + "}";
  };
  EXPECT_EQ(described(split(R"([["A", "n1"], ["B"], ["n1r"]])")),
            "split the network into [A, n1] [B] [n1r] at 1 s");
  for (const char* wrong : {R"([["A", "n1"]])", R"([["A"], []])", R"([["A"], "n1"])"}) {
    EXPECT_EQ(
        with_fault(split(wrong)),
        Texts{R"(a split needs two or more lists of names, as in [["A", "n1"], ["B", "n1r"]])"});
  }
  EXPECT_EQ(with_fault(split(R"([["each client"], ["n1", "B"]])")),
            Texts{"the process of \"B\" is in two groups; remove it from one"});
  EXPECT_EQ(with_fault(split(R"([["A"], ["n9"]])")),
            Texts{"no client or node is named \"n9\"; did you mean \"n1\"?"});
  EXPECT_EQ(with_fault(split(R"([["n1"], ["n2"]])")),
            Texts{"there is no link between these groups; separate a client from a server"});
  EXPECT_EQ(with_fault(split(R"([["A"], ["n1"]], "direction": "to_client")")),
            Texts{"\"direction\" applies only to one link; remove it, or name two hosts"});
  EXPECT_EQ(
      with_fault(R"({ "reset": [["A"], ["n1"]], "at": "1s" })"),
      Texts{"\"reset\" cannot name groups, as a partition can; write one fault for each target"});
}

TEST(Faults, ClientComesFirstAndServersKeepTheirOrder) {
  const Scenario scenario =
      scenario_of(good_file(), {{"/faults",
                                 R"([ { "partition": ["n1", "A"], "at": "1s" },
             { "partition": ["n1r", "n1"], "at": "1s" } ])"},
                                {"/requires", "[]"}});
  ASSERT_EQ(scenario.faults.size(), 2U);
  EXPECT_EQ(scenario.faults[0].target, "A");
  EXPECT_EQ(scenario.faults[0].peer, "n1");
  EXPECT_EQ(scenario.faults[1].target, "n1r");
  EXPECT_EQ(scenario.faults[1].peer, "n1");
}

TEST(Faults, HaveReadableDescriptions) {
  EXPECT_EQ(described(
                R"({ "pause": "A", "for": "15s",
                              "on": { "client": "A", "point": "before_write", "nth": 2 } })"),
            "pause A for 15 s before its 2nd write");
  EXPECT_EQ(described(R"({ "pause": "A", "thread": "watchdog", "at": "1500ms" })"),
            "pause the watchdog of A at 1.5 s");
  EXPECT_EQ(described(
                R"({ "crash": "n1", "after": "10ms",
                              "on": { "client": "A", "point": "acquired", "nth": 11 } })"),
            "crash n1, 10 ms after A's 11th acquire");
  EXPECT_EQ(described(
                R"({ "crash": "n1", "power_loss": true, "at": "1s",
                              "restart_after": "50ms", "persistence": "none" })"),
            "cut the power of n1 and restart it without persistence 50 ms later, at 1 s");
  EXPECT_EQ(described(R"({ "crash": "n1", "restart_after": "50ms", "after": "10ms",
                           "on": { "client": "A", "point": "acquired" } })"),
            "crash n1 and restart it 50 ms later, 10 ms after A's first acquire");
  EXPECT_EQ(described(R"({ "restart": "n1", "replica_of": "n2", "at": "3s" })"),
            "restart n1 as a replica of n2 at 3 s");
  EXPECT_EQ(described(R"({ "clock": "n1", "step": "-10.1s", "at": "1s" })"),
            "step the clock of n1 back by 10.1 s at 1 s");
  EXPECT_EQ(described(R"({ "clock": "A", "rate_ppm": -500, "at": "0s" })"),
            "let the clock of A run 0.05 % slow at 0 s");
  EXPECT_EQ(described(R"({ "clock": "n1", "freeze": true, "at": "1s", "for": "2s" })"),
            "freeze the clock of n1 for 2 s at 1 s");
  EXPECT_EQ(described(R"({ "partition": ["A", "n1"], "mode": "refuse", "at": "1s" })"),
            "refuse connections between A and n1 at 1 s");
  EXPECT_EQ(described(R"({ "partition": ["n1", "n1r"], "at": "1s" })"),
            "drop packets between n1 and n1r at 1 s");
  EXPECT_EQ(
      described(R"({ "delay": ["A", "n1"], "by": "400ms", "direction": "to_client", "at": "1s" })"),
      "delay traffic from n1 to A by 400 ms at 1 s");
  EXPECT_EQ(described(R"({ "reset": ["A", "n1"], "at": "1s" })"),
            "reset the connections between A and n1 at 1 s");
  EXPECT_EQ(described(R"({ "drop_reply": ["A", "n1"], "count": 2, "reset": true, "at": "1s" })"),
            "drop the next 2 replies from n1 to A and reset the connection at 1 s");
  EXPECT_EQ(described(R"({ "promote": "n1r", "at": "1s" })"), "promote n1r to master at 1 s");
  EXPECT_EQ(described(R"({ "evict": "n1", "key": "k", "at": "1s" })"), "evict k from n1 at 1 s");
  EXPECT_EQ(described(R"({ "flush": "n1", "at": "1s" })"), "flush n1 at 1 s");
  EXPECT_EQ(described(
                R"({ "error": "n1", "text": "OOM no memory", "at": "1s",
                              "writes_only": true, "client": "A" })"),
            "let n1 reject writes from A with \"OOM no memory\" at 1 s");
  EXPECT_EQ(
      described(
          R"({ "slow_fsync": "n1", "by": "3s", "probability": 0.25, "at": "1s", "within": "5s" })"),
      "let each fsync of n1 take 3 s in 25 % of the runs, between 1 s and 6 s");
}

}  // namespace
}  // namespace holdfast::model
