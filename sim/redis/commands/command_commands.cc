// COMMAND and its subcommands.
#include <utility>
#include <vector>

#include "sim/redis/commands/command.h"

namespace holdfast::sim::redis {

namespace {

// The flags are in the order in which Redis lists them.
constexpr std::pair<std::uint32_t, std::string_view> kCommandFlagNames[] = {
    {kWrites, "write"},
    {kReads, "readonly"},
    {kDenyOom, "denyoom"},
    {kAdmin, "admin"},
    {kPubSub, "pubsub"},
    {kNoScript, "noscript"},
    {kBlocking, "blocking"},
    {kLoading, "loading"},
    {kStale, "stale"},
    {kSkipsMonitor, "skip_monitor"},
    {kExec, "skip_slowlog"},
    {kFast, "fast"},
    {kNoAuth, "no_auth"},
    {kScript, "no_mandatory_keys"},
    {kNoMulti, "no_multi"},
    {kAllowBusy, "allow_busy"},
    {kMovableKeys, "movablekeys"}};

// Returns the six fields that every Redis version has and that cluster clients use for routing.
// ACL categories, tips, key specifications and subcommands are omitted.
Reply describe(const CommandSpec& spec) {
  Reply flags{.type = Reply::Type::set};
  for (const auto& [flag, name] : kCommandFlagNames) {
    if ((spec.flags & flag) != 0) flags.elements.push_back(Reply::status(name));
  }
  return Reply::array({Reply::bulk(spec.name), Reply::number(spec.arity), flags,
                       Reply::number(spec.first_key), Reply::number(spec.last_key),
                       Reply::number(spec.key_step)});
}

std::vector<const CommandSpec*> known_commands(const Execution& run) {
  std::vector<const CommandSpec*> known;
  for (const CommandSpec* spec : all_commands()) {
    const bool is_subcommand = spec->name.find('|') != std::string_view::npos;
    const CommandSpec* const supported = run.process.if_supported(spec);
    if (!is_subcommand && supported != nullptr) known.push_back(supported);
  }
  return known;
}

void all(Execution& run) {
  run.array();
  for (const CommandSpec* spec : known_commands(run)) {
    run.reply.elements.push_back(describe(*spec));
  }
}

void count(Execution& run) { run.number(static_cast<std::int64_t>(known_commands(run).size())); }

void command_info(Execution& run) {
  if (run.size() == 2) return all(run);
  run.array();
  for (std::size_t i = 2; i < run.size(); ++i) {
    const CommandSpec* spec = run.process.if_supported(find_command(run[i]));
    run.reply.elements.push_back(spec == nullptr ? Reply() : describe(*spec));
  }
}

// Replies with an empty map: the simulator has no command documentation.
void docs(Execution& run) { run.map(); }

void command_list(Execution& run) {
  if (run.size() > 2) run.reject_unsimulated("COMMAND LIST FILTERBY");
  run.array();
  for (const CommandSpec* spec : all_commands()) {
    if (run.process.if_supported(spec) != nullptr) run.element(spec->name);
  }
}

void getkeys(Execution& run) {
  Command command;
  for (std::size_t i = 2; i < run.size(); ++i) command.add(run[i]);
  const CommandSpec* spec = run.process.if_supported(find_command(command));
  if (spec == nullptr) return run.error("ERR Invalid command specified");
  if (!has_keys(*spec) || (spec->flags & kPubSub) != 0) {
    return run.error("ERR The command has no key arguments");
  }
  if (!has_valid_arity(*spec, command.size())) {
    return run.error("ERR Invalid number of arguments specified for command");
  }
  run.array();
  for_each_key(*spec, command, [&](std::string_view key) { run.element(key); });
  // ZINTERSTORE needs a destination and at least one input. A script may have no keys.
  const bool needs_inputs = (spec->flags & kMovableKeys) != 0 && (spec->flags & kScript) == 0;
  if (needs_inputs && run.reply.elements.size() < (spec->first_key != 0 ? 2U : 1U)) {
    run.error("ERR Invalid arguments specified for command");
  }
}

constexpr std::uint32_t kIntrospection = kLoading | kStale;
constexpr CommandSpec kCommandCommands[] = {
    {"command", -1, kContainer | kIntrospection, 0, 0, 0, all},
    {"command|count", 2, kIntrospection, 0, 0, 0, count},
    {"command|info", -2, kIntrospection, 0, 0, 0, command_info},
    {"command|docs", -2, kIntrospection | kSince70, 0, 0, 0, docs},
    {"command|list", -2, kIntrospection | kSince70, 0, 0, 0, command_list},
    {"command|getkeys", -4, kIntrospection, 0, 0, 0, getkeys},
};

}  // namespace

std::span<const CommandSpec> command_commands() { return kCommandCommands; }

}  // namespace holdfast::sim::redis
