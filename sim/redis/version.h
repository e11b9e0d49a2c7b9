// The differences between the simulated versions of Redis and Valkey that affect locks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "sim/redis/defaults.h"

namespace holdfast::sim::redis {

// The wording of scripting errors in one version.
struct ScriptErrorTexts {
  std::string_view no_script;        // Includes the error code.
  std::string_view unknown_command;  // This and the following messages have no error code.
  std::string_view wrong_arity;
  std::string_view not_allowed;
  std::string_view no_argument;
  std::string_view bad_argument;
  std::string_view api = "redis";  // The name of the Lua API table in messages.
  // Redis 6.2 raises errors as strings, and prefixes redis.call's own errors with the script line.
  bool prefix_location = false;
};

// How a replica gets from a diskless full sync to the stream of writes.
enum class FullSync : std::uint8_t {
  stream_after_ack,  // The master starts the stream at an ACK of the replica.
  stream_at_once,    // The stream starts with the snapshot (repl-rdb-channel).
  load_in_cron,      // The replica loads the snapshot in replicationCron(), up to a second later.
};

// The rules of Redis Cluster. Each has those of the previous one, and the changes in its comment.
enum class ClusterRules : std::uint8_t {
  redis_7,
  // The slots of a master that becomes a replica in its shard go to its new master at once. Gossip
  // omits its receiver.
  redis_8,
  // CLUSTER SETSLOT is replicated. Replicas of equal offset, and of different failed masters, take
  // turns. A master may vote again for the same shard, and a lost election restarts at once.
  valkey_8,
  // The delay before an election shrinks with the node timeout, and the best replica has none.
  valkey_9,
};

struct VersionTraits {
  std::string_view redis_version;        // Shown by INFO, HELLO and redis.REDIS_VERSION.
  std::string_view valkey_version = {};  // Empty for Redis.
  std::uint32_t missing_commands = 0;    // Commands with any of these CommandFlags do not exist.
  bool frozen_time = false;  // TIME, PTTL and relative TTLs use one timestamp in a script or EXEC.
  bool wait_in_scripts = false;      // A script may call WAIT and WAITAOF, which do not block.
  bool past_expiry_deletes = false;  // SET with a PXAT in the past deletes the key.
  std::size_t eval_cache_limit = 0;  // The most scripts that EVAL caches; 0 means no limit.
  bool shortest_floats = false;      // Prints 0.1 as "0.1", not with 17 significant digits.
  bool conditional_expire = true;    // Supports PEXPIRE NX, XX, GT and LT.
  bool set_nx_get = true;            // Supports SET with both NX and GET.
  bool set_ifeq = false;             // Supports SET IFEQ.
  bool set_ifne = false;             // Supports SET IFNE.
  bool compares_digests = false;     // Supports IFDEQ and IFDNE.
  bool legacy_error_texts = false;   // Uses the 6.2 errors for unknown commands and subcommands.
  bool replicates_relative_ttl = false;  // A replica starts a relative TTL when it receives it.
  // WAIT and WAITAOF wait for the connection's last command that changed the replication stream,
  // not for all writes before its last command.
  bool waits_for_own_writes = false;
  bool scripts_need_replicas = true;  // min-replicas-to-write also applies to a script's writes.
  FullSync full_sync = FullSync::stream_after_ack;
  ClusterRules cluster = ClusterRules::redis_7;
  const ScriptErrorTexts* script_texts = nullptr;

  bool is_valkey() const { return !valkey_version.empty(); }
};

const VersionTraits& traits_of(RedisVersion version);
// Likewise for an early release of that version.
const VersionTraits& traits_of_release(RedisVersion version, EarlyRelease early);

}  // namespace holdfast::sim::redis
