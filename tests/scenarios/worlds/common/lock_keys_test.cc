// Tests that verdicts do not depend on how a lock is stored, and that unclear layouts get none.
#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "tests/scenarios/worlds/common/encoded_locks.h"

namespace holdfast::worlds {
namespace {

check::CheckResult check_encoded(const nlohmann::json& json) {
  const auto parsed = model::parse_text(json.dump(), "encoded.json");
  if (const auto* errors = std::get_if<1>(&parsed)) ADD_FAILURE() << errors->front().text();
  return simulated::SimRun(std::get<0>(parsed)).run(1);
}

std::vector<test::Encoding> all_encodings() {
  std::vector<test::Encoding> all;
  for (const auto& type : test::kDataTypes) {
    for (const auto& [key, lua_key] : {std::pair{"$key", "KEYS[1]"},
                                       {"lock:{$key}", "KEYS[1]"},
                                       {"$key", "'app:' .. KEYS[1]"},
                                       {"$key", "redis.sha1hex(KEYS[1])"}}) {
      for (const char* owner : {"ARGV[1]", "'web' .. ARGV[1]", "cjson.encode({App = ARGV[1]})",
                                "redis.sha1hex(ARGV[1])"}) {
        for (const int database : {0, 5}) all.push_back({type, key, lua_key, owner, database});
      }
    }
  }
  return all;
}

TEST(LockKeys, EveryEncodingGetsTheSameVerdicts) {
  for (const auto& lock : test::kLockCases) {
    const auto plain = check_encoded(test::encoded_lock(lock, {}));
    ASSERT_NE(plain[check::Check::key_lost].state, check::State::not_checked);
    for (const auto& check : check::all_checks()) {
      EXPECT_EQ(plain[check.id].state == check::State::violated,
                std::ranges::count(lock.violated, check.name) == 1)
          << lock.name << ": " << check.name;
    }
    for (const auto& encoding : all_encodings()) {
      // The score might be an expiry time, so that the key needs no TTL.
      if (lock.name == "no-ttl" && encoding.type.put == test::kDataTypes[3].put) continue;
      for (const char* token : {"random", "process"}) {
        auto json = test::encoded_lock(lock, encoding);
        json["lock"]["protocol"]["token"] = token;
        const auto result = check_encoded(json);
        for (const auto& check : check::all_checks()) {
          ASSERT_EQ(result[check.id].state, plain[check.id].state)
              << check.name << " " << result[check.id].why << " in " << json;
        }
      }
    }
  }
}

// Runs a correct lock, and returns why key-lost was not checked, or "" if it held.
std::string key_gap_of(const std::string& acquire, const std::string& release,
                       const std::string& stored_at = {}) {
  auto json = test::encoded_lock({"no-fault", {}}, {});
  auto& protocol = json["lock"]["protocol"];
  protocol["acquire"][1]["script"] = acquire;
  protocol["release"][1]["script"] = release;
  if (!stored_at.empty()) protocol["stored_at"] = stored_at;
  const auto result = check_encoded(json);
  EXPECT_EQ(result.verdict, check::RunVerdict::no_violation);
  EXPECT_EQ(result[check::Check::mutual_exclusion].state, check::State::held);
  return result[check::Check::key_lost].why;
}

const std::string kSetJob =
    "if not redis.call('SET', 'l:job', ARGV[1], 'NX', 'PX', ARGV[2]) then return 0 end ";
const std::string kDeleteJob = "return redis.call('DEL', 'l:job')";

TEST(LockKeys, FencingCounterIsNotALock) {
  EXPECT_EQ(key_gap_of(kSetJob + "redis.call('INCR', 'job') return 1", kDeleteJob), "");
}

TEST(LockKeys, WakeUpListIsNotALock) {
  const std::string signal = "redis.call('LPUSH', 'signal', 1) redis.call('EXPIRE', 'signal', 1) ";
  EXPECT_EQ(key_gap_of(kSetJob + "return 1", signal + kDeleteJob), "");
}

TEST(LockKeys, NoteAboutTheHolderIsNotALock) {
  const std::string acquire = kSetJob + "redis.call('SET', 'last-owner', ARGV[1]) return 1";
  EXPECT_EQ(key_gap_of(acquire, kDeleteJob), "");
  EXPECT_EQ(key_gap_of(acquire, kDeleteJob, "l:$key"), "");
  EXPECT_NE(key_gap_of(acquire, kDeleteJob, "typo:$key").find("not found"), std::string::npos);
}

TEST(LockKeys, SecondKeyThatBlocksOthersMustBeReleased) {
  for (const bool forgets : {false, true}) {
    auto json = test::encoded_lock({"no-fault", {}}, {});
    json["lock"]["protocol"]["acquire"][1]["script"] =
        "if redis.call('MSETNX', 'a', ARGV[1], 'b', ARGV[1]) == 0 then return 0 end "
        "redis.call('PEXPIRE', 'a', ARGV[2]) return redis.call('PEXPIRE', 'b', ARGV[2])";
    json["lock"]["protocol"]["release"][1]["script"] =
        forgets ? "return redis.call('DEL', 'a')" : "return redis.call('DEL', 'a', 'b') / 2";
    EXPECT_EQ(check_encoded(json)[check::Check::key_left_behind].state,
              forgets ? check::State::violated : check::State::held);
  }
}

TEST(LockKeys, ReleaseMayStoreAValueThatMeansFree) {
  EXPECT_EQ(key_gap_of("if (redis.call('GET', 'l:job') or 'free') ~= 'free' then return 0 end "
                       "redis.call('SET', 'l:job', ARGV[1], 'PX', ARGV[2]) return 1",
                       "redis.call('SET', 'l:job', 'free') return 1"),
            "");
}

TEST(LockKeys, ReleaseMaySetTheKeyAgainBesideAnIdleCaller) {
  auto json = test::encoded_lock({"no-fault", {}}, {});
  auto& protocol = json["lock"]["protocol"];
  protocol["acquire"][1]["script"] = kSetJob + "return 1";
  protocol["release"][1]["script"] = kDeleteJob;
  protocol["release"].push_back({{"send", {"SET", "l:job", "late", "NX", "PX", "1"}}});
  json["clients"]["other"] = {{"process", "A"}, {"steps", nlohmann::json::array()}};
  EXPECT_EQ(check_encoded(json)[check::Check::key_lost].why, "");
}

TEST(LockKeys, HistoryHasTheSenderOfEachWrite) {
  auto json = test::encoded_lock({"no-fault", {}}, {});
  json["faults"] = nlohmann::json::parse(R"([{"pause": "n1", "at": "900ms", "for": "200ms"}])");
  json["lock"]["protocol"]["release"].erase(0);
  const auto parsed = model::parse_text(json.dump(), "encoded.json");
  simulated::SimRun run(std::get<0>(parsed));
  run.run(1);

  const auto& events = run.history().events;
  const auto release =
      std::ranges::find(events, history::Kind::release_called, &history::Event::kind);
  const auto deleted = std::ranges::find(events, history::Kind::key_deleted, &history::Event::kind);
  ASSERT_NE(deleted, events.end());
  EXPECT_EQ(deleted->at, 1'100'000'000);
  EXPECT_EQ(deleted->sent_at(), release->at);
  EXPECT_EQ(deleted->grant, release->grant);
  EXPECT_EQ(deleted->call(), history::Call::release);
  EXPECT_NE(deleted->connection(), 0U);
}

TEST(LockKeys, CounterLockHasNoIdentifiableOwner) {
  EXPECT_NE(
      key_gap_of(
          "return redis.call('INCR', 'l:job') == 1 and redis.call('PEXPIRE', 'l:job', ARGV[2])",
          kDeleteJob)
          .find("no identifiable owner"),
      std::string::npos);
}

TEST(LockKeys, MemberOfAFailedAttemptIsNotTheLock) {
  const std::string join =
      "redis.call('ZADD', 'l:job', 0, ARGV[1]) if redis.call('ZCARD', 'l:job') == 1 then return "
      "redis.call('PEXPIRE', 'l:job', ARGV[2]) end ";
  EXPECT_EQ(key_gap_of(join + "redis.call('ZREM', 'l:job', ARGV[1])", kDeleteJob), "");
  EXPECT_EQ(key_gap_of(join, kDeleteJob), "");
}

TEST(LockKeys, CountOfWaitersInTheHashIsNotTheLock) {
  EXPECT_EQ(key_gap_of("if redis.call('HSETNX', 'l:job', 'owner', ARGV[1]) == 1 then return "
                       "redis.call('PEXPIRE', 'l:job', ARGV[2]) end "
                       "redis.call('HINCRBY', 'l:job', 'contended', 1) return 0",
                       kDeleteJob),
            "");
}

TEST(LockKeys, ContenderMayRemoveOwnerOnlyAfterItsScoreHasPassed) {
  for (const bool early : {false, true}) {
    auto json = test::encoded_lock(test::kLockCases[0], {test::kDataTypes[3]});
    auto& step = json["lock"]["protocol"]["acquire"][1];
    step["args"] = {"$token", "$lease_end_ms", early ? "1000" : "2001"};
    step["script"] =
        "redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, ARGV[2] - ARGV[3]) return redis.call('ZCARD', "
        "KEYS[1]) == 0 and redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1])";
    EXPECT_EQ(check_encoded(json)[check::Check::non_owner_write].state,
              early ? check::State::violated : check::State::held);
  }
}

}  // namespace
}  // namespace holdfast::worlds
