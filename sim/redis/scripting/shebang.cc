#include "sim/redis/scripting/shebang.h"

#include <algorithm>
#include <iterator>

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
  for (const ScriptFlagName& known : kScriptFlagNames) {
    if (known.name == name) return known.flag;
  }
  return 0;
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
    return {.error = "ERR Invalid script shebang"};
  }
  Command words;
  if (!split_words(body.substr(0, shebang.length), words)) {
    return {.error = "ERR Invalid engine in script shebang"};
  }
  if (words[0] != "#!lua") {
    return {.error = "ERR Unexpected engine in script shebang: " + std::string(words[0])};
  }
  shebang.flags = kHasShebang;
  constexpr std::string_view kFlags = "flags=";
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (!words[i].starts_with(kFlags)) {
      return {.error = "ERR Unknown lua shebang option: " + std::string(words[i])};
    }
    if (!parse_shebang_flags(words[i].substr(kFlags.size()), shebang)) return shebang;
  }
  return shebang;
}

}  // namespace holdfast::sim::redis
