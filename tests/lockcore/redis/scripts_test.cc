#include "lockcore/src/redis/scripts.h"

#include <gtest/gtest.h>
#include <sha1.h>

#include "lockcore/src/redis/hash_slot.h"
#include "tests/lockcore/manual_env.h"

namespace holdfast {
namespace {

using test::ManualClient;
using test::ManualEnv;
using test::Running;

std::string script_digest(std::string_view source) {
  char hex[SHA1_DIGEST_STRING_LENGTH];
  return SHA1Data(reinterpret_cast<const std::uint8_t*>(source.data()), source.size(), hex);
}

TEST(Scripts, CarryTheSha1OfTheirSource) {
  for (const Script* script :
       {&kAcquireScript, &kExtendScript, &kReleaseScript, &kPublishingReleaseScript,
        &kRaiseFenceScript, &kAcquireAllScript, &kHolderScript, &kDequeueScript, &kEnqueueScript,
        &kTakeOverScript, &kMarkTicketUsedScript}) {
    EXPECT_EQ(script->sha1, script_digest(script->source)) << script->source;
  }
}

TEST(Scripts, OmitEmptyKeysAndArguments) {
  const ScriptCall call = {&kReleaseScript, {"k"}, {"token"}};
  EXPECT_EQ(as_evalsha(call), Command({"EVALSHA", kReleaseScript.sha1, "1", "k", "token"}));
  EXPECT_EQ(as_eval(call), Command({"EVAL", kReleaseScript.source, "1", "k", "token"}));
  const ScriptCall fenced = {&kAcquireScript, {"k", "{k}:fence"}, {"id:1", "id:", "500"}};
  EXPECT_EQ(as_evalsha(fenced),
            Command({"EVALSHA", kAcquireScript.sha1, "2", "k", "{k}:fence", "id:1", "id:", "500"}));
}

TEST(FenceKey, StaysInTheHashSlotOfItsLock) {
  EXPECT_EQ(fence_key("jobs/42"), "jobs/42:fence{jobs/42}");
  EXPECT_EQ(fence_key("{tenant}/jobs"), "{tenant}/jobs:fence");
  // Every key of up to five characters from this alphabet.
  std::vector<std::string> keys = {""};
  for (std::size_t i = 0; keys[i].size() < 5; ++i) {
    for (const char ch : {'{', '}', 'a', '\xff'}) keys.push_back(keys[i] + ch);
  }
  keys.erase(keys.begin());
  for (const std::string& key : keys) {
    EXPECT_TRUE(fence_key(key).starts_with(key + ":fence")) << key;
    EXPECT_EQ(slot_of(fence_key(key)), slot_of(key)) << key;
  }
}

class Eval : public testing::Test {
 protected:
  Running<WriteResult> start(Replication replication, const ResendGuard& sender) {
    Running<WriteResult> running(
        env_,
        eval(client_, call_, replication, test::at(std::chrono::seconds(1)), LateReply(), sender));
    env_.settle();
    return running;
  }
  ManualEnv env_;
  ManualClient client_;
  ScriptCall call_ = {&kReleaseScript, {"k"}, {"token"}};
  const Reply no_script_ = Reply::error("NOSCRIPT No matching script. Please use EVAL.");
};

TEST_F(Eval, SendsOnlyEvalshaForCachedScript) {
  auto running = start({}, kAlwaysResend);
  client_.answer(Reply::number(1));
  ASSERT_TRUE(running.done());
  EXPECT_TRUE(running.value().result.reply.is_integer(1));
  ASSERT_EQ(client_.sent.size(), 1u);
  EXPECT_EQ(client_.sent[0], as_evalsha(call_));
}

TEST_F(Eval, FallsBackToEvalOnNoscript) {
  auto running = start({}, kAlwaysResend);
  client_.answer(no_script_);
  ASSERT_FALSE(running.done());
  ASSERT_EQ(client_.sent.size(), 2u);
  EXPECT_EQ(client_.sent[1], as_eval(call_));
  client_.answer(Reply::number(1));
  ASSERT_TRUE(running.done());
  EXPECT_TRUE(running.value().result.reply.is_integer(1));
}

TEST_F(Eval, DoesNotResendAbandonedCall) {
  struct Cancelled final : ResendGuard {
    bool may_send() const override { return false; }
  } cancelled;
  auto running = start({}, cancelled);
  client_.answer(no_script_);
  ASSERT_TRUE(running.done());
  EXPECT_EQ(running.value().result.status, ExecutionStatus::not_executed);
  EXPECT_EQ(client_.sent.size(), 1u);
}

TEST_F(Eval, DoesNotFallBackOnAnyOtherError) {
  auto running = start({}, kAlwaysResend);
  client_.answer(Reply::error("LOADING Redis is loading the dataset in memory"));
  ASSERT_TRUE(running.done());
  EXPECT_EQ(client_.sent.size(), 1u);
}

TEST_F(Eval, PipelinesWaitAndReturnsAckCount) {
  Replication replication;
  replication.replicas = 2;
  replication.timeout_ms = 125;
  auto running = start(replication, kAlwaysResend);
  ASSERT_EQ(client_.sent.size(), 2u);
  EXPECT_EQ(client_.sent[1], Command({"WAIT", "2", "125"}));
  client_.answer({classify(Reply::number(1)), classify(Reply::number(2))});
  ASSERT_TRUE(running.done());
  EXPECT_EQ(running.value().acknowledged, 2);
}

TEST_F(Eval, CountsNoAcknowledgementWhenWaitFailed) {
  Replication replication;
  replication.replicas = 1;
  auto running = start(replication, kAlwaysResend);
  client_.answer({classify(Reply::number(1)),
                  classify(Reply::error("ERR WAIT cannot be used with replica instances."))});
  ASSERT_TRUE(running.done());
  EXPECT_TRUE(running.value().result.answered());
  EXPECT_EQ(running.value().acknowledged, 0);
}

}  // namespace
}  // namespace holdfast
