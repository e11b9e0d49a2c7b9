// Cases T1 to T17: Redis Sentinel and FAILOVER.
#include "tests/conformance/cases/all_cases.h"
#include "tests/conformance/harness/steps.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

constexpr std::string_view kMasterName = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster";
constexpr const char* kOldAddress = "['127.0.0.1' '{n1}']";
constexpr const char* kNewAddress = "['127.0.0.1' '{r1}']";
constexpr const char* kSwitch = "mymaster 127.0.0.1 {n1} 127.0.0.1 {r1}";
constexpr Connection kSubscriber{"P", "r1"};
constexpr Connection kFirst{"Q1", "s1"};
constexpr const char* kNoQuorum = "-ERR Quorum must be 1 or greater.";

// Concatenates two lists of steps.
std::vector<Step> operator+(std::vector<Step> first, std::vector<Step> more) {
  first.insert(first.end(), more.begin(), more.end());
  return first;
}

// The minimum and maximum time from a kill to each failover stage, in ms, measured on real Redis.
struct FailoverTimes {
  int down_after;
  int down[2], elected[2], writable[2], promoted[2], first_switch[2], last_switch[2];
};
constexpr FailoverTimes kFailoverTimes[] = {
    {500, {521, 579}, {677, 817}, {841, 1275}, {1666, 1792}, {1735, 1874}, {2755, 2914}},
    {1000, {1018, 1063}, {1175, 1260}, {1326, 1413}, {2164, 2244}, {2227, 2356}, {3270, 3394}},
    {5000, {5054, 5107}, {5221, 5299}, {5391, 5459}, {6186, 6266}, {6243, 6333}, {7326, 7378}}};

// Sentinel timers are randomized, so the few measured runs do not cover the full range.
constexpr Duration kTimerJitter = 300ms;

Timing near(const int (&measured)[2]) {
  return between(std::chrono::milliseconds(measured[0]) - kTimerJitter,
                 std::chrono::milliseconds(measured[1]) + kTimerJitter);
}
// Widens the range for a stage that the leader detects by polling INFO once per second. The stage
// can come up to a second early if the regular ten-second INFO arrives first.
Timing detected_by_info(const int (&measured)[2]) {
  return between(near(measured).from - 1s, near(measured).by);
}

std::vector<Step> fails_over_in_time(const FailoverTimes& times) {
  return {subscribe_events(),
          sleep(3s),
          kill("n1"),
          mark(),
          poll_until(R, "SET k v", "+OK", near(times.writable)),
          await_event("+sdown", between(std::chrono::milliseconds(times.down_after),
                                        std::chrono::milliseconds(times.down[1] + 100))),
          await_event("+elected-leader", near(times.elected)),
          await_event("+promoted-slave", detected_by_info(times.promoted)),
          await_event("+switch-master", detected_by_info(times.first_switch)),
          await_event("+switch-master", 3, detected_by_info(times.last_switch))};
}

// Waits until all Sentinels report r1 as the master and r2 replicates from it.
std::vector<Step> failed_over() {
  return {mark(), await_event("+switch-master", 3), await_event("+failover-end")};
}

const std::vector<Step> kIsolateMaster = {sleep(3s), isolate("n1"), mark()};

const Case kSentinelCases[] = {
    {"T1",
     "SdownWithoutAQuorumDoesNotBecomeOdown",
     Label::slow,
     with_sentinels({1s, 180s, 3}),
     {subscribe_events(), sleep(3s), kill("s3"), kill("n1"), mark(),
      await_event("+sdown", 2, between(1s, 1200ms)), sleep(5s), expect_no_event("+odown"),
      expect_no_event("+try-failover"),
      ask(R, "SET k v", "-READONLY You can't write against a read only replica.")}},

    {"T2",
     "ReplicaWithPriorityZeroIsNeverPromoted",
     Label::slow,
     with_sentinels({1s}),
     {subscribe_events(), ask(R, "CONFIG SET replica-priority 0", "+OK"), sleep(11s), kill("n1"),
      mark(), poll_until(R2, "SET k v", "+OK", between(1s, 2s)), await_event("+switch-master", 3),
      expect_event_text("+switch-master", "mymaster 127.0.0.1 {n1} 127.0.0.1 {r2}"), mark(),
      poll_until(R, "GET k", "'v'", between(0s, 2s))}},

    {"T3",
     "APromotionDisconnectsTheReplicasClients",
     Label::slow,
     with_sentinels({1s}),
     {ask(R, "PING", "+PONG"), ask(kSubscriber, "SUBSCRIBE unlock", "['subscribe' 'unlock' :1]"),
      sleep(3s), kill("n1"), sleep(2s), expect_reply(R, closed()),
      expect_reply(kSubscriber, closed()), ask(R, "SET k v", "+OK")}},

    {"T4",
     "LeaderPublishesSwitchMasterLast",
     Label::slow,
     with_sentinels({1s}),
     {subscribe_events(), sleep(3s), kill("n1"), mark(),
      await_event("+switch-master", 3, between(2s, 3600ms)),
      expect_event_text("+switch-master", kSwitch), await_event("+config-update-from", 2),
      await_event("+failover-end"), expect_same_sender("+switch-master", "+promoted-slave")}},

    {"T5", "FailoverMatchesMeasuredTimesWithDownAfter500ms", Label::slow, with_sentinels({500ms}),
     fails_over_in_time(kFailoverTimes[0])},
    {"T5", "FailoverMatchesMeasuredTimesWithDownAfter1s", Label::slow, with_sentinels({1s}),
     fails_over_in_time(kFailoverTimes[1])},
    {"T5", "FailoverMatchesMeasuredTimesWithDownAfter5s", Label::slow, with_sentinels({5s}),
     fails_over_in_time(kFailoverTimes[2])},

    {"T6",
     "SentinelsStillReportTheOldMasterRightAfterPromotion",
     Label::slow,
     with_sentinels({1s}),
     {subscribe_events(), ask({"Q1", "s1"}, std::string(kMasterName), kOldAddress),
      ask({"Q1", "s1"}, "SENTINEL GET-MASTER-ADDR-BY-NAME other", "nil[]"), sleep(3s), kill("n1"),
      mark(), poll_until(R, "SET k v", "+OK", between(1s, 2s)),
      ask({"Q1", "s1"}, std::string(kMasterName), kOldAddress),
      ask({"Q2", "s2"}, std::string(kMasterName), kOldAddress),
      ask({"Q3", "s3"}, std::string(kMasterName), kOldAddress), await_event("+switch-master", 3),
      ask({"Q1", "s1"}, std::string(kMasterName), kNewAddress),
      ask({"Q2", "s2"}, std::string(kMasterName), kNewAddress),
      ask({"Q3", "s3"}, std::string(kMasterName), kNewAddress),
      ask(R, "ROLE", starts_with("['master'")), ask(R2, "ROLE", starts_with("['slave'")),
      restart("n1", Persistence::none), ask("ROLE", starts_with("['master'"))}},

    {"T7", "ResumedOldMasterAcceptsWritesForTenSecondsAndLosesThem", Label::slow,
     with_sentinels({1s}),
     std::vector<Step>{
         subscribe_events(), ask("SET k old", "+OK"), sleep(3s), pause_node("n1"), mark(),
         send(A, {"SET k waiting"}), poll_until(R, "SET k new", "+OK", between(1s, 3s)),
         await_event("+switch-master", 3, between(2s, 6s)), sleep(1s), mark(), resume_node("n1"),
         expect_reply(A, "+OK"), poll_while(A, "SET k zombie", "+OK", between(9900ms, 10300ms)),
         poll_until(A, "SET k zombie", "-READONLY You can't write against a read only replica.",
                    between(9900ms, 10500ms)),
         poll_until(A, "GET k", "'new'", between(9900ms, 12500ms))}},

    {"T8", "RestartedOldMasterAcceptsWritesForTenSeconds", Label::slow, with_sentinels({1s}),
     std::vector<Step>{subscribe_events(), sleep(3s), kill("n1")} + failed_over() +
         std::vector<Step>{ask(R, "SET k new", "+OK"), restart("n1", Persistence::none), mark(),
                           poll_while(A, "SET k zombie", "+OK", between(9900ms, 11300ms)),
                           poll_until(A, "GET k", "'new'", between(9900ms, 13s))}},

    {"T9", "PartitionedOldMasterAcceptsWritesEvenAfterTheHeal", Label::slow, with_sentinels({1s}),
     std::vector<Step>{subscribe_events(), ask("SET k old", "+OK")} + kIsolateMaster +
         std::vector<Step>{poll_until(R, "SET k new", "+OK", between(1350ms, 2300ms)),
                           await_event("+switch-master", between(1350ms, 3300ms)),
                           ask("SET k zombie", "+OK"), sleep(9s), ask("SET k zombie", "+OK"),
                           rejoin("n1"), mark(),
                           poll_while(A, "SET k zombie", "+OK", between(8s, 13s)),
                           poll_until(A, "GET k", "'new'", between(8s, 15s))}},

    {"T9", "MinReplicasStopsWritesOnAPartitionedOldMaster", Label::slow, with_sentinels({5s}),
     std::vector<Step>{subscribe_events(),
                       ask("CONFIG SET min-replicas-to-write 1 min-replicas-max-lag 2", "+OK"),
                       ask(R, "CONFIG SET min-replicas-to-write 1 min-replicas-max-lag 2", "+OK"),
                       ask("SET k old", "+OK")} +
         kIsolateMaster +
         std::vector<Step>{
             poll_while(A, "SET k v", "+OK", between(2s, 4s)),
             ask("SET k v", "-NOREPLICAS Not enough good replicas to write."),
             poll_until(R, "SET k new", starts_with("-NOREPLICAS"), between(5350ms, 6300ms)),
             poll_until(R, "SET k new", "+OK", between(5350ms, 8s)),
             ask("SET k v", "-NOREPLICAS Not enough good replicas to write."), sleep(4s),
             rejoin("n1"), mark(),
             poll_while(A, "SET k v", "-NOREPLICAS Not enough good replicas to write.",
                        between(8s, 13s)),
             poll_until(A, "GET k", "'new'", between(8s, 15s))}},

    {"T10",
     "SentinelFailoverLosesTenSecondsOfWritesToTheOldMaster",
     Label::slow,
     with_sentinels({1s}),
     {subscribe_events(), sleep(11s), mark(),
      ask({"Q2", "s2"}, "SENTINEL FAILOVER mymaster", "+OK"),
      ask({"Q2", "s2"}, "SENTINEL FAILOVER mymaster", "-INPROG Failover already in progress"),
      poll_until(R, "SET k new", "+OK", between(0s, 1s)),
      poll_while(A, "SET k zombie", "+OK", between(10s, 13s)),
      poll_until(A, "GET k", "'new'", between(10s, 15s))}},

    {"T11",
     "FailoverCommandPausesWritesBrieflyAndLosesNone",
     Label::ci,
     kReplica,
     {ask("SET k v", "+OK"), ask("FAILOVER", "+OK"),
      ask("FAILOVER", "-ERR FAILOVER already in progress."), send(B, {"SET k w"}),
      expect_reply(B, starts_with("-READONLY"), between(0s, 1100ms)), ask(R, "GET k", "'v'"),
      ask(R, "SET k x", "+OK"),
      ask("FAILOVER", "-ERR FAILOVER is not valid when server is a replica."), mark(),
      poll_until(A, "GET k", "'x'", between(0s, 2s))}},

    {"T12",
     "ClockJumpPutsASentinelInTiltForThirtySeconds",
     Label::slow,
     with_sentinels({1s}),
     {subscribe_events(), sleep(3s), step_clock("s1", 5s), mark(),
      await_event("+tilt", between(0s, 200ms)), kill("n1"),
      poll_until(R, "SET k v", "+OK", between(1200ms, 1700ms)),
      await_event("+switch-master", 3, between(2s, 5s)),
      expect_event_text("+switch-master", kSwitch), await_event("-tilt", between(30s, 30300ms))}},

    {"T12",
     "ProcessPauseAndBackwardClockJumpCauseTilt",
     Label::slow,
     with_sentinels({1s}),
     {subscribe_events(), sleep(3s), mark(), step_clock("s3", 1s), sleep(1s), step_clock("s3", 1s),
      sleep(1s), expect_no_event("+tilt"), pause_node("s1"), sleep(3s), mark(), resume_node("s1"),
      await_event("+tilt", between(0s, 200ms)), step_clock("s2", -1s),
      await_event("+tilt", 2, between(0s, 400ms)), await_event("-tilt", between(30s, 30300ms))}},

    {"T13",
     "FailoverFindsNoGoodReplicaAfterAllSentinelsWereInTilt",
     Label::slow,
     with_sentinels({1s, 10s}),
     {subscribe_events(), sleep(3s), step_clock("s1", 5s), step_clock("s2", 5s),
      step_clock("s3", 5s), kill("n1"), mark(), await_event("+tilt", 3, between(0s, 300ms)),
      await_event("-failover-abort-no-good-slave", between(30s, 31500ms)),
      await_event("-failover-abort-no-good-slave", 2, between(49s, 54s)),
      ask(R, "SET k v", "-READONLY You can't write against a read only replica."),
      ask(R2, "SET k v", "-READONLY You can't write against a read only replica.")}},

    {"T14",
     "OneSentinelOfThreeDoesNotFailOver",
     Label::slow,
     with_sentinels({1s}),
     {subscribe_events(), sleep(3s), kill("s2"), kill("s3"), kill("n1"), mark(),
      await_event("+sdown", between(1s, 1200ms)), sleep(7s), expect_no_event("+odown"),
      expect_no_event("+try-failover"),
      ask(R, "SET k v", "-READONLY You can't write against a read only replica.")}},

    {"T14",
     "OneSentinelOfThreeIsNotElectedWhateverTheQuorum",
     Label::slow,
     with_sentinels({1s, 4s, 1}),
     {subscribe_events(), sleep(3s), kill("s2"), kill("s3"), kill("n1"), mark(),
      await_event("+odown", between(1s, 1200ms)), await_event("+try-failover"),
      await_event("-failover-abort-not-elected", between(5s, 6500ms)),
      await_event("+try-failover", 2, between(9s, 10500ms)),
      expect_event_gap("-failover-abort-not-elected", "+try-failover", between(4s, 5200ms)),
      expect_no_event("+elected-leader"),
      ask(R, "SET k v", "-READONLY You can't write against a read only replica.")}},

    {"T15",
     "QuickEmptyRestartWipesReplicasWithoutAFailover",
     Label::slow,
     with_sentinels({2s}),
     {subscribe_events(), ask("SET lock v", "+OK"), ask("WAIT 2 5000", ":2"), sleep(3s), mark(),
      kill("n1"), restart("n1", Persistence::none), sleep(8s), expect_no_event("+sdown"),
      expect_no_event("+odown"), expect_no_event("+try-failover"), ask(B, "EXISTS lock", ":0"),
      ask(R, "EXISTS lock", ":0"), ask(R2, "EXISTS lock", ":0"),
      ask(B, "ROLE", starts_with("['master'"))}},

    {"T16",
     "ReplicaIsSdownDuringClientPause",
     Label::slow,
     with_sentinels({1s}),
     {subscribe_events(), sleep(3s), mark(), ask(R, "CLIENT PAUSE 5000 WRITE", "+OK"),
      await_event("+sdown", between(1s, 3200ms)), await_event("+sdown", 3, between(1s, 4s)),
      await_event("-sdown", between(5s, 5600ms)), await_event("-sdown", 3, between(5s, 6500ms)),
      expect_no_event("+odown")}},

    {"T16",
     "ClientPauseCausesFailoverAndDelayedWritesRunOnTheOldMaster",
     Label::slow,
     with_sentinels({1s}),
     {subscribe_events(), sleep(3s), mark(), ask("CLIENT PAUSE 6000 WRITE", "+OK"),
      send(B, {"SET k held"}), await_event("+odown", between(1s, 4200ms)),
      poll_until(R, "SET k new", "+OK", between(1350ms, 5s)),
      await_event("+switch-master", between(1350ms, 5500ms)),
      expect_reply(B, "+OK", between(6s, 6100ms)), ask("ROLE", starts_with("['master'")),
      poll_until(A, "GET k", "'new'", between(6s, 18s))}},

    {"T17",
     "SentinelMonitorAndRemoveChangeTheMonitoredMasters",
     Label::slow,
     with_sentinels({30s}),
     {subscribe_events(), mark(), ask(kFirst, "SENTINEL MONITOR other 127.0.0.1 {r1} 0", kNoQuorum),
      ask(kFirst, "SENTINEL MONITOR other 127.0.0.1 {r1} x", "-ERR Invalid quorum"),
      ask(kFirst, "SENTINEL MONITOR other 127.0.0.1 x 1", "-ERR Invalid port"),
      ask(kFirst, "SENTINEL MONITOR other 127.0.0.1 99999 1", "-ERR Invalid port number."),
      ask(kFirst, "SENTINEL MONITOR other nowhere 99999 1",
          "-ERR Invalid IP address or hostname specified"),
      ask(kFirst, "SENTINEL MONITOR mymaster 127.0.0.1 {r1} 1", "-ERR Duplicate master name."),
      ask(kFirst, "SENTINEL MONITOR other 127.0.0.1 {r1}",
          "-ERR wrong number of arguments for 'sentinel|monitor' command"),
      ask(kFirst, "SENTINEL MONITOR other 127.0.0.1 {r1} 1", "+OK"), await_event("+monitor"),
      expect_event_text("+monitor", "master other 127.0.0.1 {r1} quorum 1"),
      ask(kFirst, "SENTINEL GET-MASTER-ADDR-BY-NAME other", kNewAddress),
      ask(kFirst, "SENTINEL REMOVE other", "+OK"), await_event("-monitor"),
      expect_event_text("-monitor", "master other 127.0.0.1 {r1}"),
      ask(kFirst, "SENTINEL REMOVE other", "-ERR No such master with that name"),
      ask(kFirst, "SENTINEL GET-MASTER-ADDR-BY-NAME other", "nil[]")}},

    {"T17",
     "SentinelDiscoversPeersAndReplicasOfANewMaster",
     Label::slow,
     with_sentinels({1s}),
     {subscribe_events(), ask(kFirst, "SENTINEL REMOVE mymaster", "+OK"),
      ask(kFirst, std::string(kMasterName), "nil[]"), mark(),
      ask(kFirst, "SENTINEL MONITOR mymaster 127.0.0.1 {n1} 3", "+OK"),
      await_event("+slave", 2, between(0s, 1500ms)), await_event("+sentinel", 2, between(0s, 4s)),
      ask(kFirst, "SENTINEL SET mymaster down-after-milliseconds 1000", "+OK"), sleep(3s),
      kill("n1"), poll_until(R, "SET k v", "+OK"), await_event("+switch-master", 3),
      expect_event_text("+switch-master", kSwitch)}},

    {"T17",
     "SentinelSetChangesOptionsAtRuntime",
     Label::slow,
     with_sentinels({30s}),
     {subscribe_events(),
      ask(kFirst, "SENTINEL SET other quorum 1", "-ERR No such master with that name"),
      ask(kFirst, "SENTINEL SET mymaster quorum",
          "-ERR wrong number of arguments for 'sentinel|set' command"),
      ask(kFirst, "SENTINEL SET mymaster x y",
          "-ERR Unknown option or number of arguments for SENTINEL SET 'x'"),
      ask(kFirst, "SENTINEL SET mymaster quorum 0",
          "-ERR Invalid argument '0' for SENTINEL SET 'quorum'"),
      ask(kFirst, "SENTINEL SET mymaster rename-command CONFIG",
          "-ERR Unknown option or number of arguments for SENTINEL SET 'rename-command'"),
      ask(kFirst, "SENTINEL SET mymaster notification-script /bin/true",
          starts_with("-ERR Reconfiguration of scripts path is denied for security reasons.")),
      ask(kFirst, "SENTINEL SET mymaster QUORUM 3 parallel-syncs",
          "-ERR Unknown option or number of arguments for SENTINEL SET 'parallel-syncs'"),
      ask(kFirst, "SENTINEL MASTER mymaster", contains("'quorum' '3'")),
      mark(),
      await_event("+set"),
      expect_event_text("+set", "master mymaster 127.0.0.1 {n1} QUORUM 3"),
      mark(),
      ask(kFirst, "SENTINEL SET mymaster auth-pass secret", "+OK"),
      await_event("+set"),
      expect_event_text("+set", "master mymaster 127.0.0.1 {n1} auth-pass ******"),
      ask(kFirst, "SENTINEL SET mymaster failover-timeout 60000 parallel-syncs 2", "+OK"),
      ask(kFirst, "SENTINEL MASTER mymaster",
          contains("'failover-timeout' '60000' 'parallel-syncs' '2'")),
      sleep(3s),
      kill("n1"),
      sleep(3s),
      expect_no_event("+sdown"),
      mark(),
      ask(kFirst, "SENTINEL SET mymaster down-after-milliseconds 1000", "+OK"),
      await_event("+sdown", between(0s, 300ms))}},

    {"T6",
     "SentinelListsMastersReplicasAndPeers",
     Label::slow,
     with_sentinels({30s}),
     {subscribe_events(), sleep(3s),
      ask(kFirst, "SENTINEL MASTERS", contains("'name' 'mymaster' 'ip' '127.0.0.1' 'port' '{n1}'")),
      ask(kFirst, "SENTINEL REPLICAS mymaster", contains("'ip' '127.0.0.1' 'port' '{r1}'")),
      ask(kFirst, "SENTINEL SENTINELS mymaster", contains("'ip' '127.0.0.1' 'port' '{s2}'")),
      ask(kFirst, "SENTINEL CKQUORUM mymaster",
          "+OK 3 usable Sentinels. Quorum and failover authorization can be reached"),
      ask(kFirst, "SENTINEL CKQUORUM other", "-ERR No such master with that name"),
      ask(kFirst, "ROLE", "['sentinel' ['mymaster']]")}},

    {"T17",
     "SentinelWithoutThePasswordMarksTheMasterSdown",
     Label::slow,
     with_sentinels({1s, 180s, 3}),
     {subscribe_events(), sleep(3s), ask("CONFIG SET requirepass secret", "+OK"),
      ask(kFirst, "SENTINEL SET mymaster auth-pass secret", "+OK"), sleep(2s), mark(),
      ask("CLIENT KILL TYPE normal", any()), ask("CLIENT KILL TYPE pubsub", any()),
      await_event("+sdown", 2, between(1s, 3s)), sleep(3s), expect_no_event("+odown"), mark(),
      ask({"Q2", "s2"}, "SENTINEL SET mymaster auth-pass secret", "+OK"),
      await_event("-sdown", between(0s, 2s)),
      ask({"Q3", "s3"}, "SENTINEL SET mymaster auth-pass wrong auth-pass secret", "+OK"),
      await_event("-sdown", 2, between(0s, 3s))}},
};

}  // namespace

std::span<const Case> sentinel_cases() { return kSentinelCases; }

}  // namespace holdfast::conformance
