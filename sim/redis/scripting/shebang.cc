#include "sim/redis/scripting/shebang.h"

#include <algorithm>
#include <iterator>

#include "sim/redis/commands/command.h"
#include "sim/redis/scripting/functions.h"
#include "sim/redis/scripting/script_engine.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"
#include "sim/redis/text/split_words.h"

namespace holdfast::sim::redis {

namespace {

struct ScriptFlagName {
  std::string_view name;
  std::uint32_t flag;
};
constexpr ScriptFlagName kScriptFlagNames[] = {{"no-writes", kNoWrites},
                                               {"allow-oom", kAllowsOom},
                                               {"allow-stale", kAllowsStale},
                                               {"no-cluster", kNoCluster},
                                               {"allow-cross-slot-keys", kAllowsCrossSlot}};

// Parses a comma-separated list of flags. Sets the error and returns false for an unknown flag.
bool parse_shebang_flags(std::string_view list, Shebang& shebang) {
  while (!list.empty()) {
    const std::size_t end = std::min(list.find(','), list.size());
    const std::string_view word = list.substr(0, end);
    const std::uint32_t flag = script_flag(word);
    const bool trailing_comma = end + 1 == list.size();
    if (flag == 0 || trailing_comma) {
      shebang.error = "ERR Unexpected flag in script shebang: ";
      if (flag == 0) shebang.error += word;
      return false;
    }
    shebang.flags |= flag;
    list.remove_prefix(std::min(end + 1, list.size()));
  }
  return true;
}

}  // namespace

std::uint32_t script_flag(std::string_view name) {
  const auto known = std::find_if(std::begin(kScriptFlagNames), std::end(kScriptFlagNames),
                                  [name](const ScriptFlagName& flag) { return flag.name == name; });
  return known == std::end(kScriptFlagNames) ? 0 : known->flag;
}

std::vector<std::string_view> script_flag_names(std::uint32_t flags) {
  std::vector<std::string_view> names;
  for (const ScriptFlagName& word : kScriptFlagNames) {
    if ((flags & word.flag) != 0) names.push_back(word.name);
  }
  return names;
}

Shebang parse_shebang(std::string_view body) {
  Shebang shebang;
  if (!body.starts_with("#!")) return shebang;
  shebang.length = body.find('\n');
  if (shebang.length == std::string_view::npos) {
    shebang.error = "ERR Invalid script shebang";
    return shebang;
  }
  Command words;
  if (!split_words(body.substr(0, shebang.length), words)) {
    shebang.error = "ERR Invalid engine in script shebang";
    return shebang;
  }
  if (words[0] != "#!lua") {
    shebang.error = "ERR Unexpected engine in script shebang: " + std::string(words[0]);
    return shebang;
  }
  shebang.flags = kHasShebang;
  constexpr std::string_view kFlags = "flags=";
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (!words[i].starts_with(kFlags)) {
      shebang.error = "ERR Unknown lua shebang option: " + std::string(words[i]);
      return shebang;
    }
    if (!parse_shebang_flags(words[i].substr(kFlags.size()), shebang)) return shebang;
  }
  return shebang;
}

std::uint32_t ScriptEngine::command_flags(std::uint32_t flags, const Command& command) {
  if ((flags & kScript) == 0) return flags;
  std::uint32_t declared = 0;
  if (equals_lowercase(command[0].substr(0, 5), "fcall")) {
    const Script* function = functions_->find(command[1]);
    if (function != nullptr) declared = function->flags;
  } else if (equals_lowercase(command[0].substr(0, 7), "evalsha")) {
    const Script* script = find(command[1]);
    if (script != nullptr) declared = script->flags;
  } else {
    const Shebang shebang = parse_shebang(command[1]);
    if (shebang.error.empty()) declared = shebang.flags;
  }
  if ((declared & kHasShebang) == 0) return flags;
  flags &= ~(kStale | kDenyOom | kWrites | kMayReplicate);
  if ((declared & kNoWrites) == 0) flags |= kWrites;
  if ((declared & (kNoWrites | kAllowsOom)) == 0) flags |= kDenyOom;
  if ((declared & kAllowsStale) != 0) flags |= kStale;
  return flags;
}

std::string_view ScriptEngine::admission_error(std::uint32_t flags, bool read_only) {
  const bool stale = server_.is_stale();
  const bool has_shebang = (flags & kHasShebang) != 0;
  if (stale && !has_shebang) {
    return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
  }
  if (!has_shebang) return {};
  if ((flags & kNoCluster) != 0 && server_.cluster() != nullptr) {
    return "ERR Can not run script on cluster, 'no-cluster' flag is set.";
  }
  if (stale && (flags & kAllowsStale) == 0) {
    return "MASTERDOWN Link with MASTER is down, replica-serve-stale-data is set to 'no' and "
           "'allow-stale' flag is not set.";
  }
  if ((flags & kNoWrites) == 0) {
    if (server_.is_read_only()) {
      return "READONLY You can not run script with write flag on readonly replica.";
    }
    if (read_only) return "ERR Can not execute a script with write flag using *_ro command.";
    if (server_.lacks_replicas()) return "NOREPLICAS Not enough good replicas to write.";
  }
  Memory& memory = server_.memory();
  if ((flags & (kNoWrites | kAllowsOom)) == 0 && memory.is_full()) {
    return "OOM allow-oom flag is not set on the script, can not run it when used memory > "
           "'maxmemory'";
  }
  return {};
}

}  // namespace holdfast::sim::redis
