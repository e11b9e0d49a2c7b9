// Builds scenarios in which the same correct or broken lock is stored in different ways.
#pragma once

#include <array>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace holdfast::test {

// Lua code for a data type: `put` stores the owner `me` at `key`, and `mine` tests for it.
struct DataType {
  std::string put, mine;
};
inline const std::array<DataType, 5> kDataTypes{{
    {"redis.call('SET', key, me)", "redis.call('GET', key) == me"},
    {"redis.call('HINCRBY', key, me, 1)", "redis.call('HEXISTS', key, me) == 1"},
    {"redis.call('HSET', key, 'mode', 'write') redis.call('HSET', key, 'owner', me)",
     "redis.call('HGET', key, 'owner') == me"},
    {"redis.call('ZADD', key, redis.call('TIME')[1], me)", "redis.call('ZSCORE', key, me)"},
    {"redis.call('SADD', key, me)", "redis.call('SISMEMBER', key, me) == 1"},
}};

struct Encoding {
  DataType type = kDataTypes[0];
  std::string key = "$key";
  std::string lua_key = "KEYS[1]";
  std::string owner = "ARGV[1]";  // A Lua expression.
  int database = 0;
};

// The lock's bug or the fault that breaks it, with exactly the checks that it violates.
struct LockCase {
  std::string name;
  std::vector<std::string> violated;
};
inline const std::array<LockCase, 6> kLockCases{{
    {"correct", {}},
    {"unchecked-release", {"non-owner-write", "key-lost", "undisturbed-hold"}},
    {"no-release", {"key-left-behind", "undisturbed-hold"}},
    {"no-ttl", {"key-left-behind"}},
    {"restart-with-aof", {}},
    {"restart-empty", {"mutual-exclusion", "lease-exclusion", "key-lost"}},
}};

inline nlohmann::json encoded_lock(const LockCase& lock, const Encoding& encoding) {
  using Json = nlohmann::json;
  Json scenario = Json::parse(R"({
    "holdfast": 1, "description": "x", "worlds": ["sim", "live"], "servers": {"n1": {}},
    "lock": {"ttl": "2s", "retry": "100ms", "request_timeout": "250ms",
             "protocol": {"holdfast-protocol": 1, "name": "x", "claim": "deadline"}},
    "clients": {
      "A": [{"acquire": "job"}, {"work": "1s"}, {"release": "job"}],
      "B": [{"sleep": "500ms"}, {"acquire": "job", "wait": "8s"}, {"work": "1200ms"},
            {"release": "job"}]},
    "expect": {"key-lost": "holds", "non-owner-write": "holds", "key-left-behind": "holds"}})");
  scenario["name"] = lock.name;
  for (const auto& check : lock.violated) scenario["expect"][check] = "violated";
  const auto steps = [&](const std::string& body) {
    const Json select{{"send", Json::array({"SELECT", std::to_string(encoding.database)})}};
    const Json script{
        {"script", "local key, me = " + encoding.lua_key + ", " + encoding.owner + " " + body},
        {"keys", Json::array({encoding.key})},
        {"args", Json::array({"$token", "$lease_ms"})},
        {"expect", 1}};
    return Json::array({select, script});
  };
  Json& protocol = scenario["lock"]["protocol"];
  protocol["acquire"] =
      steps("if redis.call('EXISTS', key) == 1 then return 0 end " + encoding.type.put +
            (lock.name == "no-ttl" ? " return 1" : " return redis.call('PEXPIRE', key, ARGV[2])"));
  std::string condition = encoding.type.mine;
  if (lock.name == "unchecked-release") condition = "true";
  if (lock.name == "no-release") condition = "false";
  protocol["release"] = steps("return " + condition + " and redis.call('DEL', key) or 0");
  if (lock.name == "restart-with-aof") scenario["servers"]["n1"]["persistence"] = "aof_always";
  if (lock.name.starts_with("restart")) {
    scenario["faults"] =
        Json::parse(R"([{"crash": "n1", "at": "300ms", "restart_after": "50ms"}])");
  } else if (lock.name == "correct" || lock.name == "unchecked-release") {
    scenario["faults"] = Json::parse(R"([
      {"pause": "A", "on": {"client": "A", "point": "before_release"}, "for": "1600ms"}])");
  }
  return scenario;
}

}  // namespace holdfast::test
