// How splits and delays between servers appear to the contract, in explanations and in pictures.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "reports/render/picture.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/replay/recorded_runs.h"

namespace holdfast::simulated {
namespace {

// A holds the lock from 1 s to 6 s, and B tries once at 4 s.
report::ViolationRun run_with_two_replicas(const std::string& faults) {
  const std::string text = R"({ "lock": { "ttl": "10s", "watchdog": false },
    "servers": { "n1": {}, "r1": { "replica_of": "n1" }, "r2": { "replica_of": "n1" } },
    "clients": {"A": [ {"sleep": "1s"}, {"acquire": "k"}, {"work": "5s"}, {"release": "k"} ],
                 "B": [ {"sleep": "4s"}, {"acquire": "k"}, {"work": "1s"}, {"release": "k"} ] },
    "faults": [)" + faults +
                           "] }";
  return replay::record_violation(std::get<model::Scenario>(model::parse_text(text, "split.json")),
                                  1, "");
}

std::vector<std::string> causes_from_first_fault(const report::ViolationRun& run) {
  const auto explanation =
      report::explain(run.history, run.check_result, check::Check::mutual_exclusion);
  std::vector<std::string> texts;
  for (const report::CausalStep& cause : explanation.causes) {
    if (cause.fault == 1) texts.push_back(cause.text);
  }
  return texts;
}

// Returns the second at which each fault of this type ends, according to the contract.
std::vector<history::Nanos> ends_of(const report::ViolationRun& run, contract::Fault::Type type) {
  const report::Record record(run.history);
  std::vector<history::Nanos> ends;
  for (const contract::Fault& fault : record.contract_input.faults) {
    if (fault.is(type)) ends.push_back(fault.end / check::kSecond);
  }
  return ends;
}

TEST(Splits, AreOneCauseAndOneBand) {
  const auto run =
      run_with_two_replicas(R"({ "partition": [["A", "n1"], ["B", "r1", "r2"]], "at": "500ms" },
    { "promote": "r1", "at": "3s" })");
  EXPECT_THAT(causes_from_first_fault(run),
              testing::ElementsAre(testing::HasSubstr("into [A, n1] [B, r1, r2]")));

  const report::Record record(run.history);
  const std::vector<report::Lane> faults = report::fault_lanes(record);
  ASSERT_EQ(faults.size(), 2U);
  EXPECT_EQ(faults[0].shapes.at(0).time.end, record.end);
  for (const report::Lane& lane : report::server_lanes(record, {0, record.end})) {
    for (const report::Shape& shape : lane.shapes) EXPECT_NE(shape.kind, "partition");
  }
}

TEST(Splits, PictureShowsWhoIsOnWhichSideAndWhoIsMaster) {
  report::ViolationRun run =
      run_with_two_replicas(R"({ "partition": [["A", "n1"], ["B", "r1", "r2"]], "at": "500ms" },
    { "promote": "r1", "at": "3s" })");
  run.explanation = report::explain(run.history, run.check_result);

  std::vector<std::string> lanes;
  for (const report::Lane& lane : report::make_picture(report::Record(run.history), run).lanes) {
    std::string& text = lanes.emplace_back(lane.title);
    for (const report::Shape& shape : lane.shapes) {
      if (shape.kind == "role-bar") text += ", " + shape.label;
    }
  }
  EXPECT_THAT(lanes, testing::ElementsAre("steps", "fault", "fault", "violation", "side 1", "A",
                                          "n1, master", "side 2", "B", "r1, replica of n1, master",
                                          testing::StartsWith("r2, replica of n1")));
}

TEST(Splits, ExcuseEachLinkUntilTheyEnd) {
  auto run = run_with_two_replicas(
      R"({ "partition": [["n1", "r1"], ["A", "r2"]], "mode": "buffer", "at": "1s", "for": "2s" })");
  EXPECT_THAT(ends_of(run, contract::Fault::Type::replication), testing::IsEmpty());
  run.history.setup.needs_all_servers = true;
  EXPECT_THAT(ends_of(run, contract::Fault::Type::replication), testing::ElementsAre(3, 3));
  // A sends nothing to r1, so only its link to n1 counts.
  EXPECT_THAT(ends_of(run, contract::Fault::Type::silence), testing::ElementsAre(3));
}

TEST(Splits, OfIdleLinksTestNothing) {
  const auto is_tested = [](const std::string& groups) {
    return run_with_two_replicas(R"({ "at": "500ms", "for": "2s", "partition": )" + groups + "}")
        .check_result.vacuous_reason.empty();
  };
  EXPECT_TRUE(is_tested(R"([["each client"], ["each server"]])"));
  EXPECT_FALSE(is_tested(R"([["B"], ["each server"]])"));
  EXPECT_FALSE(is_tested(R"([["r1"], ["r2"]])"));
}

TEST(DelayBetweenServers, LastsUntilItsMessagesHaveArrived) {
  const auto run = run_with_two_replicas(
      R"({ "delay": ["n1", "r1"], "by": "30s", "direction": "to_server", "at": "0s", "for": "2s" },
         { "promote": "r1", "at": "3s" })");
  EXPECT_THAT(ends_of(run, contract::Fault::Type::replication), testing::ElementsAre(32));
  EXPECT_THAT(ends_of(run, contract::Fault::Type::silence), testing::IsEmpty());
  EXPECT_THAT(causes_from_first_fault(run),
              testing::ElementsAre(testing::StartsWith("fault F1: delay traffic")));
}

}  // namespace
}  // namespace holdfast::simulated
