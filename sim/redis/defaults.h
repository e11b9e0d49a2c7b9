// A server's defaults in scenario files, FakeRedis and World. LockOptions has those of the lock.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

namespace holdfast::sim {

enum class RedisVersion : std::uint8_t {
  redis_6_2,
  redis_7_0,
  redis_7_2,
  redis_8_0,
  redis_8_4,
  valkey_8,
  valkey_9,
};
// Releases that are simulated as their RedisVersion, with a few differences. See version.cc.
enum class EarlyRelease : std::uint8_t {
  none,
  redis_6_2_6,
  redis_7_4,
  valkey_8_0,
  redis_6_0_16,
  redis_6_0,
  valkey_9_2,
};
enum class Persistence : std::uint8_t { none, rdb, aof_no, aof_everysec, aof_always };

inline constexpr RedisVersion kDefaultVersion = RedisVersion::redis_8_0;
inline constexpr Persistence kDefaultPersistence = Persistence::none;

// These are the defaults of redis.conf and sentinel.conf.
inline constexpr std::string_view kDefaultSavePoints = "3600 1 300 100 60 10000";
inline constexpr std::chrono::seconds kDefaultDisklessSyncDelay{5};
inline constexpr std::chrono::seconds kDefaultMinReplicasMaxLag{10};
inline constexpr std::chrono::seconds kDefaultNodeTimeout{15};
inline constexpr std::chrono::seconds kDefaultDownAfter{30};
inline constexpr std::chrono::minutes kDefaultFailoverTimeout{3};
inline constexpr int kDefaultParallelSyncs = 1;

}  // namespace holdfast::sim
