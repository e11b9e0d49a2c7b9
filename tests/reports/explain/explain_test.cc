// Tests the summary sentence and the causes of violations.
#include "reports/explain/explain.h"

#include <gtest/gtest.h>

#include "tests/reports/sample_histories.h"

namespace holdfast::report {
namespace {

using check::Cause;
using check::Check;
using check::Finding;

// Explains the history as if `finding` were its only violation.
Explanation explained_as(const HistoryBuilder& builder, Check check, Finding finding) {
  check::CheckResult check_result;
  finding.check = check;
  check_result[check].state = check::State::violated;
  check_result[check].findings.push_back(std::move(finding));
  return explain(builder.history, check_result);
}

TEST(Explain, TheSentenceNamesBothHoldersTheOverlapAndTheLateWrite) {
  const Explanation why = explained(gc_pause());
  EXPECT_EQ(why.sentence,
            "At 10.900 s two clients held jobs/42: A (since 0.200 s) and B (since 10.900 s); "
            "overlap 6.304 s; at 17.202 s A wrote value 3 after B's write had been accepted");
  EXPECT_EQ(why.finding.check, Check::mutual_exclusion);
  EXPECT_FALSE(why.finding.leases_overlap);
  EXPECT_EQ(why.summary.details.size(), 2U);
}

TEST(Explain, SummaryIncludesFencingTokensAndRefusedWrite) {
  const Explanation why = explained(gc_pause(true));
  EXPECT_NE(why.sentence.find("A (token 7, since 0.200 s) and B (token 8, since 10.900 s)"),
            std::string::npos)
      << why.sentence;
  EXPECT_NE(why.sentence.find(
                "at 17.202 s A's late write was refused: its fencing token 7 is older than 8"),
            std::string::npos)
      << why.sentence;
}

TEST(Explain, SummaryMentionsDuplicateFencingToken) {
  HistoryBuilder h = gc_pause(true);
  for (history::Event& e : h.history.events) {
    if (!e.is(Kind::acquire_returned, Kind::write_sent, Kind::access_executed)) continue;
    if (e.fencing_token() == 8) e.set_fencing_token(7);  // Simulate a lost counter.
    if (e.kind == Kind::access_executed && e.is_write()) e.set_access(true, true);
  }
  const std::string sentence = explained(std::move(h)).sentence;
  EXPECT_NE(sentence.find("A wrote value 3 after B's write with the same token 7"),
            std::string::npos)
      << sentence;
}

TEST(Explain, WithoutALateWriteTheSentenceEndsWithTheOverlap) {
  HistoryBuilder h = gc_pause();
  std::erase_if(h.history.events,
                [](const history::Event& e) { return e.kind == Kind::access_executed; });
  const Explanation why = explained(std::move(h));
  EXPECT_EQ(why.summary.details, std::vector<std::string>{"overlap 6.304 s"});
}

TEST(Explain, TheChainLeadsFromTheInjectedPauseToTheLateWrite) {
  const Explanation why = explained(gc_pause());
  ASSERT_EQ(why.causes.size(), 7u) << text_of(why.causes);
  EXPECT_EQ(why.causes[1].text,
            "A was paused until 17.202 s (F1: pause A for 15 s before its 2nd write)");
  EXPECT_EQ(why.causes[1].fault, 1u);
  EXPECT_EQ(why.causes[3].text,
            "A's key expired on n1 at the end of its TTL of 10 s; no watchdog renewed it, and A "
            "had been paused");
  EXPECT_EQ(why.causes[4].text, "B acquired jobs/42 while A was still in its critical section");
  EXPECT_EQ(why.causes[6].text, "stock accepted A's write of value 3, after B's");
  for (std::size_t i = 1; i < why.causes.size(); ++i) {
    EXPECT_LE(why.causes[i - 1].at, why.causes[i].at);
  }
}

TEST(Explain, CauseTimesMatchTheirEvents) {
  for (const HistoryBuilder& builder : {gc_pause(), clock_step(), bare_del(), failover()}) {
    HistoryBuilder copy = builder;
    const Explanation why = explained(copy);
    ASSERT_GE(why.causes.size(), 3u);
    ASSERT_LE(why.causes.size(), 7u);
    for (const CausalStep& cause : why.causes) {
      ASSERT_LT(cause.event, builder.history.events.size());
      EXPECT_EQ(builder.history.events[cause.event].at, cause.at);
    }
  }
}

TEST(Explain, AClockStepIsTheCauseOfAnEarlyExpiry) {
  const std::string chain = text_of(explained(clock_step()).causes);
  EXPECT_NE(chain.find("A acquired jobs/42 on n1, n2 and n3"), std::string::npos) << chain;
  EXPECT_NE(chain.find("the links A-n4 and A-n5 started refusing connections (F1 and F2)"),
            std::string::npos)
      << chain;
  EXPECT_NE(chain.find("n3's clock jumped by +10.1 s (F3: step the clock of n3 by 10.1 s)"),
            std::string::npos)
      << chain;
  EXPECT_NE(chain.find("A's key expired on n3 by the server's own clock, 9.1 s before the end of "
                       "its TTL of 10 s"),
            std::string::npos)
      << chain;
}

TEST(Explain, TracesNonOwnerDeleteToPause) {
  const HistoryBuilder h = bare_del();
  const Explanation why = explained(h);
  EXPECT_EQ(why.finding.cause, Cause::deleted_by_non_owner);
  EXPECT_EQ(fault_at(h, why, Kind::process_paused, "A"), 1);
  EXPECT_EQ(fault_at(h, why, Kind::acquire_returned, "C"), 0);
  EXPECT_NE(text_of(why.causes).find("A deleted B's key on n1"), std::string::npos);
}

TEST(Explain, TracesFailoverToStalledReplicationAndCrash) {
  const HistoryBuilder h = failover();
  const Explanation why = explained(h);
  EXPECT_EQ(why.finding.excuse, check::Excuse::failover);
  EXPECT_EQ(fault_at(h, why, Kind::replication_held, "n1r"), 1);
  EXPECT_EQ(fault_at(h, why, Kind::node_crashed, "n1"), 2);
  const std::string chain = text_of(why.causes);
  EXPECT_NE(chain.find("n1r became master without A's key, which had never reached it (F3: "),
            std::string::npos)
      << chain;
}

TEST(Explain, TracesKeyOnFormerMasterToFailover) {
  HistoryBuilder h = sample_history({"n1"}, "zombie");
  h.setup().nodes.push_back({h.node("n1r"), h.node("n1"), false});
  fault(h, "pause n1 for 1 s at 100 ms");
  fault(h, "hold back traffic between B and s1");
  fault(h, "hold back traffic between B and s2");
  inject_fault(h, 2, 50);
  h.link(Kind::link_down, "B", "s1", 1);
  inject_fault(h, 3, 50);
  h.link(Kind::link_down, "B", "s2", 1);
  inject_fault(h, 1, 100);
  h.at_node(Kind::node_paused, "n1");
  h.at(200).at_node(Kind::node_promoted, "n1r");
  h.at_node(Kind::master_changed, "n1r", h.node("n1"));
  h.at(300).calls("A", 1'000);
  acquires(h, "A", "A1:1", 300, {"n1r"});
  h.at(1'100).at_node(Kind::node_resumed, "n1");
  h.at(1'200).calls("B", 1'000);
  acquires(h, "B", "B1:1", 1'200, {"n1"});
  access(h, "B", 1, 0, kAcceptedWrite, 1'202);
  access(h, "A", 2, 0, kAcceptedWrite, 2'000);
  h.at(3'000).releases("A").at(3'001).released("A");
  h.at(3'500).releases("B").at(3'501).released("B");
  h.ends(3'501);
  const Explanation why = explained(h);
  EXPECT_EQ(why.finding.excuse, check::Excuse::failover);
  EXPECT_EQ(fault_at(h, why, Kind::node_paused, "n1"), 1);
  EXPECT_EQ(fault_at(h, why, Kind::node_promoted, "n1r"), 0);
  const std::string chain = text_of(why.causes);
  EXPECT_NE(chain.find("n1 stored B's key, though n1r was the master by then"), std::string::npos)
      << chain;
  EXPECT_EQ(
      chain.find("B could not reach Sentinels s1 and s2 to discover the new master (F2 and F3)\n"),
      0U)
      << chain;
  // A run without a failover must not mention one.
  EXPECT_EQ(explained(gc_pause()).finding.excuse, check::Excuse::pause);
}

// A live run observes a replica's keys only after its promotion.
TEST(Explain, KeyFirstObservedAfterPromotionExpiresOnTime) {
  HistoryBuilder h = sample_history({"n1"}, "copied");
  h.setup().nodes.push_back({h.node("n1r"), h.node("n1"), false});
  h.at(200).calls("A", 1'000);
  acquires(h, "A", "A1:1", 200);
  h.at(5'000).at_node(Kind::node_crashed, "n1").at_node(Kind::node_promoted, "n1r");
  h.at_node(Kind::master_changed, "n1r", h.node("n1"));
  h.at(5'010).key(Kind::key_set, "n1r", "", "A1:1", 10'200 * kMs);
  h.at(9'000).calls("B", 61'000);
  h.at(10'098).does(Kind::valid_until_reached, "A", 10'098 * kMs);
  h.at(10'200).key(Kind::key_expired, "n1r", "", "A1:1");
  acquires(h, "B", "B1:1", 10'900, {"n1r"});
  access(h, "B", 2, 0, kAcceptedWrite, 10'902);
  access(h, "A", 3, 0, kAcceptedWrite, 17'202);
  h.ends(18'901);
  const Explanation why = explained(h);
  EXPECT_EQ(why.finding.excuse, check::Excuse::long_work);
  EXPECT_EQ(fault_at(h, why, Kind::key_expired, "n1r"), 0);
}

TEST(Explain, DoesNotBlameUnrelatedFault) {
  HistoryBuilder h = gc_pause();
  h.history.fault_text.push_back("step the clock of B by 1 s");
  history::Event idle;
  idle.kind = Kind::fault_fired;
  idle.at = h.history.events[8].at;
  idle.set_fault_number(2);
  h.history.events.insert(h.history.events.begin() + 9, idle);
  const Explanation why = explained(h);
  EXPECT_EQ(fault_at(h, why, Kind::process_paused, "A"), 1);
  for (const CausalStep& cause : why.causes) EXPECT_NE(cause.fault, 2U) << cause.text;
}

TEST(Explain, ARunThatViolatesNothingShowsWhatHappened) {
  HistoryBuilder h = sample_history({"n1"}, "quiet");
  h.at(0).acquires("A", "a1", 10'000).ends(1'000);
  const Explanation why = explained(std::move(h));
  EXPECT_EQ(why.sentence, "Nothing was violated.");
  ASSERT_EQ(why.transcript.rows.size(), 1U);
  EXPECT_EQ(why.transcript.rows[0].text, "A: acquire jobs/42 -> ok");
}

TEST(Explain, ExplainsFocusInvariantAndListsOthers) {
  HistoryBuilder h = gc_pause();
  const check::CheckResult check_result = h.check();
  const Explanation why = explain(h.history, check_result, Check::stale_write);
  EXPECT_EQ(why.finding.check, Check::stale_write);
  EXPECT_NE(why.sentence, explain(h.history, check_result).sentence);
  ASSERT_FALSE(why.also.empty());
  EXPECT_EQ(why.also[0].check, Check::mutual_exclusion);
  EXPECT_EQ(why.also[0].sentence, explain(h.history, check_result).sentence);
  EXPECT_EQ(explain(h.history, check_result, Check::non_owner_write).finding.check,
            Check::mutual_exclusion);
}

// C outlives its lease first. The later overlap of A's and B's leases is more severe.
TEST(Explain, ExplainsMostSevereOverlap) {
  HistoryBuilder h = sample_history({"n1"}, "two-pairs");
  h.actor("C");
  h.at(0).calls("C");
  acquires(h, "C", "C1:1", 0);
  h.at(5'000).does(Kind::loss_notified, "C", 0).key(Kind::key_dropped, "n1", "", "C1:1", 1);
  h.at(6'000).calls("A");
  acquires(h, "A", "A1:1", 6'000);
  h.at(7'000).does(Kind::section_left, "C");
  h.at(8'000).key(Kind::key_dropped, "n1", "", "A1:1", 1).calls("B");
  acquires(h, "B", "B1:1", 8'000);
  h.ends(9'000);
  const Explanation why = explained(h);
  EXPECT_TRUE(why.finding.leases_overlap);
  EXPECT_EQ(fault_at(h, why, Kind::acquire_returned, "B"), 0);
  EXPECT_EQ(fault_at(h, why, Kind::acquire_returned, "C"), kNoStep);
}

// A is paused, is notified of the loss when it resumes, and then writes.
HistoryBuilder writes_after_loss(bool access_started) {
  HistoryBuilder h = sample_history({"n1"}, "notified");
  h.at(0).calls("A");
  acquires(h, "A", "A1:1", 0);
  if (access_started) h.at(1'999).does(Kind::failpoint_hit, "A", 3, 1);
  h.at(2'000).does(Kind::process_paused, "A");
  h.at(9'898).does(Kind::valid_until_reached, "A");
  h.at(10'001).key(Kind::key_expired, "n1", "", "A1:1");
  h.at(12'000).calls("B");
  acquires(h, "B", "B1:1", 12'000);
  access(h, "B", 2, 0, kAcceptedWrite, 12'002);
  h.at(22'000).does(Kind::process_resumed, "A").does(Kind::loss_notified, "A", 0);
  access(h, "A", 3, 0, kAcceptedWrite, 22'001);
  return h.ends(23'000);
}

TEST(Explain, ReportsIgnoredLossNotification) {
  const Explanation why = explained(writes_after_loss(false));
  EXPECT_NE(
      text_of(why.causes)
          .find("A learned that it had lost jobs/42 (expired) but sent a write anyway at 22.001 s"),
      std::string::npos)
      << text_of(why.causes);
}

TEST(Explain, WriteStartedBeforePauseDoesNotIgnoreLoss) {
  const Explanation why = explained(writes_after_loss(true));
  EXPECT_EQ(text_of(why.causes).find("anyway"), std::string::npos);
}

TEST(Explain, DiagnosisMentionsEarlierKeyLoss) {
  HistoryBuilder h = sample_history({"n1"}, "both");
  h.at(0).calls("A");
  acquires(h, "A", "A1:1", 0);
  h.at(2'000).key(Kind::key_dropped, "n1", "", "A1:1", 3);
  h.at(3'000).does(Kind::loss_notified, "A", 1);
  h.at(4'000).calls("B");
  acquires(h, "B", "B1:1", 4'000);
  h.ends(6'000);
  EXPECT_TRUE(
      explained(h).also.back().sentence.starts_with("From 2.000 s until 3.000 s A believed"));
}

TEST(MostSevere, MutualExclusionComesBeforeAllAndCausesLast) {
  check::CheckResult check_result;
  EXPECT_EQ(most_severe(check_result), check::kChecks);
  check_result[Check::non_owner_write].state = check::State::violated;
  EXPECT_EQ(most_severe(check_result), static_cast<std::size_t>(Check::non_owner_write));
  check_result[Check::bounded_calls].state = check::State::violated;
  EXPECT_EQ(most_severe(check_result), static_cast<std::size_t>(Check::bounded_calls));
  check_result[Check::stale_write].state = check::State::violated;
  EXPECT_EQ(most_severe(check_result), static_cast<std::size_t>(Check::stale_write));
  check_result[Check::mutual_exclusion].state = check::State::violated;
  EXPECT_EQ(most_severe(check_result), static_cast<std::size_t>(Check::mutual_exclusion));
}

// The following tests use hand-made findings to cover the summary of each check.

Finding of(const HistoryBuilder& h, const std::string& first, const std::string& second,
           std::int64_t from_ms, std::int64_t to_ms) {
  HistoryBuilder copy = h;
  Finding finding;
  finding.resource = copy.resource("jobs/42");
  finding.first_actor = copy.actor(first);
  finding.first_grant = copy.grant(first);
  if (!second.empty()) {
    finding.second_actor = copy.actor(second);
    finding.second_grant = copy.grant(second);
  }
  finding.overlap = {from_ms * kMs, to_ms * kMs};
  return finding;
}

std::uint32_t first_event(const HistoryBuilder& h, Kind kind) {
  for (std::uint32_t i = 0; i < h.history.events.size(); ++i) {
    if (h.history.events[i].kind == kind) return i;
  }
  return 0;
}

TEST(ExplainSentence, LeaseExclusionNamesBothHolders) {
  const HistoryBuilder h = clock_step();
  Finding finding = of(h, "A", "B", 1'100, 3'104);
  finding.first = {100 * kMs, 3'104 * kMs};
  finding.second = {1'100 * kMs, 4'100 * kMs};
  const Summary summary = explained_as(h, Check::lease_exclusion, finding).summary;
  EXPECT_EQ(summary.headline,
            "At 1.100 s two clients had a valid lease on jobs/42: A (since 0.100 s) and B "
            "(since 1.100 s)");
  EXPECT_EQ(summary.details.size(), 2U);  // The overlap and the late write.
}

TEST(ExplainSentence, StaleWriteNamesBothWritesInTheOrderOfTheResource) {
  const HistoryBuilder h = gc_pause();
  Finding finding = of(h, "A", "B", 17'202, 17'202);
  HistoryBuilder copy = h;
  finding.resource = copy.resource("stock");
  EXPECT_EQ(explained_as(h, Check::stale_write, finding).sentence,
            "At 17.202 s stock accepted A's write of value 3, although it had accepted B's write "
            "of value 2 at 10.902 s; A had acquired at 0.200 s, B at 10.900 s");
}

TEST(ExplainSentence, QuorumBackedCountsServersWithKey) {
  const HistoryBuilder h = clock_step();
  EXPECT_EQ(explained_as(h, Check::key_lost, of(h, "A", "", 1'000, 3'104)).sentence,
            "From 1.000 s until 3.104 s A believed that it held jobs/42, but 2 of 5 servers held "
            "its key (3 needed); missing on n3, n4 and n5");
  const HistoryBuilder one = failover();
  EXPECT_EQ(explained_as(one, Check::key_lost, of(one, "A", "", 300, 3'000)).sentence,
            "From 0.300 s until 3.000 s A believed that it held jobs/42, but n1r, the current "
            "master, did not hold its key");
}

TEST(ExplainSentence, NonOwnerWriteNamesWriterAndOwner) {
  const HistoryBuilder h = bare_del();
  Finding finding = of(h, "A", "B", 15'000, 15'000);
  finding.events = {first_event(h, Kind::key_deleted)};
  const Explanation why = explained_as(h, Check::non_owner_write, finding);
  EXPECT_EQ(why.sentence, "At 15.000 s A deleted the key jobs/42 on n1, owned by B since 10.150 s");
  EXPECT_EQ(fault_at(h, why, Kind::process_paused, "A"), 1);
}

TEST(ExplainSentence, LeakDistinguishesMissingTtlFromLeftoverKey) {
  HistoryBuilder h = sample_history({"n1"}, "key-left-behind");
  fault(h, "crash A after its acquire sends SETNX jobs/42");
  h.at(100).calls("A").sends("A", "a1").sets("A", "a1", -1);
  inject_fault(h, 1, 101);
  h.does(Kind::process_crashed, "A").ends(30'000);
  Finding finding = of(h, "A", "", 351, 30'000);
  finding.node = h.node("n1");
  finding.first = {100 * kMs, 30'000 * kMs};
  finding.events = {first_event(h, Kind::key_set)};
  const Explanation why = explained_as(h, Check::key_left_behind, finding);
  EXPECT_EQ(why.sentence,
            "At 0.351 s n1 held jobs/42 with A's token and no TTL, so Redis itself would not free "
            "the lock; "
            "still present at the end of the run, 30.000 s");
  EXPECT_EQ(why.finding.cause, Cause::key_without_ttl);
  EXPECT_EQ(fault_at(h, why, Kind::process_crashed, "A"), 1);
  EXPECT_NE(text_of(why.causes).find("n1 stored A's key, without TTL"), std::string::npos)
      << text_of(why.causes);
  h.history.events[finding.events[0]].set_deadline(10'100 * kMs);
  EXPECT_EQ(explained_as(h, Check::key_left_behind, finding).sentence,
            "At 0.351 s n1 still held jobs/42 with A's token");
}

TEST(ExplainSentence, ProgressNamesTheWaiter) {
  HistoryBuilder h = sample_history({"n1"}, "stuck");
  h.at(100).calls("A").sends("A", "a1").sets("A", "a1", -1).does(Kind::process_crashed, "A");
  h.at(1'000).calls("B", 60'000).ends(61'000);
  Finding finding = of(h, "B", "", 1'000, 31'000);
  EXPECT_EQ(
      explained_as(h, Check::progress, finding).sentence,
      "From 1.000 s to 31.000 s B waited 30 s for jobs/42 and no client acquired it, "
      "although no lease was valid; it was still waiting when the run ended, 60 s after its call");
}

// n2 and n3 lose A's key in a restart and are then excluded from the quorum for `delay`.
TEST(ExplainSentence, ProgressNamesServersThatHaveNoVoteYet) {
  for (const std::int64_t delay : {0, 8'000, 30'000}) {
    HistoryBuilder h = sample_history({"n1", "n2", "n3"}, "progress");
    h.lock().restart_delay = delay * kMs;
    h.at(100).calls("A").sends("A", "a1").sets("A", "a1", 60'000).does(Kind::process_crashed, "A");
    for (const char* node : {"n2", "n3"}) {
      h.at(1'000).at_node(Kind::node_crashed, node).key(Kind::key_dropped, node, "", "a1", 3);
      h.at(2'000).at_node(Kind::node_started, node);
      h.history.events.back().set_incarnation(2);
    }
    h.at(3'000).calls("B", 60'000).ends(61'000).sorted();
    const Summary summary = explained_as(h, Check::progress, of(h, "B", "", 3'000, 10'500)).summary;
    std::vector<std::string> details;
    if (delay == 30'000)
      details.emplace_back("excluded from the quorum for 30 s after a restart: n2 and n3");
    EXPECT_EQ(summary.details, details);
  }
}

TEST(ExplainSentence, LossNotificationDistinguishesWrongHeldFromNoNotification) {
  HistoryBuilder h = sample_history({"n1"}, "loss-notification");
  h.at(0).acquires("A", "a1", 10'000);
  h.at(9'900).does(Kind::valid_until_reached, "A");
  h.at(12'000).does(Kind::held_called, "A").does(Kind::held_returned, "A", 1, 12'000 * kMs);
  h.ends(13'000);
  Finding finding = of(h, "A", "", 12'000, 12'000);
  finding.events = {first_event(h, Kind::held_returned)};
  EXPECT_EQ(
      explained_as(h, Check::loss_notification, finding).sentence,
      "At 12.000 s A's held() returned true for jobs/42, although its lease had ended at 9.900 s");
  finding.events.clear();
  EXPECT_EQ(explained_as(h, Check::loss_notification, finding).sentence,
            "At 12.000 s A kept running without being notified that jobs/42 was lost: its lease "
            "had ended at 9.900 s");
}

TEST(ExplainSentence, ValidityNamesWhatWasClaimed) {
  HistoryBuilder h = sample_history({"n1"}, "validity");
  acquires(h.calls("A"), "A", "a1", 200);
  h.history.events[first_event(h, Kind::key_set)].set_deadline(8'000 * kMs);
  Finding finding = of(h, "A", "", 200, 200);
  finding.events = {first_event(h, Kind::validity_checked)};
  EXPECT_EQ(explained_as(h, Check::validity, finding).sentence,
            "At 0.200 s A's lease on jobs/42 was considered valid until 10.098 s, longer than a "
            "quorum of servers would keep its key: n1 until 8.000 s");
}

TEST(ExplainSentence, ValidityReportsLeaseExpiredAtAcquire) {
  HistoryBuilder h = sample_history({"n1"}, "validity");
  h.calls("A").sends("A", "a1").at(12'000);
  h.does(Kind::validity_checked, "A", 9'900 * kMs, 0, "a1");
  Finding finding = of(h, "A", "", 12'000, 12'000);
  finding.events = {first_event(h, Kind::validity_checked)};
  EXPECT_EQ(explained_as(h, Check::validity, finding).sentence,
            "At 12.000 s A was granted jobs/42, although its lease had already ended at 9.900 s");
}

TEST(ExplainSentence, ValidityMarksFormerMaster) {
  HistoryBuilder h = sample_history({"n1"}, "zombie-master");
  h.at(100).at_node(Kind::master_changed, "n1r", h.node("n1"));
  // The key on the replica n1s must not be listed.
  acquires(h.calls("A"), "A", "a1", 200, {"n1", "n1s"});
  Finding finding = of(h, "A", "", 200, 200);
  finding.events = {first_event(h, Kind::validity_checked)};
  const std::string sentence = explained_as(h, Check::validity, finding).sentence;
  EXPECT_TRUE(sentence.ends_with(": n1 until 10.200 s (no longer the master)")) << sentence;
}

TEST(Explain, DistinguishesPausedWatchdogFromPausedClient) {
  HistoryBuilder h = sample_history({"n1"}, "starved");
  h.lock().watchdog = true;
  acquires(h.calls("A"), "A", "a1", 200);
  h.at(3'500).key(Kind::key_ttl_changed, "n1", "A", "a1", 13'500 * kMs);
  h.does(Kind::validity_checked, "A", 13'398 * kMs, 1, "a1");
  h.at(5'000).does(Kind::process_paused, "A", 2);
  h.at(13'398).does(Kind::valid_until_reached, "A", 13'398 * kMs);
  h.at(13'500).key(Kind::key_expired, "n1", "", "a1");
  acquires(h.calls("B"), "B", "b1", 14'000);
  const Explanation why = explained(std::move(h.ends(20'000)));
  EXPECT_NE(text_of(why.causes)
                .find("A acquired jobs/42; after renewal, its lease was valid until 13.398 s"),
            std::string::npos)
      << text_of(why.causes);
  EXPECT_NE(text_of(why.causes).find("; A's watchdog was paused and could not renew it"),
            std::string::npos)
      << text_of(why.causes);
}

TEST(Explain, LeaseEndIsOnlyNominalAfterClientClockDrift) {
  HistoryBuilder h = sample_history({"n1"}, "slow-client");
  acquires(h.calls("A"), "A", "a1", 200);
  h.at(300).does(Kind::clock_rate, "A", -300'000);
  h.at(10'200).key(Kind::key_expired, "n1", "", "a1");
  acquires(h.calls("B"), "B", "b1", 11'000);
  const Explanation why = explained(std::move(h.ends(20'000)));
  EXPECT_NE(
      text_of(why.causes).find("A acquired jobs/42; its lease was due to last until 10.098 s"),
      std::string::npos)
      << text_of(why.causes);
}

// Without its last write, A leaves the critical section as soon as it resumes.
TEST(Explain, ReportsHolderThatLeavesRightAfterPause) {
  HistoryBuilder h = gc_pause();
  std::erase_if(h.history.events, [&](const history::Event& e) {
    return (e.kind == Kind::write_sent || e.kind == Kind::access_executed) && e.at > 17'000 * kMs &&
           e.actor == h.actor("A");
  });
  const Explanation why = explained(std::move(h));
  EXPECT_NE(text_of(why.causes).find("A resumed and left its critical section at once"),
            std::string::npos)
      << text_of(why.causes);
}

// A loses its key while working and releases much later.
TEST(Explain, ALostKeyNamesItsFaultAndNoLaterRelease) {
  for (const bool flushed : {true, false}) {  // Otherwise A's delayed cleanup deletes the key.
    HistoryBuilder h = sample_history({"n1"}, "flushed");
    fault(h, "flush n1 at 500 ms");
    acquires(h.calls("A"), "A", "a1", 200);
    if (flushed) {
      inject_fault(h, 1, 500);
      h.key(Kind::key_dropped, "n1", "", "a1", static_cast<int>(history::DropCause::flush));
    } else {
      h.at(500).key(Kind::key_deleted, "n1", "A", "a1");
    }
    acquires(h.at(1'000).calls("B"), "B", "b1", 1'000);
    h.at(5'000).releases("A").released("A").ends(8'000);
    const Explanation why = explained(h);
    EXPECT_EQ(why.finding.cause, flushed ? Cause::none : Cause::deleted_by_owner);
    EXPECT_EQ(fault_at(h, why, Kind::key_dropped, "n1"), flushed ? 1 : kNoStep);
    EXPECT_EQ(fault_at(h, why, Kind::fault_fired, "n1"), kNoStep);
    EXPECT_EQ(fault_at(h, why, Kind::release_called, "A"), kNoStep);
    const char* loss = flushed ? "due to a flush" : "A deleted its own key on n1\n";
    EXPECT_NE(text_of(why.causes).find(loss), std::string::npos) << text_of(why.causes);
  }
}

TEST(Explain, ReportsReadOutsideLock) {
  for (const bool before : {true, false}) {
    HistoryBuilder h = sample_history({"n1"}, "read-before-lock");
    if (before) access(h, "A", 0, 0, 2, 100);
    acquires(h.calls("A"), "A", "a1", 200);
    if (!before) access(h, "A", 0, 0, 2, 300);
    access(h, "A", 1, 0, kAcceptedWrite, 400);
    Finding finding = of(h, "A", "", 401, 401);
    finding.resource = h.resource("stock");
    const Explanation why = explained_as(h, Check::oversold, finding);
    const std::string result = "stock served A's read, made without the lock";
    EXPECT_EQ(text_of(why.causes).find(result) != std::string::npos, before) << text_of(why.causes);
  }
}

TEST(ExplainSentence, SumNamesTotalAndCrashedClient) {
  HistoryBuilder h = sample_history({"n1"}, "transfer");
  history::DataChecks account;
  account.resource = h.resource("stock");
  account.checks = {"sum"};
  account.start = 100;
  h.setup().workloads.push_back(account);
  fault(h, "crash A before its 2nd write");
  acquires(h.at(100).calls("A"), "A", "a1", 100);
  access(h, "A", 70, 0, kAcceptedWrite, 200);
  inject_fault(h, 1, 300);
  h.does(Kind::process_crashed, "A").ends(30'000);
  Finding finding = of(h, "A", "", 200, 200);
  finding.resource = h.resource("stock");
  finding.events = {first_event(h, Kind::run_ended)};
  const Explanation why = explained_as(h, Check::sum, finding);
  EXPECT_EQ(why.sentence,
            "After all clients finished, stock held 70 in total, not 100 as at the start; the last "
            "write was A's to stock at 0.200 s");
  EXPECT_EQ(fault_at(h, why, Kind::access_executed, "guarded"), 0);
  EXPECT_EQ(fault_at(h, why, Kind::process_crashed, "A"), 1);
}

TEST(ExplainSentence, ZombieRenewalNamesTheReleaseBeforeIt) {
  HistoryBuilder h = sample_history({"n1"}, "zombie");
  h.at(0).acquires("A", "a1", 10'000).at(4'000).releases("A").released("A");
  h.at(5'000).does(Kind::renewal_sent, "A", 0, 0, "a1").ends(6'000);
  Finding finding = of(h, "A", "", 5'000, 5'000);
  finding.events = {first_event(h, Kind::renewal_sent)};
  EXPECT_EQ(
      explained_as(h, Check::zombie_renewal, finding).sentence,
      "At 5.000 s A sent a renewal of jobs/42, although it had begun to release it at 4.000 s");
}

TEST(ExplainSentence, BoundedCallsNamesTheBound) {
  HistoryBuilder h = sample_history({"n1"}, "hang");
  h.at(1'000).calls("A", 750).at(9'000).returns("A", 4).ends(9'000);
  Finding finding = of(h, "A", "", 1'750, 9'000);
  finding.events = {first_event(h, Kind::acquire_called)};
  EXPECT_EQ(explained_as(h, Check::bounded_calls, finding).sentence,
            "A's acquire of jobs/42, called at 1.000 s, had not returned within its bound of 750 "
            "ms at 1.750 s");
}

// The HTML page shows the headline and the details separately.
TEST(ExplainSentence, SemicolonInLibraryErrorStaysInHeadline) {
  HistoryBuilder h = sample_history({"n1"}, "crash");
  h.setup().drivers.push_back({h.actor("A")});
  h.history.notes.emplace_back("lock lost; giving up");
  h.at(100).calls("A").does(Kind::process_crashed, "A", 1);
  h.history.events.back().note = 1;
  const Summary summary = explained(h.ends(200)).summary;
  EXPECT_TRUE(summary.headline.ends_with(h.history.notes[1])) << summary.headline;
  EXPECT_TRUE(summary.details.empty());
}

TEST(ExplainSentence, ToleratesWitnessWithUnknownIds) {
  const HistoryBuilder h = gc_pause();
  for (std::size_t i = 0; i < check::kChecks; ++i) {
    Finding finding;
    finding.resource = 999;
    finding.node = 999;
    finding.first_actor = 999;
    finding.first_grant = 4'000'000'000;
    finding.second_actor = 998;
    finding.second_grant = 12;
    finding.events = {0, 4'000'000'000};
    const Explanation why = explained_as(h, static_cast<Check>(i), finding);
    EXPECT_FALSE(why.sentence.empty());
  }
}

}  // namespace
}  // namespace holdfast::report
