// COMMAND: the command table as clients ask for it.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/command_words.h"
#include "sim/redis/commands/key_use.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/glob.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

std::vector<const CommandSpec*> known_subcommands(const Execution& run, const CommandSpec& spec) {
  if ((spec.flags & kContainer) == 0) return {};
  std::vector<const CommandSpec*> subcommands = subcommands_of(spec.name);
  std::erase_if(subcommands, [&run](const CommandSpec* each) { return !run.server.if_supported(each); });
  return subcommands;
}

// Redis 6.2 ends with the categories.
Reply describe(const Execution& run, const CommandSpec& spec) {
  Reply answer = Reply::array({Reply::bulk(spec.name), Reply::number(spec.arity), flags_of(spec),
                               Reply::number(spec.first_key), Reply::number(spec.last_key),
                               Reply::number(spec.key_step), categories_of(spec)});
  if ((run.server.version().missing_commands & kSince70) != 0) return answer;
  Reply subcommands;
  subcommands.type = Reply::Type::set;
  for (const CommandSpec* each : known_subcommands(run, spec)) {
    subcommands.elements.push_back(describe(run, *each));
  }
  answer.elements.push_back(tips_of(spec));
  answer.elements.push_back(key_specifications(spec));
  answer.elements.push_back(std::move(subcommands));
  return answer;
}

std::vector<const CommandSpec*> known_commands(const Execution& run) {
  std::vector<const CommandSpec*> known;
  for (const CommandSpec* spec : all_commands()) {
    if (run.server.if_supported(spec) != nullptr) known.push_back(spec);
  }
  return known;
}

void all(Execution& run) {
  run.array();
  for (const CommandSpec* spec : known_commands(run)) {
    run.reply.elements.push_back(describe(run, *spec));
  }
}

void count(Execution& run) { run.number(static_cast<std::int64_t>(known_commands(run).size())); }

void command_info(Execution& run) {
  if (run.size() == 2) return all(run);
  run.array();
  for (std::size_t i = 2; i < run.size(); ++i) {
    const CommandSpec* spec = run.server.if_supported(find_command(run[i]));
    run.reply.elements.push_back(spec == nullptr ? Reply() : describe(run, *spec));
  }
}

// No texts: as for commands that nobody has documented.
void docs(Execution& run) { run.reply.type = Reply::Type::map; }

bool is_in_category(const CommandSpec& spec, std::string_view name) {
  const Reply categories = categories_of(spec);
  return std::any_of(
      categories.elements.begin(), categories.elements.end(),
      [name](const Reply& category) { return same_word(category.text.substr(1), name); });
}

// LIST [FILTERBY (PATTERN pattern | ACLCAT category | MODULE name)], subcommands included.
void command_list(Execution& run) {
  const bool filtered = run.size() == 5 && same_word(run[2], "filterby");
  const bool by_pattern = filtered && same_word(run[3], "pattern");
  const bool by_category = filtered && same_word(run[3], "aclcat");
  const bool by_module = filtered && same_word(run[3], "module");
  if (run.size() != 2 && !by_pattern && !by_category && !by_module) return run.syntax_error();
  run.array();
  const auto show = [&](const CommandSpec& spec) {
    if (by_module || (by_pattern && !matches_glob(run[4], spec.name))) return;
    if (!by_category || is_in_category(spec, run[4])) run.element(spec.name);
  };
  for (const CommandSpec* spec : known_commands(run)) {
    show(*spec);
    for (const CommandSpec* subcommand : known_subcommands(run, *spec)) show(*subcommand);
  }
}

void show_keys(Execution& run, bool with_flags) {
  Command command;
  for (std::size_t i = 2; i < run.size(); ++i) command.add(run[i]);
  const CommandSpec* spec = run.server.if_supported(find_command(command));
  if (spec == nullptr) return run.error("ERR Invalid command specified");
  if (!names_keys(*spec) || key_use(*spec, command, 0) == "not_key") {
    return run.error("ERR The command has no key arguments");
  }
  if (!fits_arity(*spec, command.size())) {
    return run.error("ERR Invalid number of arguments specified for command");
  }
  run.array();
  each_key(*spec, command, [&](std::string_view key) {
    if (!with_flags) return run.element(key);
    const std::string_view use = key_use(*spec, command, run.reply.elements.size());
    run.reply.elements.push_back(Reply::array({Reply::bulk(key), key_flags(use)}));
  });
  // Fewer than it must have: it counts them wrongly. Scripts may have none.
  const std::size_t uncounted = spec->first_key == 0 ? 0 : 1;
  const bool counts = (spec->flags & (kCountsKeysFirst | kCountsKeysSecond)) != 0;
  if (counts && (spec->flags & kScript) == 0 && run.reply.elements.size() <= uncounted) {
    run.error("ERR Invalid arguments specified for command");
  }
}
void getkeys(Execution& run) { show_keys(run, false); }
void getkeysandflags(Execution& run) { show_keys(run, true); }

constexpr std::uint32_t kIntrospection = kLoading | kStale;
constexpr CommandSpec kCommandCommands[] = {
    {"command", -1, kContainer | kIntrospection, 0, 0, 0, all},
    {"command|count", 2, kIntrospection, 0, 0, 0, count},
    {"command|info", -2, kIntrospection, 0, 0, 0, command_info},
    {"command|docs", -2, kIntrospection | kSince70, 0, 0, 0, docs},
    {"command|list", -2, kIntrospection | kSince70, 0, 0, 0, command_list},
    {"command|getkeys", -4, kIntrospection, 0, 0, 0, getkeys},
    {"command|getkeysandflags", -4, kIntrospection | kSince70, 0, 0, 0, getkeysandflags},
};

}  // namespace

std::span<const CommandSpec> command_commands() { return kCommandCommands; }

}  // namespace holdfast::sim::redis
