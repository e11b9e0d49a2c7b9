// Compares the command metadata that cluster clients use for routing with that of real Redis.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>

#include "tests/conformance/harness/case_runner.h"
#include "tests/conformance/harness/command_text.h"
#include "tests/conformance/harness/expectation.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

Reply query(Testbed& testbed, const Command& command) {
  testbed.send(A, {&command, 1});
  return testbed.receive(A, 5s).reply;
}

TEST(RealCommands, HaveTheSameArityFlagsAndKeyRangeAsSimulated) {
  const auto simulated = make_testbed(World::simulated, kRunning);
  const auto real = make_testbed(World::real, kRunning);
  const Reply names = query(*simulated, {"COMMAND", "LIST"});
  ASSERT_GT(names.elements.size(), 200U);
  for (const Reply& name : names.elements) {
    const Command request{"COMMAND", "INFO", name.text};
    const Reply own = query(*simulated, request);
    const Reply real_reply = query(*real, request);
    ASSERT_EQ(own.elements.size(), 1U);
    ASSERT_EQ(real_reply.elements.size(), 1U);
    const auto& left = own.elements[0].elements;
    auto right = real_reply.elements[0].elements;
    ASSERT_EQ(left.size(), 6U) << name.text;
    ASSERT_GE(right.size(), 6U) << name.text;
    std::erase(right[2].elements,
               Reply::status("no_async_loading"));  // This flag is not simulated.
    for (std::size_t i = 0; i < left.size(); ++i) {
      EXPECT_EQ(reply_text(left[i]), reply_text(right[i])) << name.text << ", field " << i;
    }
  }
}

// Tries argument lists that put key counts, keys and options at different positions.
TEST(RealCommands, HaveTheSameKeysAsSimulated) {
  const auto simulated = make_testbed(World::simulated, kRunning);
  const auto real = make_testbed(World::real, kRunning);
  const Reply names = query(*simulated, {"COMMAND", "LIST"});
  for (const Reply& name : names.elements) {
    for (const std::string_view arguments :
         {"", "a", "a b", "a b c", "a b c d", "1 a", "2 a b c", "a 2 b c d", "0 2 a b c", "a 9 b",
          "a 0 b", "0 a b", "a b get"}) {
      std::string text = "COMMAND GETKEYS " + name.text;
      std::ranges::replace(text, '|', ' ');
      const Command request = parse_command(text + " " + std::string(arguments));
      EXPECT_EQ(reply_text(query(*simulated, request)), reply_text(query(*real, request)))
          << text << " " << arguments;
    }
  }
}

}  // namespace
}  // namespace holdfast::conformance
