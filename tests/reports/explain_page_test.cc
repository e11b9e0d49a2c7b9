// The text of a page and its picture say the same: both go by what the judge derived.
#include <gtest/gtest.h>

#include "reports/explain/explain.h"
#include "reports/render/picture.h"
#include "tests/reports/stories.h"

namespace holdfast::report {
namespace {

using check::Invariant;

// Replication is held at 100 ms, the master dies at 1 s with its keys, and clients are told of the
// replica at 6 s: until then nobody could have got the lock from anywhere.
HistoryBuilder late_promotion() {
  HistoryBuilder h = story({"n1"}, "late-promotion");
  h.setup().nodes.push_back({h.node("n1r"), h.node("n1"), false});
  h.at(100).at_node(Kind::replication_held, "n1r");
  acquires(h.at(200).calls("A"), "A", "A1:1", 200);
  h.at(1'000).at_node(Kind::node_crashed, "n1");
  h.key(Kind::key_dropped, "n1", "", "A1:1", static_cast<int>(history::DropCause::restart));
  h.at(5'000).at_node(Kind::node_promoted, "n1r");
  h.at(6'000).at_node(Kind::master_changed, "n1r", h.node("n1"));
  h.at(8'000).releases("A").released("A", 3);
  acquires(h.at(9'000).calls("B"), "B", "B1:1", 9'000, {"n1r"});
  return h.ends(10'000);
}

TEST(Page, TheBackingEndsInThePictureWhenTheTextSaysSo) {
  const ViolationRun run = run_of(late_promotion());
  EXPECT_EQ(run.explanation.invariant, Invariant::quorum_backed);
  EXPECT_EQ(run.explanation.sentence,
            "From 6.000 s until 8.000 s A believed that it held jobs/42, but n1r, the server that "
            "clients were told to ask, did not hold its key");
  // B came when A was gone: no part of the story.
  for (const Cause& cause : run.explanation.causes)
    EXPECT_EQ(cause.text.find("B "), std::string::npos);
  const Record record(run.history);
  std::vector<history::Nanos> ends;
  const std::vector<Lane> lanes = client_lanes(record);
  for (const Bar& bar : lanes.front().bars) {
    if (bar.kind == BarKind::backed) ends.push_back(bar.to);
  }
  EXPECT_EQ(ends, std::vector<history::Nanos>{6'000 * kMs});
}

TEST(Page, AWriteAfterALossSaysThatItsFencingTokenRefusedIt) {
  HistoryBuilder h = story({"n1"}, "told");
  acquires(h.at(0).calls("A"), "A", "A1:1", 0, {}, 1);
  h.at(9'898).does(Kind::valid_until_reached, "A").does(Kind::loss_notified, "A", 0);
  h.at(10'001).key(Kind::key_expired, "n1", "", "A1:1");
  acquires(h.at(12'000).calls("B"), "B", "B1:1", 12'000, {}, 2);
  access(h, "B", 2, 2, kAcceptedWrite, 12'002);
  access(h, "A", 3, 1, kRefusedWrite, 22'001);
  const Explanation why = run_of(h.ends(23'000)).explanation;
  EXPECT_TRUE(why.blame_text.ends_with("; its write was refused by its fencing token"))
      << why.blame_text;
  std::string causes;
  for (const Cause& cause : why.causes) causes += cause.text + "\n";
  EXPECT_NE(causes.find("a write all the same at 22.001 s, refused by its fencing token"),
            std::string::npos)
      << causes;
  EXPECT_NE(causes.find("stock refused A's write of value 3 by its fencing token 1\n"),
            std::string::npos)
      << causes;
}

TEST(Page, TwoLocksOfOneResourceAreTheWholeVerdict) {
  HistoryBuilder h = story({"n1"}, "too-fine");
  h.add_lock("jobs/43", {"n1"});
  h.lock(1).guards.push_back(h.resource("stock"));
  acquires(h.at(0).calls("A"), "A", "a1", 0);
  acquires(h.on("jobs/43").at(1'000).calls("B"), "B", "b1", 1'000);
  EXPECT_EQ(run_of(h.ends(2'000)).explanation.blame_text,
            "each had a lock of its own, and jobs/42 does not exclude who holds jobs/43");
}

}  // namespace
}  // namespace holdfast::report
