// CONFIG GET, SET, RESETSTAT, REWRITE.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/glob.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

bool is_pattern(std::string_view text) { return text.find_first_of("[*?") != text.npos; }

// Echoes a plain name as the client spelled it. Pattern matches use their canonical names.
void config_get(Execution& run) {
  run.map();
  std::vector<std::string> emitted;
  const auto emit = [&](std::string_view name, std::size_t row) {
    if (std::find(emitted.begin(), emitted.end(), to_lower(name)) != emitted.end()) return;
    emitted.push_back(to_lower(name));
    run.element(name);
    const auto& master = run.server.replication().master();
    if (master && parameters()[row].name == "replicaof") {
      return run.element(format_address(*master));
    }
    const std::string& text = run.server.config().text(row);
    const bool events = parameters()[row].kind == Parameter::Kind::events;
    run.element(events ? KeyspaceEvents::for_config_get(text) : text);
  };
  for (std::size_t i = 2; i < run.size(); ++i) {
    if (!is_pattern(run[i])) {
      if (const auto row = Configuration::find(run[i])) emit(run[i], *row);
      continue;
    }
    const std::string pattern = to_lower(run[i]);
    const auto all = parameters();
    for (std::size_t row = 0; row < all.size(); ++row) {
      const bool hidden = all[row].hidden;
      if (!hidden && matches_glob(pattern, all[row].name)) emit(all[row].name, row);
    }
    for (const ParameterAlias& alias : parameter_aliases()) {
      if (matches_glob(pattern, alias.name)) emit(alias.name, *Configuration::find(alias.means));
    }
  }
}

void reject_setting(Execution& run, std::string_view name, std::string_view reason) {
  run.error("ERR CONFIG SET failed (possibly related to argument '" + std::string(name) + "') - " +
            std::string(reason));
}

// Validates all values before it applies any of them.
void config_set(Execution& run) {
  if (run.size() % 2 != 0) return run.syntax_error();
  std::vector<std::pair<std::size_t, std::string>> values;
  for (std::size_t i = 2; i < run.size(); i += 2) {
    const auto row = Configuration::find(run[i]);
    if (!row) {
      return run.error("ERR Unknown option or number of arguments for CONFIG SET - '" +
                       std::string(run[i]) + "'");
    }
    const bool duplicate = std::any_of(values.begin(), values.end(),
                                       [&](const auto& value) { return value.first == *row; });
    if (duplicate) return reject_setting(run, run[i], "duplicate parameter");
    if (parameters()[*row].kind == Parameter::Kind::fixed) {
      return reject_setting(run, run[i], "can't set immutable config");
    }
    values.emplace_back(*row, run[i + 1]);
  }
  for (std::size_t i = 0; i < values.size(); ++i) {
    std::string error;
    const auto text = run.server.config().read(values[i].first, values[i].second, error);
    if (!text) return reject_setting(run, run[2 + 2 * i], error);
    const bool changes_port = values[i].first == static_cast<std::size_t>(Setting::port) &&
                              *text != run.server.config().text(Setting::port);
    if (changes_port) {
      return reject_setting(run, run[2 + 2 * i],
                            "Unable to listen on this port. Check server logs.");
    }
    values[i].second = *text;
  }
  for (auto& [row, text] : values) run.server.config().set(row, std::move(text));
  run.server.apply_configuration();
  run.server.evict_if_needed();
  run.ok();
}

void resetstat(Execution& run) {
  run.server.reset_statistics();
  run.ok();
}

void rewrite(Execution& run) { run.error("ERR The server is running without a config file"); }

constexpr std::uint32_t kConfigFlags = kAdmin | kNoScript | kLoading | kStale;
constexpr CommandSpec kConfigCommands[] = {
    {"config", -2, kContainer, 0, 0, 0, nullptr},
    {"config|get", -3, kConfigFlags, 0, 0, 0, config_get},
    {"config|set", -4, kConfigFlags, 0, 0, 0, config_set},
    {"config|resetstat", 2, kConfigFlags, 0, 0, 0, resetstat},
    {"config|rewrite", 2, kConfigFlags, 0, 0, 0, rewrite},
};

}  // namespace

std::span<const CommandSpec> config_commands() { return kConfigCommands; }

}  // namespace holdfast::sim::redis
