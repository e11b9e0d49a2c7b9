// The DEBUG subcommands that the tests and the differential fuzzer need.
#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "sim/redis/commands/command.h"
#include "sim/redis/scripting/sha1.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/store/data_digest.h"
#include "sim/redis/text/float_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

// Treats an invalid duration as zero, like Redis.
void sleep(Execution& run) {
  double seconds = 0;
  std::from_chars(run[2].data(), run[2].data() + run[2].size(), seconds);
  constexpr double kMaxSeconds = 1e9;
  if (seconds > 0) {
    const auto micros = static_cast<std::int64_t>(std::min(seconds, kMaxSeconds) * 1e6);
    run.server.dispatcher().sleep(std::chrono::microseconds(micros));
  }
  run.ok();
}

void set_active_expire(Execution& run) {
  run.data.set_active_expiry(run[2] != "0");
  run.ok();
}

void change_replication_id(Execution& run) {
  run.server.replication().change_id();
  run.ok();
}

void allow_in_scripts(Execution& run) {
  run.server.admission().allow_sleep_in_scripts(run[2] != "0");
  run.ok();
}

// Includes keys that have expired but have not been deleted yet.
void digest(Execution& run) {
  run.data.run_due_expiry_cycles();
  run.status(hex_of(digest_of_data(run.data.databases())));
}

void digest_value(Execution& run) {
  run.data.run_due_expiry_cycles();
  run.array();
  for (std::size_t i = 2; i < run.size(); ++i) {
    const Entry* entry = run.data.keys().find(run[i]);
    const bool present = entry != nullptr && entry->present();
    run.reply.elements.push_back(
        Reply::status(hex_of(present ? digest_of_value(*entry) : Sha1Digest())));
  }
}

void reload(Execution& run) {
  if (!run.server.disk().save()) return run.error("ERR");
  run.server.disk().reload();
  run.ok();
}

void debug(Execution& run) {
  const std::string name = to_lower(run[1]);
  if (name == "digest-value") return digest_value(run);
  if (name == "digest" && run.size() == 2) return digest(run);
  if (name == "reload" && run.size() == 2) return reload(run);
  if (name == "change-repl-id" && run.size() == 2) return change_replication_id(run);
  if (name == "sleep" && run.size() == 3) return sleep(run);
  if (name == "set-active-expire" && run.size() == 3) return set_active_expire(run);
  if (name == "set-disable-deny-scripts" && run.size() == 3) return allow_in_scripts(run);
  run.reject_unsimulated("this DEBUG subcommand or its arguments");
}

constexpr CommandSpec kDebugCommands[] = {
    {"debug", -2, kAdmin | kNoScript | kLoading | kStale | kProtected, 0, 0, 0, debug},
};

}  // namespace

std::span<const CommandSpec> debug_commands() { return kDebugCommands; }

}  // namespace holdfast::sim::redis
