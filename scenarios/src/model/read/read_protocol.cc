// Reads lock protocols. See scenarios/docs/protocols.md.
#include <algorithm>
#include <cctype>

#include "reports/history/history.h"
#include "scenarios/src/model/json/fields.h"
#include "scenarios/src/model/protocol_variables.h"
#include "scenarios/src/model/read/read.h"

namespace holdfast::model {
namespace {

constexpr std::int64_t kMaxCleanupTries = 10;

// Rejects unknown $variables, which would otherwise be sent to the server literally.
void check_variables(std::string_view text, const Origin& origin, Errors& errors) {
  const auto is_letter = [](unsigned char c) { return std::isalpha(c) != 0; };
  for (auto at = text.find('$'); at < text.size(); at = text.find('$', at + 1)) {
    std::string_view rest = text.substr(at);
    if (take_variable(rest) && (rest.empty() || !is_letter(static_cast<unsigned char>(rest[0])))) {
      continue;
    }

    // Report the word after the "$". A "$" without a word is an ordinary character.
    rest = text.substr(at + 1);
    const auto end = std::ranges::find_if_not(
        rest, [&](unsigned char c) { return is_letter(c) || c == '_' || c == '{'; });
    if (end == rest.begin()) continue;
    check_known('$' + std::string(rest.begin(), end),
                {kVariableNames.begin(), kVariableNames.end()}, "protocol variable", origin,
                errors);
  }
}

// Checks the variables of a step. Lua source has its own uses for "$" and is sent unchanged.
void check_variables(const ProtocolStep& step, const Origin& origin, Errors& errors) {
  for (std::size_t i = 0; i < step.send.size(); ++i) {
    const bool is_lua = i == 1 && (step.send[0] == "EVAL" || step.send[0] == "eval");
    if (!is_lua) {
      check_variables(step.send[i], origin, errors);
      continue;
    }

    for (const std::string_view name : kVariableNames) {
      if (step.send[i].find(name) == std::string::npos) continue;
      errors.add(origin, "a script cannot contain {}; pass it in KEYS or ARGV", name);
    }
  }
}

ProtocolStep read_script(const Value& value, Errors& errors) {
  Fields fields(value, keys::script, errors);
  std::string script;
  std::vector<std::string> keys{"$key"};
  std::vector<std::string> args{"$token"};
  fields.read("script", script);
  fields.read("keys", keys);
  fields.read("args", args);

  ProtocolStep step;
  step.send = {"EVAL", script, std::to_string(keys.size())};
  step.send.insert(step.send.end(), keys.begin(), keys.end());
  step.send.insert(step.send.end(), args.begin(), args.end());
  return step;
}

ProtocolStep read_command(const Value& value, Errors& errors) {
  Fields fields(value, keys::command, errors);
  ProtocolStep step;
  fields.read("send", step.send);
  fields.reject_if(step.send.empty(), "send",
                   R"(must be a command, as in ["SET", "$key", "$token"])");

  return step;
}

// Returns the text of the step's "expect", with null as "nil", or nothing if any reply will do.
std::optional<std::string> read_expected_reply(const Value& step, Errors& errors) {
  const Value* expect = step.find("expect");
  if (expect == nullptr) return std::nullopt;
  if (expect->type == Value::Type::null) return "nil";
  if (expect->type == Value::Type::integer) return std::to_string(expect->integer);

  if (expect->type != Value::Type::string) {
    errors.add(expect->origin, "\"expect\" must be a string, an integer or null, not {}",
               describe(*expect));
  }
  check_variables(expect->text, expect->origin, errors);
  return expect->text;
}

// Reads the commands and scripts under `key`. Returns no steps if the key is absent.
std::vector<ProtocolStep> read_steps(Fields& fields, std::string_view key, Errors& errors) {
  std::vector<ProtocolStep> steps;
  const Value* value = fields.find(key);
  if (value == nullptr) return steps;
  if (value->type != Value::Type::array || value->items.empty()) {
    errors.add(value->origin, "\"{}\" must be an array of at least one step, not {}", key,
               value->type == Value::Type::array ? "an empty one" : describe(*value));
    return steps;
  }

  for (const Value& item : value->items) {
    ProtocolStep step =
        item.find("script") != nullptr ? read_script(item, errors) : read_command(item, errors);
    check_variables(step, item.origin, errors);
    step.expect = read_expected_reply(item, errors);
    steps.push_back(std::move(step));
  }
  return steps;
}

// Checks the keys that depend on each other.
void check_protocol(Fields& fields, const Protocol& protocol) {
  const std::string& key = protocol.stored_at;
  if (fields.has("stored_at") && history::key_patterns(key).empty()) {
    fields.error("stored_at",
                 "\"stored_at\" is \"{}\"; it must contain $key as its "
                 "only variable, as in \"lock:$key\"",
                 key);
  }

  fields.reject_if(protocol.sequential && !protocol.quorum, "sequential",
                   "requires \"quorum\": true");
  fields.reject_if(!fields.has("every"), "renew", "needs \"every\", the time between two renewals");
  for (const std::string_view option : {"every", "renew_after_error"}) {
    fields.reject_if(!fields.has("renew"), option, "requires \"renew\"");
  }
}

// Reads the steps of a reader, who renews and releases as a writer does unless the file says how.
void read_reader_steps(Fields& fields, Protocol& protocol, Errors& errors) {
  protocol.read_acquire = read_steps(fields, "read_acquire", errors);
  protocol.read_renew = read_steps(fields, "read_renew", errors);
  protocol.read_release = read_steps(fields, "read_release", errors);

  if (!fields.has("read_acquire")) {
    for (const std::string_view key : {"read_renew", "read_release"}) {
      fields.reject(key, R"(requires "read_acquire")");
    }
    return;
  }
  fields.reject_if(!fields.has("renew"), "read_renew", R"(requires "renew")");
  if (protocol.read_renew.empty()) protocol.read_renew = protocol.renew;
  if (protocol.read_release.empty()) protocol.read_release = protocol.release;
}

}  // namespace

Protocol read_protocol(const Value& value, Errors& errors) {
  Protocol protocol;
  protocol.origin = value.origin;
  Fields fields(value, keys::protocol, errors);

  // Of these keys, only the name is kept. The others are only validated.
  std::int64_t version = 1;
  std::string text;
  std::vector<std::string> texts;
  fields.read("holdfast-protocol", version, 1, 1);
  fields.read("name", protocol.name);
  fields.read("description", text);
  fields.read("$schema", text);
  fields.read("source", texts);

  fields.read("lease", protocol.lease, LowerBound::above_zero);
  fields.read("claim", protocol.claim, kClaimNames);
  fields.read("token", protocol.token, kTokenKindNames);
  fields.read("stored_at", protocol.stored_at);
  fields.read("quorum", protocol.quorum);
  fields.read("sequential", protocol.sequential);
  fields.read("check_elapsed", protocol.check_elapsed);
  fields.read("clock", protocol.clock, kProtocolClockNames);
  fields.read("cleanup_tries", protocol.cleanup_tries, 0, kMaxCleanupTries);
  fields.read("every", protocol.every, LowerBound::above_zero);
  fields.read("renew_after_error", protocol.renew_after_error);
  fields.read("reconnect", protocol.reconnect);

  protocol.acquire = read_steps(fields, "acquire", errors);
  protocol.renew = read_steps(fields, "renew", errors);
  protocol.release = read_steps(fields, "release", errors);
  read_reader_steps(fields, protocol, errors);
  check_protocol(fields, protocol);
  return protocol;
}

}  // namespace holdfast::model
