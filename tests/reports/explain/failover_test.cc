// Tests which faults are reported as the causes of a failover.
#include <gtest/gtest.h>

#include "tests/reports/sample_histories.h"

namespace holdfast::report {
namespace {

// Starts a history in which n1 has the replicas n2 and n3.
HistoryBuilder with_replicas(const std::vector<std::string>& faults) {
  HistoryBuilder h = sample_history({"n1"}, "sentinels");
  for (const char* replica : {"n2", "n3"}) {
    h.setup().nodes.push_back({h.node(replica), h.node("n1"), false});
  }
  for (const std::string& text : faults) fault(h, text);
  return h;
}

// Explains the run after B acquires on n3 and A makes a stale write.
Explanation second_owner_at_n3(HistoryBuilder& h, std::int64_t at_ms,
                               const RedundantFaults& replayed = std::nullopt) {
  acquires(h.at(at_ms).calls("B"), "B", "b1", at_ms, {"n3"});
  access(h, "B", 1, 0, kAcceptedWrite, at_ms + 2);
  access(h, "A", 2, 0, kAcceptedWrite, at_ms + 100);
  h.ends(at_ms + 200);
  return explain(h.history, h.check(), std::nullopt, replayed);
}

TEST(ExplainFailover, DoesNotAttributePromotionToClockFault) {
  HistoryBuilder h = with_replicas({"step the clock of n3 forward by 40 s", "crash n1 at 1 s"});
  inject_fault(h, 1, 0);
  h.at_node(Kind::clock_stepped, "n3", 40'000 * kMs);
  acquires(h.at(200).calls("A"), "A", "a1", 200);
  h.key(Kind::key_set, "n3", "", "a1", 201 * kMs).key(Kind::key_expired, "n3", "", "a1");
  inject_fault(h, 2, 1'000);
  h.at_node(Kind::node_crashed, "n1");
  h.at(6'000).at_node(Kind::node_promoted, "n3").at_node(Kind::master_changed, "n3", h.node("n1"));
  const Explanation why = second_owner_at_n3(h, 7'000);
  EXPECT_EQ(fault_at(h, why, Kind::node_crashed, "n1"), 2);
  EXPECT_EQ(fault_at(h, why, Kind::node_promoted, "n3"), 0);
}

// A acquires on the restarted n1 after the promotion, so replication did not lose the key.
TEST(ExplainFailover, ExplainsKeyWrittenToOldMaster) {
  HistoryBuilder h = with_replicas({"crash n1 and restart it 2 s later, at 700 ms"});
  inject_fault(h, 1, 700);
  h.at_node(Kind::node_crashed, "n1");
  h.at(1'900).at_node(Kind::node_promoted, "n3").at(2'700).at_node(Kind::node_started, "n1", 0, 2);
  acquires(h.at(2'750).calls("A"), "A", "a1", 2'750);
  h.at(2'780).at_node(Kind::master_changed, "n3", h.node("n1"));
  const std::string causes = text_of(second_owner_at_n3(h, 2'900).causes);
  EXPECT_NE(causes.find("n3 was promoted to master\nn1 stored A's key, though n3 had been master "
                        "since 1.900 s\n"),
            std::string::npos)
      << causes;
}

// If either replica had been up to date, Sentinel would have promoted it.
TEST(ExplainFailover, EveryPartitionedReplicaIsCause) {
  HistoryBuilder h = with_replicas({"hold back traffic between n1 and n2",
                                    "hold back traffic between n1 and n3", "crash n1 at 1 s"});
  inject_fault(h, 1, 0);
  h.at_node(Kind::replication_held, "n2");
  inject_fault(h, 2, 0);
  h.at_node(Kind::replication_held, "n3");
  acquires(h.at(200).calls("A"), "A", "a1", 200);
  inject_fault(h, 3, 1'000);
  h.at_node(Kind::node_crashed, "n1");
  h.at(6'000).at_node(Kind::node_promoted, "n3").at_node(Kind::master_changed, "n3", h.node("n1"));
  const Explanation why = second_owner_at_n3(h, 7'000);
  EXPECT_EQ(text_of(why.causes).find("replication to n2 and n3 stalled (F1 and F2)\n"), 0U)
      << text_of(why.causes);
  EXPECT_EQ(why.other_faults, "");
}

TEST(ExplainFailover, PartitionHealedBeforeFailoverIsNotCause) {
  HistoryBuilder h = with_replicas(
      {"hold back traffic between n1 and n2 for 100 ms", "hold back traffic between n1 and n3"});
  inject_fault(h, 1, 0);
  h.at_node(Kind::replication_held, "n2");
  h.at(100).at_node(Kind::replication_resumed, "n2");
  inject_fault(h, 2, 150);
  h.at_node(Kind::replication_held, "n3");
  acquires(h.at(200).calls("A"), "A", "a1", 200);
  h.at(1'000).at_node(Kind::node_crashed, "n1");
  h.at(6'000).at_node(Kind::node_promoted, "n3").at_node(Kind::master_changed, "n3", h.node("n1"));
  const Explanation why = second_owner_at_n3(h, 7'000);
  EXPECT_EQ(fault_at(h, why, Kind::replication_held, "n2"), kNoStep);
  EXPECT_EQ(fault_at(h, why, Kind::replication_held, "n3"), 2);
}

// Sentinel reverts a manual promotion of n2, the only server that received A's renewal.
TEST(ExplainFailover, DemotionThatDiscardsRenewalsIsCause) {
  for (const bool renewed : {true, false}) {
    HistoryBuilder h = with_replicas({"promote n2 to master at 1 s"});
    acquires(h.at(200).calls("A"), "A", "a1", 200);
    h.key(Kind::key_set, "n2", "", "a1", 10'200 * kMs);
    h.key(Kind::key_set, "n3", "", "a1", 10'200 * kMs);
    inject_fault(h, 1, 1'000);
    h.at_node(Kind::node_promoted, "n2").at_node(Kind::master_changed, "n2", h.node("n1"));
    h.at(4'000);
    if (renewed) h.key(Kind::key_ttl_changed, "n2", "A", "a1", 14'000 * kMs);
    h.does(Kind::validity_checked, "A", 13'898 * kMs, 1, "a1");
    h.at(5'000).at_node(Kind::node_demoted, "n2", h.node("n1"));
    if (renewed) h.key(Kind::key_ttl_changed, "n2", "", "a1", 10'200 * kMs);
    h.at(10'200);
    for (const char* node : {"n1", "n2", "n3"}) h.key(Kind::key_expired, node, "", "a1");
    h.at(11'000).at_node(Kind::node_promoted, "n3");
    h.at_node(Kind::master_changed, "n3", h.node("n1"));
    const Explanation why = second_owner_at_n3(h, 12'000);
    EXPECT_EQ(fault_at(h, why, Kind::node_promoted, "n2"), renewed ? 1 : kNoStep);
    EXPECT_EQ(fault_at(h, why, Kind::node_demoted, "n2"), renewed ? 0 : kNoStep);
    const std::string causes = text_of(why.causes);
    const char* text =
        "n2 became a replica of n1: the resync from n1 discarded A's last renewals\n";
    EXPECT_EQ(causes.find(text) != std::string::npos, renewed) << causes;
  }
}

// The history cannot tell whether Sentinel would have chosen n2 without the pause. A replay can.
TEST(ExplainFailover, PauseOfReplicaIsStepUnlessReplayDoesNotNeedIt) {
  const auto causes_of = [](const RedundantFaults& replayed) {
    HistoryBuilder h = with_replicas({"pause n2"});
    acquires(h.at(200).calls("A"), "A", "a1", 200);
    inject_fault(h, 1, 201);
    h.at_node(Kind::node_paused, "n2");
    h.at(1'000).at_node(Kind::node_crashed, "n1");
    h.at(6'000)
        .at_node(Kind::node_promoted, "n3")
        .at_node(Kind::master_changed, "n3", h.node("n1"));
    const Explanation why = second_owner_at_n3(h, 7'000, replayed);
    return text_of(why.causes) + why.other_faults;
  };
  const std::string step = "n2 was paused and never resumed (F1: pause n2)\n";
  EXPECT_NE(causes_of(std::nullopt).find(step), std::string::npos);
  EXPECT_NE(causes_of(Redundancy()).find(step), std::string::npos);

  const std::string needless = causes_of(Redundancy{.faults = {1}});
  EXPECT_EQ(needless.find(step), std::string::npos) << needless;
  EXPECT_TRUE(needless.ends_with("not needed for the violation: F1: pause n2")) << needless;
}

// WAIT 1 fails while both replicas are paused.
TEST(ExplainFailover, ReplicasThatCouldNotConfirmARenewalAreCauses) {
  HistoryBuilder h = with_replicas({"pause n2", "pause n3"});
  h.lock().replicas = 1;
  h.lock().watchdog = true;
  acquires(h.at(200).calls("A"), "A", "a1", 200);
  inject_fault(h, 1, 500);
  h.at_node(Kind::node_paused, "n2");
  inject_fault(h, 2, 550);
  h.at_node(Kind::node_paused, "n3");
  h.at(3'500).does(Kind::renewal_sent, "A");
  h.at(10'201).key(Kind::key_expired, "n1", "", "a1").at(11'000).calls("B");
  acquires(h, "B", "b1", 11'000, {"n1"});
  const std::string causes = text_of(explained(std::move(h.ends(11'200))).causes);
  EXPECT_NE(causes.find("n2 and n3 were paused"), std::string::npos) << causes;
}

// A never learns that n3 was promoted, so the partition between A and n3 is irrelevant.
TEST(ExplainFailover, NamesThePartitionsThatAReplayNeeds) {
  HistoryBuilder h =
      with_replicas({"hold back traffic between s1 and n1", "hold back traffic between s2 and n1",
                     "hold back traffic between A and s1", "hold back traffic between A and n3"});
  h.lock().watchdog = true;
  h.node("s1");
  h.node("s2");
  acquires(h.at(200).calls("A"), "A", "a1", 200);
  h.at(201).key(Kind::key_set, "n3", "", "a1", 10'200 * kMs);
  for (const int cut : {1, 2, 3}) inject_fault(h, cut, 1'000);
  h.link(Kind::link_down, "A", "s1", 1);
  inject_fault(h, 4, 1'000);
  h.link(Kind::link_down, "A", "n3", 1);
  h.at(4'000).at_node(Kind::node_promoted, "n3");
  h.at_node(Kind::master_changed, "n3", h.node("n1"));
  h.at(5'000).does(Kind::renewal_sent, "A");
  h.at(10'200).key(Kind::key_expired, "n3", "", "a1");
  const Explanation why = second_owner_at_n3(h, 10'300, Redundancy{.faults = {4}});
  const std::string causes = text_of(why.causes);
  for (const char* step :
       {"A could not reach Sentinel s1 to discover the new master (F3: ",
        "faults F1 and F2: hold back traffic between s1 and n1", "n3 was promoted to master\n"}) {
    EXPECT_NE(causes.find(step), std::string::npos) << causes;
  }
  EXPECT_EQ(fault_at(h, why, Kind::link_down, "n3"), kNoStep);
}

// The key expires on n3 just as it would have on n1. The failover matters only if A tried to renew.
TEST(ExplainFailover, HarmlessFailoverIsNotCause) {
  for (const bool renewal : {false, true}) {
    HistoryBuilder h = with_replicas({"crash n1 at 2 s", "promote n3 to master at 3 s"});
    acquires(h.at(200).calls("A"), "A", "a1", 200);
    h.at(201).key(Kind::key_set, "n3", "", "a1", 10'200 * kMs);
    inject_fault(h, 1, 2'000);
    h.at_node(Kind::node_crashed, "n1");
    if (renewal) h.at(2'500).does(Kind::renewal_sent, "A");
    inject_fault(h, 2, 3'000);
    h.at_node(Kind::node_promoted, "n3").at_node(Kind::master_changed, "n3", h.node("n1"));
    h.at(10'098).does(Kind::valid_until_reached, "A", 10'098 * kMs);
    h.at(10'200).key(Kind::key_expired, "n3", "", "a1");
    const Explanation why = second_owner_at_n3(h, 10'300);
    EXPECT_EQ(fault_at(h, why, Kind::node_crashed, "n1"), renewal ? 1 : kNoStep);
    EXPECT_EQ(fault_at(h, why, Kind::node_promoted, "n3"), renewal ? 2 : kNoStep);
    EXPECT_EQ(why.other_faults.empty(), renewal) << why.other_faults;
  }
}

}  // namespace
}  // namespace holdfast::report
