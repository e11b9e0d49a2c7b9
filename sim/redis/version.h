// The versions of Redis that a simulated server can be (FIDELITY 10), and what is different in each
// where a lock could notice. 7.0 is the one against which everything else has been measured.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::sim {

enum class RedisVersion : std::uint8_t {
  redis_6_2,
  redis_7_0,
  redis_7_2,
  redis_8_4,
  valkey_8,
  valkey_9,
};

namespace redis {

// What scripts and their callers are told, in the words of a version.
struct ScriptErrorTexts {
  std::string_view no_script;        // with its code
  std::string_view unknown_command;  // this and the following without one
  std::string_view wrong_arity;
  std::string_view not_allowed;
  std::string_view no_argument;
  std::string_view bad_argument;
  std::string_view api = "redis";  // the name by which the texts call the scripts' library
  // 6.2: errors are strings; those of redis.call itself begin with the place in the script.
  bool prefix_location = false;
};

struct VersionTraits {
  std::string_view redis_version;        // INFO, HELLO, redis.REDIS_VERSION
  std::string_view valkey_version = {};  // empty: Redis
  std::uint32_t missing_commands = 0;    // CommandFlags of the commands that it has not
  bool frozen_time = false;  // FID-E5: TIME, PTTL and relative TTLs stand still in a script or EXEC
  bool past_expiry_deletes = false;  // FID-E15: SET PXAT in the past deletes instead
  std::size_t eval_cache_limit = 0;  // FID-L2: scripts that only EVAL has loaded; 0: never
  bool conditional_expire = true;    // PEXPIRE NX, XX, GT, LT
  bool set_nx_get = true;            // SET NX GET
  bool set_ifeq = false;             // SET IFEQ
  bool set_ifne = false;             // SET IFNE (not built: IFDEQ, IFDNE, which need a digest)
  bool legacy_error_texts = false;   // 6.2's words for commands and subcommands that are unknown
  const ScriptErrorTexts* script_texts = nullptr;

  bool is_valkey() const { return !valkey_version.empty(); }
};

const VersionTraits& traits_of(RedisVersion version);

}  // namespace redis
}  // namespace holdfast::sim
