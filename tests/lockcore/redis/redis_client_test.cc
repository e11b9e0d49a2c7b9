#include <gtest/gtest.h>

#include <holdfast/redis_client.h>

namespace holdfast {
namespace {

ExecutionStatus status_of(std::string_view error) { return classify(Reply::error(error)).status; }

TEST(Classify, NonErrorIsAnswered) {
  EXPECT_TRUE(classify(Reply::status("OK")).answered());
  EXPECT_TRUE(classify(Reply()).answered());
  EXPECT_TRUE(classify(Reply::number(0)).answered());
  EXPECT_TRUE(classify(Reply::bulk("ERR is only text here")).answered());
}

TEST(Classify, RefusalsBeforeDispatchWereNotExecuted) {
  for (const char* text : {
           "NOSCRIPT No matching script. Please use EVAL.",
           "LOADING Redis is loading the dataset in memory",
           "READONLY You can't write against a read only replica.",
           "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
           "MOVED 3999 127.0.0.1:6381",
           "ASK 3999 127.0.0.1:6381",
           "NOAUTH Authentication required.",
           "WRONGPASS invalid username-password pair or user is disabled.",
           "NOPERM this user has no permissions to run the 'eval' command",
           "CLUSTERDOWN The cluster is down",
           "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
           "NOREPLICAS Not enough good replicas to write.",
           "OOM command not allowed when used memory > 'maxmemory'.",
           "MISCONF Redis is configured to save RDB snapshots, but ...",
           "ERR unknown command 'NOSUCH', with args beginning with: ",
           "WRONGTYPE Operation against a key holding the wrong kind of value",
       }) {
    EXPECT_EQ(status_of(text), ExecutionStatus::not_executed) << text;
  }
}

constexpr const char* kInScript =
    " script: 362ef267c1435f9f9e03ab1b78d088b2c34ee861, on @user_script:2.";
const std::string kRedis62Prefix =
    "ERR Error running script (call to f_362ef267c1435f9f9e03ab1b78d088b2c34ee861): "
    "@user_script:2: ";

TEST(Classify, ScriptErrorIsMaybeExecuted) {
  for (const std::string text : {
           "ERR value is not an integer or out of range",
           "ERR The user executing the script can't run this command or subcommand",
           "WRONGTYPE Operation against a key holding the wrong kind of value",
       }) {
    EXPECT_EQ(status_of(text + kInScript), ExecutionStatus::maybe_executed) << text;
    EXPECT_EQ(status_of(kRedis62Prefix + text), ExecutionStatus::maybe_executed) << text;
  }
}

TEST(Classify, RejectedFirstWriteInScriptIsNotExecuted) {
  for (const std::string text : {
           "READONLY You can't write against a read only replica.",
           "OOM command not allowed when used memory > 'maxmemory'.",
           "MISCONF Redis is configured to save RDB snapshots, but ...",
           "NOREPLICAS Not enough good replicas to write.",
       }) {
    EXPECT_EQ(status_of(text + kInScript), ExecutionStatus::not_executed) << text;
    const CallResult hidden = classify(Reply::error(kRedis62Prefix + "@user_script: 2: -" + text));
    EXPECT_EQ(hidden.status, ExecutionStatus::not_executed) << text;
    EXPECT_EQ(hidden.reply.text, text);
  }
}

TEST(Classify, UnknownErrorIsMaybeExecuted) {
  EXPECT_EQ(status_of("UNBLOCKED force unblock from blocking operation, instance state changed"),
            ExecutionStatus::maybe_executed);
  EXPECT_EQ(status_of("BUSYGROUP Consumer Group name already exists"),
            ExecutionStatus::maybe_executed);
  EXPECT_EQ(status_of(""), ExecutionStatus::maybe_executed);
}

TEST(Command, IsBinarySafe) {
  Command command = {"SET", "", std::string_view("a\0b", 3)};
  command.add(-42);
  ASSERT_EQ(command.size(), 4u);
  EXPECT_EQ(command[0], "SET");
  EXPECT_EQ(command[1], "");
  EXPECT_EQ(command[2], std::string_view("a\0b", 3));
  EXPECT_EQ(command[3], "-42");
}

TEST(Command, GrowsBeyondInlineCapacity) {
  Command command;
  for (int number = 0; number < 40; ++number) command.add(number);
  ASSERT_EQ(command.size(), 40u);
  for (int number = 0; number < 40; ++number) {
    EXPECT_EQ(command[static_cast<std::size_t>(number)], std::to_string(number));
  }
  const Command copy = command;
  EXPECT_EQ(copy, command);
  command.clear();
  EXPECT_TRUE(command.empty());
  command.add("PING");
  EXPECT_EQ(command, Command({"PING"}));
}

TEST(Command, IsEmptyAfterItWasMovedAway) {
  Command command = {"GET", "k"};
  const Command taken = std::move(command);
  EXPECT_EQ(taken, Command({"GET", "k"}));
  EXPECT_TRUE(command.empty());  // NOLINT(bugprone-use-after-move): intentional.
  command = taken;
  EXPECT_EQ(command[1], "k");
}

TEST(Command, EqualityRespectsArgumentBoundaries) {
  EXPECT_NE(Command({"GET", "ab", "c"}), Command({"GET", "a", "bc"}));
  EXPECT_NE(Command({"GET", "a"}), Command({"GET", "a", ""}));
}

}  // namespace
}  // namespace holdfast
