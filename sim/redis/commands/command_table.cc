// Case-insensitive command lookup, and the errors for unknown commands.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include <holdfast/detail/assert.h>

#include "sim/redis/commands/command.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

constexpr std::array kTables = {
    blocking_commands,
    client_commands,
    client_kill_commands,
    cluster_commands,
    command_commands,
    config_commands,
    connection_commands,
    debug_commands,
    dump_commands,
    field_ttl_commands,
    function_commands,
    hash_commands,
    info_commands,
    key_commands,
    list_commands,
    persistence_commands,
    pubsub_commands,
    replication_commands,
    script_commands,
    server_commands,
    set_commands,
    sorted_set_commands,
    sorted_set_range_commands,
    stream_commands,
    string_commands,
    tracking_commands,
    transaction_commands,
    ttl_commands,
    zinterstore_commands,
};

class CommandTable {
 public:
  CommandTable() {
    for (const auto table : kTables) {
      for (const CommandSpec& spec : table()) {
        add(spec);
        commands_.push_back(&spec);
      }
    }
    std::sort(commands_.begin(), commands_.end(),
              [](const auto* left, const auto* right) { return left->name < right->name; });
  }

  const CommandSpec* find(std::string_view name) const {
    for (std::size_t at = home_slot(name); slots_[at] != nullptr; at = (at + 1) % kSlots) {
      if (equals_lowercase(name, slots_[at]->name)) return slots_[at];
    }
    return nullptr;
  }
  std::span<const CommandSpec* const> commands() const { return commands_; }

 private:
  static constexpr std::size_t kSlots = 1024;

  static std::size_t home_slot(std::string_view name) {
    constexpr unsigned kLowerCaseBit = 0x20;
    std::uint32_t hash = 2166136261U;
    for (const char byte : name) {
      hash = (hash ^ (static_cast<unsigned char>(byte) | kLowerCaseBit)) * 16777619U;
    }
    return (hash ^ (hash >> 15)) % kSlots;
  }

  void add(const CommandSpec& spec) {
    HOLDFAST_CHECK(commands_.size() + 1 < kSlots && find(spec.name) == nullptr);
    std::size_t at = home_slot(spec.name);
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

std::string unknown_subcommand(const Command& command, std::string_view container,
                               const VersionTraits& version) {
  if (equals_lowercase(command[1], "help")) return not_simulated("HELP subcommands");
  std::string text = version.legacy_error_texts
                         ? "ERR Unknown subcommand or wrong number of arguments for '"
                         : "ERR unknown subcommand '";
  text.append(truncate_argument(command[1], 128)).append("'. Try ");
  return text.append(to_upper(container)).append(" HELP.");
}

}  // namespace

const CommandSpec* find_command(std::string_view name) { return table().find(name); }

const CommandSpec* find_command(const Command& command) {
  // A client cannot call a subcommand by its table name, such as "config|get".
  if (command[0].find('|') != std::string_view::npos) return nullptr;
  const CommandSpec* spec = table().find(command[0]);
  if (spec == nullptr || (spec->flags & kContainer) == 0 || command.size() < 2) return spec;
  return table().find(std::string(spec->name).append("|").append(command[1]));
}

std::span<const CommandSpec* const> all_commands() { return table().commands(); }

std::string unknown_command(const Command& command, const CommandSpec* container,
                            const VersionTraits& version) {
  std::string text;
  const bool has_subcommands = container != nullptr && (container->flags & kContainer) != 0;
  if (has_subcommands && (container->flags & version.missing_commands) == 0) {
    text = unknown_subcommand(command, container->name, version);
  } else {
    const std::string_view quote = version.legacy_error_texts ? "`" : "'";
    const std::string_view separator = version.legacy_error_texts ? "`, " : "' ";
    text.append("ERR unknown command ").append(quote).append(truncate_argument(command[0], 128));
    text.append(quote).append(", with args beginning with: ");
    std::string arguments;
    for (std::size_t i = 1; i < command.size() && arguments.size() < 128; ++i) {
      const std::size_t max_length = 128 - arguments.size();
      arguments.append(quote).append(truncate_argument(command[i], max_length)).append(separator);
    }
    text.append(arguments);
  }
  for (char& byte : text) {
    if (byte == '\r' || byte == '\n') byte = ' ';
  }
  return text;
}

}  // namespace holdfast::sim::redis
