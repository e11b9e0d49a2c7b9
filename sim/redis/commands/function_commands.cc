// Redis Functions: FUNCTION, FCALL and FCALL_RO.
#include <string>
#include <utility>
#include <vector>

#include "sim/redis/commands/command.h"
#include "sim/redis/scripting/functions.h"
#include "sim/redis/scripting/shebang.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/glob.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void load(Execution& run) {
  const bool replace = run.size() == 4 && equals_lowercase(run[2], "replace");
  if (run.size() > 3 && !replace) {
    return run.error("ERR Unknown option given: " + std::string(run[2]));
  }
  std::string name;
  const std::string error = run.server.scripts().load_library(run[run.size() - 1], replace, name);
  if (!error.empty()) return run.error(error);
  run.propagate_verbatim();
  run.bulk(name);
}

void remove(Execution& run) {
  if (!run.server.scripts().erase_library(run[2])) return run.error("ERR Library not found");
  run.propagate_verbatim();
  run.ok();
}

void flush(Execution& run) {
  if (run.size() > 3) {
    return run.error("ERR unknown subcommand or wrong number of arguments for '" +
                     std::string(run[1]) + "'. Try FUNCTION HELP.");
  }
  if (!run.has_valid_flush_mode(2)) {
    return run.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  run.server.scripts().clear_libraries();
  run.propagate_verbatim();
  run.ok();
}

Reply map_of(std::vector<Reply> elements) {
  return {.type = Reply::Type::map, .elements = std::move(elements)};
}

Reply describe(const Script& function) {
  Reply flags{.type = Reply::Type::set};
  for (const std::string_view name : script_flag_names(function.flags)) {
    flags.elements.push_back(Reply::status(name));
  }
  return map_of({Reply::bulk("name"), Reply::bulk(function.sha), Reply::bulk("description"),
                 function.description ? Reply::bulk(*function.description) : Reply(),
                 Reply::bulk("flags"), std::move(flags)});
}

// Implements FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE]. The pattern ignores case.
void function_list(Execution& run) {
  std::string pattern;
  bool with_code = false;
  for (std::size_t i = 2; i < run.size(); ++i) {
    if (!with_code && equals_lowercase(run[i], "withcode")) {
      with_code = true;
    } else if (pattern.empty() && equals_lowercase(run[i], "libraryname")) {
      if (++i == run.size()) return run.error("ERR library name argument was not given");
      pattern = to_upper(run[i]);
    } else {
      return run.error("ERR Unknown argument " + std::string(run[i]));
    }
  }
  run.array();
  for (const auto& [name, library] : run.server.scripts().functions().all()) {
    if (!pattern.empty() && !matches_glob(pattern, to_upper(name))) continue;
    Reply functions = Reply::array({});
    for (const auto& [function, script] : library.functions) {
      functions.elements.push_back(describe(script));
    }
    Reply description =
        map_of({Reply::bulk("library_name"), Reply::bulk(name), Reply::bulk("engine"),
                Reply::bulk("LUA"), Reply::bulk("functions"), std::move(functions)});
    if (with_code) {
      description.elements.push_back(Reply::bulk("library_code"));
      description.elements.push_back(Reply::bulk(library.code));
    }
    run.reply.elements.push_back(std::move(description));
  }
}

// Describes the running function for FUNCTION STATS.
Reply describe_running(const Execution& run) {
  const ScriptEngine& scripts = run.server.scripts();
  Reply command = Reply::array({});
  for (std::size_t i = 0; i < scripts.caller().command.size(); ++i) {
    command.elements.push_back(Reply::bulk(scripts.caller().command[i]));
  }
  const Duration elapsed = run.server.slow_script().elapsed();
  return map_of({Reply::bulk("name"), Reply::bulk(scripts.running().sha), Reply::bulk("command"),
                 std::move(command), Reply::bulk("duration_ms"),
                 Reply::number(elapsed / std::chrono::milliseconds(1))});
}

void stats(Execution& run) {
  const bool busy = run.server.scripts().is_slow();
  if (busy && !run.server.scripts().running().is_function) {
    return run.error(run.server.scripts().busy_error());
  }
  const FunctionLibraries& functions = run.server.scripts().functions();
  Reply lua = map_of({Reply::bulk("libraries_count"),
                      Reply::number(static_cast<std::int64_t>(functions.all().size())),
                      Reply::bulk("functions_count"),
                      Reply::number(static_cast<std::int64_t>(functions.functions()))});
  run.reply = map_of({Reply::bulk("running_script"), busy ? describe_running(run) : Reply(),
                      Reply::bulk("engines"), map_of({Reply::bulk("LUA"), std::move(lua)})});
}

constexpr std::uint32_t kLibraryWriteFlags = kWrites | kNoScript | kSince70;
constexpr CommandSpec kFunctionCommands[] = {
    {"function", -2, kContainer | kSince70, 0, 0, 0, nullptr},
    {"function|load", -3, kLibraryWriteFlags | kDenyOom, 0, 0, 0, load},
    {"function|delete", 3, kLibraryWriteFlags, 0, 0, 0, remove},
    {"function|flush", -2, kLibraryWriteFlags, 0, 0, 0, flush},
    {"function|stats", 2, kNoScript | kAllowBusy | kSince70, 0, 0, 0, stats},
    {"function|list", -2, kNoScript | kSince70, 0, 0, 0, function_list},
};

}  // namespace

std::span<const CommandSpec> function_commands() { return kFunctionCommands; }

}  // namespace holdfast::sim::redis
