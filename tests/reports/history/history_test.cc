#include "reports/history/history.h"

#include <gtest/gtest.h>

#include "reports/history/kind_names.h"

namespace holdfast::history {
namespace {

TEST(Names, AreNumberedFromOneInTheOrderOfFirstUse) {
  Names names;
  EXPECT_EQ(names.intern("a"), 1u);
  EXPECT_EQ(names.intern("b"), 2u);
  EXPECT_EQ(names.intern("a"), 1u);
  EXPECT_EQ(names.find("b"), 2u);
  EXPECT_EQ(names.find("c"), 0u);
  EXPECT_EQ(names[2], "b");
  EXPECT_EQ(names.size(), 3u);
}

TEST(Names, KeepTheirIdsAsTheTableGrowsAndShrinks) {
  Names names;
  for (std::uint32_t id = 1; id <= 1'000; ++id) ASSERT_EQ(names.intern(std::to_string(id)), id);
  names.truncate(500);
  for (std::uint32_t id = 1; id <= 1'000; ++id)
    ASSERT_EQ(names.find(std::to_string(id)), id < 500 ? id : 0);
}

TEST(Names, EmptyNameHasIdZero) {
  Names names;
  EXPECT_EQ(names.intern(""), 0u);
  EXPECT_EQ(names.find(""), 0u);
  EXPECT_EQ(names[0], "");
  EXPECT_EQ(names.size(), 1u);
}

TEST(Names, TruncateRemovesLaterNames) {
  Names names;
  names.intern("a");
  names.intern("b");
  names.truncate(2);
  EXPECT_EQ(names.size(), 2u);
  EXPECT_EQ(names.find("b"), 0u);
  EXPECT_EQ(names.intern("c"), 2u);
  EXPECT_EQ(names[2], "c");
  names.truncate(9);  // Truncating never grows the table.
  EXPECT_EQ(names.size(), 3u);
  names.truncate(0);  // The empty name always remains.
  EXPECT_EQ(names.size(), 1u);
}

TEST(Names, ComparisonIgnoresTruncatedNames) {
  Names used;
  used.intern("a");
  used.intern("b");
  used.truncate(2);
  Names fresh;
  fresh.intern("a");
  EXPECT_EQ(used, fresh);
  fresh.intern("b");
  EXPECT_FALSE(used == fresh);
}

TEST(History, ClearRunKeepsTheSetUpAndTheNames) {
  History history;
  history.actors.intern("A");
  history.setup.scenario = "s";
  history.fault_text.push_back("pause A");
  history.notes.push_back("note");
  history.events.resize(3);
  history.fingerprint = 7;
  history.kernel_events = 8;
  history.clear_run();
  EXPECT_TRUE(history.events.empty());
  EXPECT_EQ(history.notes.size(), 1u);
  EXPECT_EQ(history.fingerprint, 0u);
  EXPECT_EQ(history.kernel_events, 0u);
  EXPECT_EQ(history.actors.find("A"), 1u);
  EXPECT_EQ(history.fault_text.size(), 2u);
  EXPECT_EQ(history.setup.scenario, "s");
}

TEST(EventDeathTest, AccessorsRejectOtherKinds) {
  Event event = Event{.kind = Kind::key_set}.set_deadline(7);
  EXPECT_EQ(event.deadline(), 7);
  EXPECT_DEATH(event.fencing_token(), "internal check failed");
  EXPECT_DEATH(event.set_drift_ppm(1), "internal check failed");
}

TEST(KindNames, RoundTrip) {
  for (int i = 1; i <= static_cast<int>(kLastKind); ++i) {
    const auto kind = static_cast<Kind>(i);
    EXPECT_FALSE(kind_name(kind).empty());
    EXPECT_EQ(std::ranges::count(kKindNames, kind_name(kind)), 1) << kind_name(kind);
  }

  // Spot checks detect a name table that is shifted relative to the enum.
  EXPECT_EQ(kind_name(Kind::acquire_called), "acquire_called");
  EXPECT_EQ(kind_name(Kind::access_executed), "access_executed");
  EXPECT_EQ(kind_name(Kind::key_dropped), "key_dropped");
  EXPECT_EQ(kind_name(Kind::node_impaired), "node_impaired");
  EXPECT_EQ(kind_name(Kind::run_ended), "run_ended");
}

}  // namespace
}  // namespace holdfast::history
