// The command table, and the context in which a command handler runs.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include <holdfast/redis_client.h>

#include "sim/redis/server/server_process.h"
#include "sim/redis/store/dataset.h"
#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

class Instance;
struct Session;

// Each function returns one group of commands. Add a command only if a lock library or a job queue
// needs it, and name it in a comment.
std::span<const CommandSpec> string_commands();
std::span<const CommandSpec> key_commands();
std::span<const CommandSpec> ttl_commands();
std::span<const CommandSpec> hash_commands();
std::span<const CommandSpec> field_ttl_commands();
std::span<const CommandSpec> list_commands();
std::span<const CommandSpec> set_commands();
std::span<const CommandSpec> sorted_set_commands();
std::span<const CommandSpec> sorted_set_range_commands();
std::span<const CommandSpec> zinterstore_commands();
std::span<const CommandSpec> blocking_commands();
std::span<const CommandSpec> stream_commands();
std::span<const CommandSpec> connection_commands();
std::span<const CommandSpec> client_commands();
std::span<const CommandSpec> client_kill_commands();
std::span<const CommandSpec> tracking_commands();
std::span<const CommandSpec> transaction_commands();
std::span<const CommandSpec> pubsub_commands();
std::span<const CommandSpec> config_commands();
std::span<const CommandSpec> command_commands();
std::span<const CommandSpec> info_commands();
std::span<const CommandSpec> debug_commands();
std::span<const CommandSpec> cluster_commands();
std::span<const CommandSpec> persistence_commands();
std::span<const CommandSpec> server_commands();
std::span<const CommandSpec> replication_commands();
std::span<const CommandSpec> script_commands();
std::span<const CommandSpec> function_commands();
std::span<const CommandSpec> dump_commands();

// Looks up a command by name, ignoring case. Returns null if it is unknown.
const CommandSpec* find_command(std::string_view name);
// Looks up a request's command or, for a container, its subcommand. Returns null if it is unknown.
const CommandSpec* find_command(const Command& command);
std::span<const CommandSpec* const> all_commands();  // Includes subcommands. Sorted by name.
// Cuts an argument at its first NUL or at `max_length`, as Redis does in error messages.
inline std::string_view truncate_argument(std::string_view word,
                                          std::size_t max_length = std::string_view::npos) {
  return word.substr(0, std::min(max_length, word.find('\0')));
}
// Returns the error for an unknown command, or for an unknown subcommand of `container`.
std::string unknown_command(const Command& command, const CommandSpec* container,
                            const VersionTraits& version);
// Like find_command() and unknown_command(), for the command table of a Sentinel.
const CommandSpec* find_sentinel_command(const Command& command);
std::string unknown_sentinel_command(const Command& command, const VersionTraits& version);

// Returns the error for an option or subcommand that Redis has but the simulator does not.
inline std::string not_simulated(std::string_view feature) {
  return "ERR the simulated Redis does not support " + std::string(feature);
}
// Tells the observer about a command that the server does not know. Ignores CLIENT subcommands,
// which clients merely try when they connect, and commands that real Redis rejects too.
void note_unknown_command(const Command& command, const ServerProcess& process);
// Returns "the command" and its first words, for ServerObserver::not_simulated().
std::string command_text(const Command& command, std::size_t words);
// Returns true if a real server of this version may have the command, which the simulated one
// lacks. `name` is in lower case, as in "geoadd" or "acl|list".
bool is_unsimulated_command(std::string_view name, const VersionTraits& version);
// Tells the observer the oldest version that has a feature which this server lacks. Prefers a
// version of the same product, Redis or Valkey.
void note_needed_version(std::string_view feature, const ServerProcess& process,
                         const std::function<bool(const VersionTraits&)>& has_feature);

inline bool has_valid_arity(const CommandSpec& spec, std::size_t size) {
  const auto count = static_cast<std::int64_t>(size);
  return spec.arity >= 0 ? count == spec.arity : count >= -spec.arity;
}

inline bool has_keys(const CommandSpec& spec) {
  return spec.first_key != 0 || (spec.flags & kMovableKeys) != 0;
}

// Calls visit(key) for the keys at fixed positions, then for those that the arguments locate.
template <class Visitor>
void for_each_key(const CommandSpec& spec, const Command& command, Visitor visit) {
  const auto size = static_cast<std::int64_t>(command.size());
  const auto visit_range = [&](std::int64_t first, std::int64_t last, int step) {
    for (; first <= last; first += step) visit(command[static_cast<std::size_t>(first)]);
  };
  if (spec.first_key != 0) {
    const std::int64_t last = spec.last_key < 0 ? size + spec.last_key : spec.last_key;
    visit_range(spec.first_key, last, std::max(spec.key_step, 1));
  }
  for (std::int64_t i = 1; (spec.flags & kStreamKeys) != 0 && i < size; i += 2) {
    if (!equals_lowercase(command[static_cast<std::size_t>(i)], "streams")) continue;
    return visit_range(i + 1, i + (size - i - 1) / 2, 1);
  }
  if ((spec.flags & kNumPairs) != 0) {
    const std::int64_t pairs = parse_integer(command[1]).value_or(0);
    if (pairs > 0 && pairs <= (size - 2) / 2) visit_range(2, 2 * pairs, 2);
  }
  if ((spec.flags & kNumKeys) == 0) return;
  const auto count = parse_integer(command[2]);
  if (count && *count >= 0 && *count <= size - 3) visit_range(3, 2 + *count, 1);
}

// Ends a command with an error reply. Argument parsers and type checks throw it. A handler reports
// errors that correct clients cause, such as NOSCRIPT, with the faster Execution::error().
struct CommandError {
  explicit CommandError(std::string_view reply) : text(reply) {}
  std::string text;  // Starts with the error code.
};
inline constexpr std::string_view kSyntaxError = "ERR syntax error";
inline constexpr std::string_view kNotAnInteger = "ERR value is not an integer or out of range";

// The context of one command, which may come from a client, a script, the master or the AOF.
struct Execution {
  Instance& server;
  ServerProcess& process;
  Dataset& data;
  const CommandSpec& spec;
  const Command& command;
  Reply& reply;  // Initially nil.
  SessionId session = 0;
  bool in_script = false;
  bool deferred = false;        // The reply is sent later (WAIT) or never (CLIENT REPLY).
  bool in_transaction = false;  // The command runs inside EXEC and must not block.

  void call_handler();  // Runs the command and turns a CommandError into its reply.

  std::size_t size() const { return command.size(); }
  std::string_view operator[](std::size_t index) const { return command[index]; }

  void ok() { status("OK"); }
  void status(std::string_view text);
  void number(std::int64_t value);
  void bulk(std::string_view text);
  void array() { reply.type = Reply::Type::array; }
  void null_array() { reply.type = Reply::Type::null_array; }
  void set() { reply.type = Reply::Type::set; }
  void map() { reply.type = Reply::Type::map; }
  Reply score_reply(double score) const;
  bool resp3() const;  // Returns true if the calling client or script uses RESP3.
  void element(std::string_view text) { reply.elements.push_back(Reply::bulk(text)); }
  void error(std::string_view text);  // `text` starts with the error code.
  void syntax_error() { error(kSyntaxError); }
  void wrong_arity();
  // Tells the observer, and throws the CommandError of not_simulated().
  [[noreturn]] void reject_unsimulated(std::string_view feature) const;

  // These functions parse argument `index` or throw CommandError. `message` replaces its text.
  std::int64_t integer(std::size_t index, std::string_view message = {}) const;
  std::int64_t integer_between(std::size_t index, std::int64_t low, std::int64_t high,
                               std::string_view message = {}) const;
  std::int64_t integer32(std::size_t index, std::string_view message = {}) const;
  std::int64_t non_negative(std::size_t index, std::string_view message = {}) const;
  std::int64_t timeout_ms(std::size_t index) const;
  // Returns base_ms + argument * unit_ms. Rejects overflow and, if `positive`, arguments below 1.
  std::int64_t deadline_ms(std::size_t index, std::int64_t base_ms, std::int64_t unit_ms,
                           bool positive) const;
  std::size_t script_key_count(std::string_view message = {}) const;  // Parses argument 2.

  // Returns true if the arguments from `index` on are SYNC, ASYNC or nothing.
  bool has_valid_flush_mode(std::size_t index) const;

  // Returns the key, or null if it is missing or expired. Throws WRONGTYPE for another type.
  Entry* find(std::string_view key, ValueType type);
  // Like find(), but counts a keyspace hit or miss.
  Entry* read(std::string_view key, ValueType type);
  // Like find(), but creates an empty collection if the key is missing.
  Entry& find_or_create(std::string_view key, ValueType type);
  void delete_key(Entry& entry);  // Also signals the change and propagates a DEL.

  Session& client();  // Requires a client session, so only kNoScript commands may rely on it.
  static void check_client_name(std::string_view name);  // Throws CommandError if it is invalid.
  static void check_type(const Entry* entry, ValueType type);

  // Adds `changes` to the dirty counter and propagates the command to replicas and the AOF.
  void propagate_verbatim(std::int64_t changes = 1);
  // Adds `changes` to the dirty counter and returns an empty command, which the caller fills with
  // what to propagate. Returns null if there is no replica or AOF.
  Command* propagate_as(std::int64_t changes = 1);
};

// Implements HLEN, LLEN, SCARD, XLEN and ZCARD.
template <ValueType Type>
void count_elements(Execution& run) {
  const Entry* entry = run.read(run[1], Type);
  run.number(entry == nullptr ? 0 : static_cast<std::int64_t>(entry->value.elements()));
}

// Implements HDEL, SREM and ZREM. `Members` points to the collection within a Value.
template <ValueType Type, EventClass Kind, auto Members>
void remove_members(Execution& run) {
  Entry* entry = run.find(run[1], Type);
  std::int64_t removed = 0;
  for (std::size_t i = 2; entry != nullptr && i < run.size(); ++i) {
    removed += (entry->value.*Members).erase(run[i]) ? 1 : 0;
    if (Type == ValueType::hash) entry->value.field_deadlines.erase(run[i]);
  }
  run.number(removed);
  if (removed == 0) return;
  run.data.collection_modified(*entry, Kind, run.spec.name);
  run.propagate_verbatim(removed);
}

}  // namespace holdfast::sim::redis
