// Finding a command by its name in any letter case.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "sim/redis/commands/command.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

constexpr std::array kTables = {string_commands,
                                key_commands,
                                string_part_commands,
                                compare_commands,
                                key_move_commands,
                                object_commands,
                                list_move_commands,
                                set_commands,
                                set_algebra_commands,
                                sorted_set_commands,
                                sorted_set_range_commands,
                                sorted_set_algebra_commands,
                                multi_pop_commands,
                                ttl_commands,
                                hash_commands,
                                list_commands,
                                database_commands,
                                blocking_commands,
                                connection_commands,
                                client_commands,
                                client_kill_commands,
                                tracking_commands,
                                transaction_commands,
                                pubsub_commands,
                                config_commands,
                                command_commands,
                                server_commands,
                                script_commands,
                                function_commands,
                                bit_commands,
                                bitfield_commands,
                                lcs_commands,
                                sort_commands,
                                dump_commands,
                                debug_commands,
                                persistence_commands,
                                diagnosis_commands,
                                info_commands,
                                cluster_commands,
                                absent_commands,
                                help_commands,
                                sync_commands,
                                replication_commands};

class CommandTable {
 public:
  CommandTable() {
    for (const auto table : kTables) {
      for (const CommandSpec& spec : table()) {
        add(spec);
        if (spec.name.find('|') == std::string_view::npos) commands_.push_back(&spec);
      }
    }
    std::sort(commands_.begin(), commands_.end(),
              [](const auto* left, const auto* right) { return left->name < right->name; });
  }

  const CommandSpec* find(std::string_view name) const {
    for (std::size_t at = start(name); slots_[at] != nullptr; at = (at + 1) % kSlots) {
      if (same_word(name, slots_[at]->name)) return slots_[at];
    }
    return nullptr;
  }
  std::span<const CommandSpec* const> commands() const { return commands_; }

 private:
  static constexpr std::size_t kSlots = 1024;

  static std::size_t start(std::string_view name) {
    constexpr unsigned kSmall = 0x20;  // the bit that makes a capital small
    std::uint32_t hash = 2166136261U;
    for (const char letter : name) {
      hash = (hash ^ (static_cast<unsigned char>(letter) | kSmall)) * 16777619U;
    }
    return (hash ^ (hash >> 15)) % kSlots;
  }

  void add(const CommandSpec& spec) {
    std::size_t at = start(spec.name);
    while (slots_[at] != nullptr) at = (at + 1) % kSlots;
    slots_[at] = &spec;
  }

  std::array<const CommandSpec*, kSlots> slots_{};
  std::vector<const CommandSpec*> commands_;
};

const CommandTable& table() {
  static const CommandTable commands;
  return commands;
}

// FIDELITY 7: cut at 128, line ends become spaces.
std::string unknown_subcommand(const Command& command, std::string_view container,
                               const VersionTraits& version) {
  std::string text = version.legacy_error_texts
                         ? "ERR Unknown subcommand or wrong number of arguments for '"
                         : "ERR unknown subcommand '";
  text.append(shown_word(command[1], 128)).append("'. Try ");
  return text.append(uppered(container)).append(" HELP.");
}

}  // namespace

const CommandSpec* find_command(std::string_view name) { return table().find(name); }

const CommandSpec* find_command(const Command& command) {
  if (command[0].find('|') != std::string_view::npos) return nullptr;  // a subcommand's name
  const CommandSpec* spec = table().find(command[0]);
  if (spec == nullptr || (spec->flags & kContainer) == 0 || command.size() < 2) return spec;
  return table().find(std::string(spec->name).append("|").append(command[1]));
}

std::span<const CommandSpec* const> all_commands() { return table().commands(); }

std::vector<const CommandSpec*> subcommands_of(std::string_view container) {
  std::vector<const CommandSpec*> found;
  for (const auto each : kTables) {
    for (const CommandSpec& spec : each()) {
      const std::string_view name = spec.name;
      const bool is_inside = name.size() > container.size() && name.starts_with(container) &&
                             name[container.size()] == '|';
      if (is_inside) found.push_back(&spec);
    }
  }
  return found;
}

std::string unknown_command(const Command& command, const CommandSpec* container,
                            const VersionTraits& version) {
  std::string text;
  const bool has_subcommands = container != nullptr && (container->flags & kContainer) != 0;
  if (has_subcommands && (container->flags & version.missing_commands) == 0) {
    text = unknown_subcommand(command, container->name, version);
  } else {
    const std::string_view quote = version.legacy_error_texts ? "`" : "'";
    const std::string_view between = version.legacy_error_texts ? "`, " : "' ";
    text.append("ERR unknown command ").append(quote).append(shown_word(command[0], 128));
    text.append(quote).append(", with args beginning with: ");
    std::string arguments;
    for (std::size_t i = 1; i < command.size() && arguments.size() < 128; ++i) {
      const std::size_t room = 128 - arguments.size();
      arguments.append(quote).append(shown_word(command[i], room)).append(between);
    }
    text.append(arguments);
  }
  for (char& letter : text) {
    if (letter == '\r' || letter == '\n') letter = ' ';
  }
  return text;
}

}  // namespace holdfast::sim::redis
