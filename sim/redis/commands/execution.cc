// Helpers for command handlers: replies, argument parsing, key lookup and propagation.
#include <algorithm>
#include <array>
#include <limits>

#include "sim/redis/commands/arguments_of_6_2.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/server/server_process.h"
#include "sim/redis/text/float_text.h"
#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

void Execution::call_handler() {
  try {
    if ((process.version().missing_commands & kSince62) != 0) reject_arguments_of_6_2(*this);
    spec.run(*this);
  } catch (const CommandError& failure) {
    error(failure.text);
  }
}

void Execution::reject_unsimulated(std::string_view feature) const {
  process.observer().not_simulated(feature);
  throw CommandError(not_simulated(feature));
}

void note_needed_version(std::string_view feature, const ServerProcess& process,
                         const std::function<bool(const VersionTraits&)>& has_feature) {
  using enum RedisVersion;
  std::array versions{redis_6_2, redis_7_0, redis_7_2, redis_8_0, redis_8_4, valkey_8, valkey_9};
  if (process.version().is_valkey()) {
    std::ranges::rotate(versions, std::ranges::find(versions, valkey_8));
  }
  const auto needed = std::ranges::find_if(versions, has_feature, traits_of);
  if (needed != versions.end()) {
    process.observer().needs_version(feature, process.version(), *needed);
  }
}

void note_unknown_command(const Command& command, const ServerProcess& process) {
  const CommandSpec* const container = find_command(command[0]);
  if (container != nullptr && container->name == "client") return;

  if (const CommandSpec* const spec = find_command(command)) {
    const auto has_command = [spec](const VersionTraits& version) {
      return (spec->flags & version.missing_commands) == 0;
    };
    // If this version has the command, the server rejected it only because it is a Sentinel.
    if (has_command(process.version())) return;
    std::string name = to_upper(spec->name);
    std::ranges::replace(name, '|', ' ');
    return note_needed_version(name, process, has_command);
  }

  // Real Redis answers any other name with the same error as this server.
  const bool is_subcommand = container != nullptr && command.size() > 1;
  const std::string name =
      to_lower(command[0]) + (is_subcommand ? "|" + to_lower(command[1]) : std::string());
  if (is_unsimulated_command(name, process.version())) {
    process.observer().not_simulated(command_text(command, is_subcommand ? 2 : 1));
  }
}

std::string command_text(const Command& command, std::size_t words) {
  std::string text = "the command";
  for (std::size_t i = 0; i < std::min(words, command.size()); ++i) {
    text.append(" ").append(truncate_argument(command[i], 32));
  }
  return text;
}

void Execution::status(std::string_view text) {
  reply.type = Reply::Type::status;
  reply.text.assign(text);
}

void Execution::number(std::int64_t value) {
  reply.type = Reply::Type::integer;
  reply.integer = value;
}

void Execution::bulk(std::string_view text) {
  reply.type = Reply::Type::bulk;
  reply.text.assign(text);
}

Reply Execution::score_reply(double score) const {
  return {Reply::Type::real, 0, format_score(score, process.version().shortest_floats)};
}

bool Execution::resp3() const {
  if (in_script) return server.scripts().resp3();
  return session != 0 && server.sessions()[session].resp3;
}

void Execution::error(std::string_view text) {
  reply.type = Reply::Type::error;
  reply.text.assign(text);
}

void Execution::wrong_arity() {
  error("ERR wrong number of arguments for '" + std::string(spec.name) + "' command");
}

std::int64_t Execution::integer(std::size_t index, std::string_view message) const {
  if (const auto parsed = parse_integer(command[index])) return *parsed;
  throw CommandError(message.empty() ? kNotAnInteger : message);
}

std::int64_t Execution::integer_between(std::size_t index, std::int64_t low, std::int64_t high,
                                        std::string_view message) const {
  const std::int64_t value = integer(index, message);
  if (value >= low && value <= high) return value;
  if (!message.empty()) throw CommandError(message);
  throw CommandError("ERR value is out of range, value must between " + std::to_string(low) +
                     " and " + std::to_string(high));
}

std::int64_t Execution::integer32(std::size_t index, std::string_view message) const {
  using Limits = std::numeric_limits<std::int32_t>;
  return integer_between(index, Limits::min(), Limits::max(), message);
}

std::int64_t Execution::non_negative(std::size_t index, std::string_view message) const {
  if (message.empty()) message = "ERR value is out of range, must be positive";
  return integer_between(index, 0, std::numeric_limits<std::int64_t>::max(), message);
}

std::int64_t Execution::timeout_ms(std::size_t index) const {
  const std::int64_t timeout = integer(index, "ERR timeout is not an integer or out of range");
  if (timeout < 0) throw CommandError("ERR timeout is negative");
  return timeout;
}

std::int64_t Execution::deadline_ms(std::size_t index, std::int64_t base_ms, std::int64_t unit_ms,
                                    bool positive) const {
  std::int64_t value = integer(index);
  if ((positive && value <= 0) || __builtin_mul_overflow(value, unit_ms, &value) ||
      __builtin_add_overflow(value, base_ms, &value)) {
    throw CommandError("ERR invalid expire time in '" + std::string(spec.name) + "' command");
  }
  return value;
}

std::size_t Execution::script_key_count(std::string_view message) const {
  const std::int64_t count = integer(2, message);
  if (count < 0) throw CommandError("ERR Number of keys can't be negative");
  if (count <= static_cast<std::int64_t>(size()) - 3) return static_cast<std::size_t>(count);
  throw CommandError("ERR Number of keys can't be greater than number of args");
}

bool Execution::has_valid_flush_mode(std::size_t index) const {
  if (size() != index + 1) return size() == index;
  return equals_lowercase(command[index], "async") || equals_lowercase(command[index], "sync");
}

Entry* Execution::find(std::string_view key, ValueType type) {
  Entry* entry = data.find(key);
  check_type(entry, type);
  return entry;
}

Entry* Execution::read(std::string_view key, ValueType type) {
  Entry* entry = data.read(key);
  check_type(entry, type);
  return entry;
}

Entry& Execution::find_or_create(std::string_view key, ValueType type) {
  Entry* entry = find(key, type);
  return entry != nullptr ? *entry : data.find_or_create(key, type);
}

void Execution::delete_key(Entry& entry) {
  data.remove(entry);
  data.signal_modified(entry, EventClass::generic, "del");
  if (Command* effect = propagate_as()) effect->add("DEL").add(entry.name);
}

void Execution::check_type(const Entry* entry, ValueType type) {
  if (entry == nullptr || entry->value.type == type) return;
  throw CommandError("WRONGTYPE Operation against a key holding the wrong kind of value");
}

Session& Execution::client() { return server.sessions()[session]; }

void Execution::check_client_name(std::string_view name) {
  for (const char byte : name) {
    if (byte >= '!' && byte <= '~') continue;
    throw CommandError("ERR Client names cannot contain spaces, newlines or special characters.");
  }
}

void Execution::propagate_verbatim(std::int64_t changes) {
  if (Command* effect = propagate_as(changes)) *effect = command;
}

Command* Execution::propagate_as(std::int64_t changes) {
  // Redis does not count a list pop that serves a blocked client as a change.
  if (!server.blocked_clients().is_serving_list()) server.disk().changed(changes);
  Propagation& propagation = data.propagation();
  return propagation.wanted() ? &propagation.add() : nullptr;
}

}  // namespace holdfast::sim::redis
