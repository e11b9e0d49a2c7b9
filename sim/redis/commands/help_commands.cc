// HELP of the commands that have subcommands: which they are.
#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

void list_subcommands(Execution& run) {
  const std::string_view container = run.spec.name.substr(0, run.spec.name.find('|'));
  run.array();
  const auto line = [&run](std::string_view text) {
    run.reply.elements.push_back(Reply::status(text));
  };
  line(uppered(container) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  for (const CommandSpec* spec : subcommands_of(container)) {
    const bool is_here = run.server.if_supported(spec) != nullptr && spec != &run.spec;
    if (is_here) line(uppered(spec->name.substr(container.size() + 1)));
  }
  line("HELP");
  line("    Prints this help.");
}

namespace {

constexpr std::uint32_t kHelpFlags = kLoading | kStale;
constexpr CommandSpec kHelpCommands[] = {
    {"acl|help", 2, kHelpFlags, 0, 0, 0, list_subcommands},
    {"client|help", 2, kHelpFlags, 0, 0, 0, list_subcommands},
    {"command|help", 2, kHelpFlags, 0, 0, 0, list_subcommands},
    {"config|help", 2, kHelpFlags, 0, 0, 0, list_subcommands},
    {"function|help", 2, kHelpFlags | kSince70, 0, 0, 0, list_subcommands},
    {"latency|help", 2, kHelpFlags, 0, 0, 0, list_subcommands},
    {"memory|help", 2, kHelpFlags, 0, 0, 0, list_subcommands},
    {"module|help", 2, kHelpFlags, 0, 0, 0, list_subcommands},
    {"pubsub|help", 2, kHelpFlags, 0, 0, 0, list_subcommands},
    {"script|help", 2, kHelpFlags, 0, 0, 0, list_subcommands},
    {"slowlog|help", 2, kHelpFlags, 0, 0, 0, list_subcommands},
};

}  // namespace

std::span<const CommandSpec> help_commands() { return kHelpCommands; }

}  // namespace holdfast::sim::redis
