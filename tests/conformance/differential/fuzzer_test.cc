// Tests the differential fuzzer by comparing simulated targets, some with a deliberate bug.
#include <gtest/gtest.h>

#include "tests/conformance/differential/compare.h"
#include "tests/conformance/differential/library_generator.h"
#include "tests/support/text_hash.h"

namespace holdfast::conformance {
namespace {

// A simulated target that replies nil instead of one particular value.
class BuggyTarget final : public Target {
 public:
  explicit BuggyTarget(std::string value) : value_(std::move(value)) {}
  void begin() override { correct_->begin(); }
  void send(int connection, std::span<const Command> commands) override {
    correct_->send(connection, commands);
  }
  std::vector<Reply> take(int connection, std::size_t wanted) override {
    std::vector<Reply> replies = correct_->take(connection, wanted);
    for (Reply& reply : replies) {
      if (reply == Reply::bulk(value_)) reply = Reply();
    }
    return replies;
  }
  void settle() override { correct_->settle(); }
  void step_clocks(Duration by) override { correct_->step_clocks(by); }
  void wait_for_replica() override { correct_->wait_for_replica(); }
  void change_roles(Roles roles) override { correct_->change_roles(roles); }
  std::string info() override { return correct_->info(); }

 private:
  std::unique_ptr<Target> correct_ = make_simulated_target();
  std::string value_;
};

TEST(Fuzzer, FindsNoDifferenceBetweenTwoSimulatedServers) {
  const auto first = make_simulated_target();
  const auto second = make_simulated_target();
  for (std::uint64_t number = 0; number < 300; ++number) {
    const Sequence sequence = generate(7, number);
    EXPECT_FALSE(compare(sequence, *first, *second)) << text_of(sequence);
  }
}

TEST(Fuzzer, GeneratesRoleChangesWhenEnabled) {
  const auto first = make_simulated_target();
  const auto second = make_simulated_target();
  std::size_t changes = 0;
  for (std::uint64_t number = 0; number < 100; ++number) {
    const Sequence sequence = generate(7, number, true);
    EXPECT_FALSE(compare(sequence, *first, *second)) << text_of(sequence);
    for (const FuzzStep& step : sequence) changes += step.roles != Roles::unchanged ? 1 : 0;
  }
  EXPECT_GT(changes, 100U);
}

TEST(Fuzzer, FindsAWrongReplyAndShrinksTheSequence) {
  const auto correct = make_simulated_target();
  BuggyTarget buggy("hello");
  Sequence found;
  for (std::uint64_t number = 0; number < 1000 && found.empty(); ++number) {
    Sequence sequence = generate(7, number);
    if (compare(sequence, *correct, buggy)) found = std::move(sequence);
  }
  ASSERT_FALSE(found.empty());
  const Sequence shortest = shrink(found, *correct, buggy);
  ASSERT_TRUE(compare(shortest, *correct, buggy)) << text_of(shortest);
  EXPECT_LE(shortest.size(), 3U) << text_of(shortest);
  for (std::size_t left_out = 0; left_out < shortest.size(); ++left_out) {
    Sequence shorter = shortest;
    shorter.erase(shorter.begin() + static_cast<std::ptrdiff_t>(left_out));
    EXPECT_FALSE(compare(shorter, *correct, buggy)) << text_of(shorter);
  }
}

TEST(Fuzzer, GeneratesTheSameSequenceFromTheSameNumber) {
  EXPECT_EQ(text_of(generate(1, 5)), text_of(generate(1, 5)));
  EXPECT_NE(text_of(generate(1, 5)), text_of(generate(1, 6)));
  EXPECT_NE(text_of(generate(1, 5)), text_of(generate(2, 5)));
}

// The generated scripts must not depend on the compiler's order of evaluation.
TEST(Fuzzer, WritesTheSameScriptsOnEveryCompiler) {
  sim::Random random(1, sim::Purpose::faults);
  std::uint64_t sum = text_hash("");
  for (int i = 0; i < 1'000; ++i) sum = text_hash(library_call(random), sum);
  EXPECT_EQ(sum, 15'012'853'596'393'766'392U);
}

TEST(Fuzzer, DetectsAClockThatIsOneMillisecondBehind) {
  const auto first = make_simulated_target();
  const auto second = make_simulated_target();
  const Sequence sequence{{0, false, Command{"SET", "k", "v", "PX", "100"}, {}},
                          {0, false, {}, std::chrono::milliseconds(101)},
                          {kOnReplica, false, Command{"GET", "k"}, {}}};
  EXPECT_FALSE(compare(sequence, *first, *second));
  class Late final : public Target {
   public:
    void begin() override { on_time_->begin(); }
    void send(int connection, std::span<const Command> commands) override {
      on_time_->send(connection, commands);
    }
    std::vector<Reply> take(int connection, std::size_t wanted) override {
      return on_time_->take(connection, wanted);
    }
    void settle() override {}
    void step_clocks(Duration by) override {
      on_time_->step_clocks(by - std::chrono::milliseconds(1));
    }
    void wait_for_replica() override { on_time_->wait_for_replica(); }
    void change_roles(Roles roles) override { on_time_->change_roles(roles); }
    std::string info() override { return on_time_->info(); }

   private:
    std::unique_ptr<Target> on_time_ = make_simulated_target();
  };
  Late late;
  EXPECT_TRUE(compare(sequence, *first, late));
}

}  // namespace
}  // namespace holdfast::conformance
