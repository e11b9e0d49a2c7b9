// Helpers for command handlers: replies, argument parsing, key lookup and propagation.
#include <limits>
#include <utility>

#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/float_text.h"
#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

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

void Execution::real(double value) {
  reply.type = Reply::Type::real;
  reply.text.assign(ScoreText(value).view());
}

void Execution::real_element(double value) {
  Reply& element = reply.elements.emplace_back();
  element.type = Reply::Type::real;
  element.text.assign(ScoreText(value).view());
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

void Execution::invalid_expire() {
  error("ERR invalid expire time in '" + std::string(spec.name) + "' command");
}

bool Execution::integer(std::size_t index, std::int64_t& value) {
  const auto parsed = parse_integer(command[index]);
  if (!parsed) {
    not_an_integer();
    return false;
  }
  value = *parsed;
  return true;
}

bool Execution::integer_between(std::size_t index, std::int64_t low, std::int64_t high,
                                std::int64_t& value, std::string_view message) {
  const auto parsed = parse_integer(command[index]);
  const bool inside = parsed && *parsed >= low && *parsed <= high;
  if (inside) {
    value = *parsed;
  } else if (!message.empty()) {
    error(message);
  } else if (!parsed) {
    not_an_integer();
  } else {
    error("ERR value is out of range, value must between " + std::to_string(low) + " and " +
          std::to_string(high));
  }
  return inside;
}

bool Execution::integer32(std::size_t index, std::int64_t& value, std::string_view message) {
  using Limits = std::numeric_limits<std::int32_t>;
  return integer_between(index, Limits::min(), Limits::max(), value, message);
}

bool Execution::find(std::string_view key, ValueType type, Entry*& entry) {
  entry = data.find(key);
  return check_type(entry, type);
}

bool Execution::read(std::string_view key, ValueType type, Entry*& entry) {
  entry = data.read(key);
  return check_type(entry, type);
}

bool Execution::check_type(const Entry* entry, ValueType type) {
  if (entry == nullptr || entry->value.type == type) return true;
  error("WRONGTYPE Operation against a key holding the wrong kind of value");
  return false;
}

Session& Execution::client() { return server.sessions()[session]; }

bool Execution::check_client_name(std::string_view name) {
  for (const char byte : name) {
    if (byte >= '!' && byte <= '~') continue;
    error("ERR Client names cannot contain spaces, newlines or special characters.");
    return false;
  }
  return true;
}

void Execution::propagate_verbatim(std::int64_t changes) {
  if (Command* effect = propagate_as(changes)) *effect = command;
}

Command* Execution::propagate_as(std::int64_t changes) {
  // Redis does not count a list pop that serves a blocked client as a change.
  if (!server.blocked_clients().is_serving_list()) server.disk().changed(changes);
  Propagation& propagation = server.propagation();
  return propagation.wanted() ? &propagation.add() : nullptr;
}

}  // namespace holdfast::sim::redis
