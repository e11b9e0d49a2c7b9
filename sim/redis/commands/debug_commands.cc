// DEBUG, as far as tests use it.
#include <algorithm>
#include <charconv>
#include <cstdint>
#include <limits>
#include <string>

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/debug_protocol.h"
#include "sim/redis/keys/data_digest.h"
#include "sim/redis/scripting/functions.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

// Not a number: no sleep, as strtod makes of it.
void sleep(Execution& run) {
  double seconds = 0;
  std::from_chars(run[2].data(), run[2].data() + run[2].size(), seconds);
  constexpr double kLongest = 1e9;
  if (seconds > 0) {
    const auto micros = static_cast<std::int64_t>(std::min(seconds, kLongest) * 1e6);
    run.server.sleep(std::chrono::microseconds(micros));
  }
  run.ok();
}

void set_active_expire(Execution& run) {
  run.data.set_active_expiry(run[2] != "0");
  run.ok();
}

// Also of a dead key that is not yet removed.
void object(Execution& run) {
  const Entry* entry = run.data.keys().find(run[2]);
  if (entry == nullptr || !entry->present()) return run.error("ERR no such key");
  constexpr std::int64_t kClockBits = 0xffffff;  // of a real server's clock of uses, in seconds
  const std::int64_t bytes = static_cast<std::int64_t>(entry->value.text.size()) + 1;
  const std::int64_t idle = std::max<std::int64_t>(run.data.now_ms() - entry->used_ms, 0) / 1000;
  run.status(
      "Value at:0x7f0000000000 refcount:1 encoding:" + std::string(encoding_name(entry->value)) +
      " serializedlength:" + std::to_string(bytes) +
      " lru:" + std::to_string(entry->used_ms / 1000 & kClockBits) +
      " lru_seconds_idle:" + std::to_string(idle));
}

// What a real server writes to its standard output about one key.
void print_listpack(Execution& run) {
  const Entry* entry = run.data.count(run.data.look(run[2]));
  if (entry == nullptr) return run.error("ERR no such key");
  if (encoding_name(entry->value) != "listpack") {
    return run.error("ERR Not a listpack encoded object.");
  }
  run.status("Listpack structure printed on stdout");
}

void print_quicklist(Execution& run) {
  const Entry* entry = run.data.count(run.data.look(run[2]));
  if (entry == nullptr) return run.error("ERR no such key");
  if (entry->value.type != ValueType::list) {
    return run.error("ERR Not a quicklist encoded object.");
  }
  run.status("Quicklist structure printed on stdout");
}

// POPULATE count [prefix [size]]: keys that are there stay as they are.
void populate(Execution& run) {
  if (run.size() > 5) return run.syntax_error();
  std::int64_t count = 0;
  std::int64_t size = 0;
  const std::string_view range = "ERR value is out of range, must be positive";
  constexpr std::int64_t kMost = std::numeric_limits<std::int64_t>::max();
  if (!run.integer_between(2, 0, kMost, count, range)) return;
  if (run.size() == 5 && !run.integer_between(4, 0, kMost, size, range)) return;
  const std::string prefix(run.size() >= 4 ? run[3] : "key");
  for (std::int64_t i = 0; i < count; ++i) {
    const std::string number = std::to_string(i);
    const std::string name = prefix + ":" + number;
    if (run.data.look(name) != nullptr) continue;
    std::string text = "value:" + number;
    if (size > 0) text.resize(static_cast<std::size_t>(size));
    run.data.touched(run.data.put(name, text, kNoDeadline), EventClass::string, "set");
  }
  run.ok();
}

// A real server that cannot read its file ends.
void load_file(Execution& run) {
  if (!run.server.disk().reload_aof()) {
    return run.error("ERR Error trying to load the AOF files, check server logs.");
  }
  run.ok();
}

void change_replication_id(Execution& run) {
  run.server.replication().change_id();
  run.ok();
}

void allow_in_scripts(Execution& run) {
  run.server.allow_all_in_scripts(run[2] != "0");
  run.ok();
}

void say_error(Execution& run) { run.error(run[2]); }

// Keys that are dead and not yet removed are still data.
void digest(Execution& run) {
  run.data.catch_up();
  run.status(hex_of(digest_of_data(run.data.databases())));
}

void digest_value(Execution& run) {
  run.data.catch_up();
  run.array();
  for (std::size_t i = 2; i < run.size(); ++i) {
    const Entry* entry = run.data.keys().find(run[i]);
    const bool present = entry != nullptr && entry->present();
    run.reply.elements.push_back(
        Reply::status(hex_of(present ? digest_of_value(*entry) : Sha1Digest())));
  }
}

struct Reload {
  bool merges = false;
  bool flushes = true;
  bool saves = true;
};

bool read_reload(Execution& run, Reload& wanted) {
  for (std::size_t i = 2; i < run.size(); ++i) {
    if (same_word(run[i], "merge")) {
      wanted.merges = true;
    } else if (same_word(run[i], "noflush")) {
      wanted.flushes = false;
    } else if (same_word(run[i], "nosave")) {
      wanted.saves = false;
    } else {
      run.error("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.");
      return false;
    }
  }
  return true;
}

// Without MERGE nothing of the file may be there: a function is an error then, a key ends a real
// server.
void reload(Execution& run) {
  Reload wanted;
  if (!read_reload(run, wanted)) return;
  Disk& disk = run.server.disk();
  if (wanted.saves && !disk.save()) return run.error("ERR");
  const bool is_empty = run.server.keys() == 0 && run.server.scripts().functions().all().empty();
  const bool collides = !wanted.flushes && !wanted.merges && !is_empty;
  if (collides || !disk.reload(wanted.flushes)) {
    return run.error("ERR Error trying to load the RDB dump, check server logs.");
  }
  run.ok();
}

void does_nothing(Execution& run) { run.ok(); }

struct Subcommand {
  std::string_view name;
  int arity;  // as a command's
  void (*run)(Execution& execution);
};
constexpr Subcommand kSubcommands[] = {
    {"sleep", 3, sleep},
    {"set-active-expire", 3, set_active_expire},
    {"object", 3, object},
    {"digest", 2, digest},
    {"digest-value", -2, digest_value},
    {"reload", -2, reload},
    {"listpack", 3, print_listpack},
    {"quicklist", -3, print_quicklist},
    {"populate", -3, populate},
    {"loadaof", 2, load_file},
    {"change-repl-id", 2, change_replication_id},
    {"set-disable-deny-scripts", 3, allow_in_scripts},
    {"protocol", 3, show_type},
    {"error", 3, say_error},
    {"quicklist-packed-threshold", 3, does_nothing},
    {"aof-flush-sleep", 3, does_nothing},
    {"drop-cluster-packet-filter", 3, does_nothing},
    {"log", 3, does_nothing},
    {"pause-cron", 3, does_nothing},
    {"replybuffer", 4, does_nothing},
};

void help(Execution& run) {
  run.array();
  run.reply.elements.push_back(
      Reply::status("DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"));
  for (const Subcommand& subcommand : kSubcommands) {
    run.reply.elements.push_back(Reply::status(uppered(subcommand.name)));
  }
  run.reply.elements.push_back(Reply::status("HELP"));
  run.reply.elements.push_back(Reply::status("    Prints this help."));
}

void debug(Execution& run) {
  if (run.size() == 2 && same_word(run[1], "help")) return help(run);
  for (const Subcommand& subcommand : kSubcommands) {
    const auto size = static_cast<int>(run.size());
    const bool fits = subcommand.arity >= 0 ? size == subcommand.arity : size >= -subcommand.arity;
    if (fits && same_word(run[1], subcommand.name)) return subcommand.run(run);
  }
  run.error("ERR unknown subcommand or wrong number of arguments for '" +
            std::string(shown_word(run[1], 128)) + "'. Try DEBUG HELP.");
}

constexpr std::uint32_t kDebugFlags = kAdmin | kNotInScript | kLoading | kStale;
constexpr CommandSpec kDebugCommands[] = {
    {"debug", -2, kDebugFlags | kProtected, 0, 0, 0, debug},
};

}  // namespace

std::span<const CommandSpec> debug_commands() { return kDebugCommands; }

}  // namespace holdfast::sim::redis
