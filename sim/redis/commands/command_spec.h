// One row of the command table.
#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast::sim::redis {

struct Execution;

enum CommandFlags : std::uint32_t {
  kWrites = 1,         // Rejected on a read-only replica. Propagated if it changes data.
  kNoScript = 1 << 1,  // Scripts may not call the command.
  kScript = 1 << 2,    // Runs a script: EVAL, EVALSHA, FCALL and their _RO variants.
  kReads = 1 << 3,     // Reads keys without changing them ("readonly").
  kDenyOom = 1 << 4,   // Rejected when maxmemory is reached.
  kFast = 1 << 5,
  kStale = 1 << 6,       // Allowed on a replica whose master link is down.
  kLoading = 1 << 7,     // Allowed while the dataset is loading.
  kNoAuth = 1 << 8,      // Allowed before AUTH.
  kNoMulti = 1 << 9,     // Rejected inside MULTI.
  kAllowBusy = 1 << 10,  // Allowed while a script makes the server BUSY.
  kPubSub = 1 << 11,
  kBlocking = 1 << 12,
  kAdmin = 1 << 13,
  // May propagate without being a write (EVAL, PUBLISH). CLIENT PAUSE WRITE delays it.
  kMayReplicate = 1 << 14,
  kProtected = 1 << 15,  // Disabled unless the configuration enables it (DEBUG).
  kSkipsMonitor = 1 << 16,
  kContainer = 1 << 17,        // Has subcommands, which are named like "client|id".
  kNotQueued = 1 << 18,        // Runs immediately inside MULTI.
  kExec = 1 << 19,             // Marks EXEC itself.
  kAllowSubscribed = 1 << 20,  // Allowed for a RESP2 client in subscriber mode.
  kSince70 = 1 << 21,          // This and the next three flags give the minimum version.
  kSince72 = 1 << 22,
  kSince84 = 1 << 23,  // Valkey 9.2 has these commands too.
  kValkey9 = 1 << 24,
  kNumKeys = 1 << 25,     // Argument 2 is the number of keys that follow it.
  kStreamKeys = 1 << 26,  // The keys are the first half of the arguments after STREAMS.
  kNumPairs = 1 << 27,    // Argument 1 is the number of key-value pairs that follow it.
  kMovableKeys = kNumKeys | kStreamKeys | kNumPairs,
  kSince84OrValkey9 = 1 << 28,
  kSince80OrValkey9 = 1 << 29,
  kSince74OrValkey9 = 1 << 30,
  kSince62 = 1U << 31,
};

struct CommandSpec {
  std::string_view name;  // In lower case.
  int arity;              // Argument count, including the name. -N means at least N.
  std::uint32_t flags;    // A combination of CommandFlags.
  int first_key;          // Index of the first key, or 0 if no key has a fixed position.
  int last_key;           // Index of the last key. A negative index counts from the end.
  int key_step;
  void (*run)(Execution& execution);
  const CommandSpec* older = nullptr;  // Replaces this row in versions that its flags exclude.
};

}  // namespace holdfast::sim::redis
