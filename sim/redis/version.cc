#include "sim/redis/version.h"

#include <array>

#include "sim/redis/commands/command_spec.h"

namespace holdfast::sim::redis {

namespace {

constexpr std::uint32_t kNewerThan80 = kSince84 | kValkey9 | kSince84OrValkey9;
constexpr std::uint32_t kNewerThan72 = kNewerThan80 | kSince80OrValkey9 | kSince74OrValkey9;
constexpr std::uint32_t kNewerThan70 = kNewerThan72 | kSince72;

// The messages of Redis 6.2 and Valkey are taken from their source code.
constexpr ScriptErrorTexts kTexts62 = {
    .no_script = "NOSCRIPT No matching script. Please use EVAL.",
    .unknown_command = "Unknown Redis command called from Lua script",
    .wrong_arity = "Wrong number of args calling Redis command From Lua script",
    .not_allowed = "This Redis command is not allowed from scripts",
    .no_argument = "Please specify at least one argument for redis.call()",
    .bad_argument = "Lua redis() command arguments must be strings or integers",
    .prefix_location = true};
constexpr ScriptErrorTexts kTexts70 = {
    .no_script = "NOSCRIPT No matching script. Please use EVAL.",
    .unknown_command = "Unknown Redis command called from script",
    .wrong_arity = "Wrong number of args calling Redis command from script",
    .not_allowed = "This Redis command is not allowed from script",
    .no_argument = "Please specify at least one argument for this redis lib call",
    .bad_argument = "Lua redis lib command arguments must be strings or integers"};
constexpr ScriptErrorTexts kTextsValkey = {
    .no_script = "NOSCRIPT No matching script.",
    .unknown_command = "Unknown command called from script",
    .wrong_arity = "Wrong number of args calling command from script",
    .not_allowed = "This Valkey command is not allowed from script",
    .no_argument = "Please specify at least one argument for this call",
    .bad_argument = "Command arguments must be strings or integers",
    .api = "server"};

// Indexed by RedisVersion. Redis 7.0.15 and Valkey 8.1 and 9.1 were checked against real servers,
// and 7.2 and 8.4 against Redis 8.0.2. Redis 6.2 and 8.4's conditional SET follow the
// documentation. Replication and failover were measured on Redis 7.0.15 and 8.8 and on Valkey 9.1.
// For the versions between those, they follow the source code and the release notes.
constexpr std::array<VersionTraits, 7> kTraits = {{
    {.redis_version = "6.2.14",
     .missing_commands = kNewerThan70 | kSince70,
     .conditional_expire = false,
     .set_nx_get = false,
     .legacy_error_texts = true,
     .replicates_relative_ttl = true,
     .script_texts = &kTexts62},
    {.redis_version = "7.0.15", .missing_commands = kNewerThan70, .script_texts = &kTexts70},
    {.redis_version = "7.2.6",
     .missing_commands = kNewerThan72,
     .frozen_time = true,
     .wait_in_scripts = true,
     .shortest_floats = true,
     .waits_for_own_writes = true,
     .script_texts = &kTexts70},
    {.redis_version = "8.0.2",
     .missing_commands = kNewerThan80,
     .frozen_time = true,
     .wait_in_scripts = true,
     .eval_cache_limit = 500,
     .shortest_floats = true,
     .waits_for_own_writes = true,
     .full_sync = FullSync::stream_at_once,
     .cluster = ClusterRules::redis_8,
     .script_texts = &kTexts70},
    {.redis_version = "8.4.0",
     .missing_commands = kValkey9,
     .frozen_time = true,
     .wait_in_scripts = true,
     .eval_cache_limit = 500,
     .shortest_floats = true,
     .set_ifeq = true,
     .set_ifne = true,
     .compares_digests = true,
     .waits_for_own_writes = true,
     .full_sync = FullSync::stream_at_once,
     .cluster = ClusterRules::redis_8,
     .script_texts = &kTexts70},
    {.redis_version = "7.2.4",
     .valkey_version = "8.1.1",
     .missing_commands = kNewerThan72,
     .frozen_time = true,
     .wait_in_scripts = true,
     .past_expiry_deletes = true,
     .eval_cache_limit = 500,
     .shortest_floats = true,
     .set_ifeq = true,
     .waits_for_own_writes = true,
     .cluster = ClusterRules::valkey_8,
     .script_texts = &kTextsValkey},
    {.redis_version = "7.2.4",
     .valkey_version = "9.1.2",
     .missing_commands = kSince84,
     .frozen_time = true,
     .wait_in_scripts = true,
     .past_expiry_deletes = true,
     .eval_cache_limit = 500,
     .shortest_floats = true,
     .set_ifeq = true,
     .waits_for_own_writes = true,
     .full_sync = FullSync::load_in_cron,
     .cluster = ClusterRules::valkey_9,
     .script_texts = &kTextsValkey},
}};

// Checked against a real Redis 6.2.6. The fix is #10160 in the notes of 6.2.7.
constexpr VersionTraits kRedis626 = [] {
  VersionTraits traits = kTraits[static_cast<std::size_t>(RedisVersion::redis_6_2)];
  traits.redis_version = "6.2.6";
  traits.scripts_need_replicas = false;
  return traits;
}();

// This follows the source code. A replica also connects to its master only in replicationCron().
constexpr VersionTraits kRedis60 = [] {
  VersionTraits traits = kTraits[static_cast<std::size_t>(RedisVersion::redis_6_2)];
  traits.redis_version = "6.0.20";
  traits.missing_commands |= kSince62;
  return traits;
}();

// Redis 6.0.17 got the same fix as 6.2.7.
constexpr VersionTraits kRedis6016 = [] {
  VersionTraits traits = kRedis60;
  traits.redis_version = "6.0.16";
  traits.scripts_need_replicas = false;
  return traits;
}();

// It has brought the TTLs of hash fields.
constexpr VersionTraits kRedis74 = [] {
  VersionTraits traits = kTraits[static_cast<std::size_t>(RedisVersion::redis_7_2)];
  traits.redis_version = "7.4.0";
  traits.missing_commands &= ~std::uint32_t{kSince74OrValkey9};
  return traits;
}();

// This follows the source code.
constexpr VersionTraits kValkey80 = [] {
  VersionTraits traits = kTraits[static_cast<std::size_t>(RedisVersion::valkey_8)];
  traits.valkey_version = "8.0.1";
  traits.set_ifeq = false;
  return traits;
}();

// Checked against a real Valkey 9.2.2. It has brought DELEX and IFNE, but no digests.
constexpr VersionTraits kValkey92 = [] {
  VersionTraits traits = kTraits[static_cast<std::size_t>(RedisVersion::valkey_9)];
  traits.valkey_version = "9.2.2";
  traits.missing_commands = 0;
  traits.set_ifne = true;
  return traits;
}();

}  // namespace

const VersionTraits& traits_of(RedisVersion version) {
  return kTraits[static_cast<std::size_t>(version)];
}

const VersionTraits& traits_of_release(RedisVersion version, EarlyRelease early) {
  if (early == EarlyRelease::none) return traits_of(version);
  if (early == EarlyRelease::redis_6_0) return kRedis60;
  if (early == EarlyRelease::redis_6_0_16) return kRedis6016;
  if (early == EarlyRelease::redis_7_4) return kRedis74;
  if (early == EarlyRelease::valkey_9_2) return kValkey92;
  return early == EarlyRelease::redis_6_2_6 ? kRedis626 : kValkey80;
}

}  // namespace holdfast::sim::redis
