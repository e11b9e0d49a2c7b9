// SAVE, BGSAVE, LASTSAVE, BGREWRITEAOF and SHUTDOWN.
#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

constexpr std::string_view kSaveInProgress = "ERR Background save already in progress";

void save(Execution& run) {
  if (run.server.disk().poll_background_save()) return run.error(kSaveInProgress);
  if (!run.server.disk().save()) return run.error("ERR");
  run.ok();
}

void bgsave(Execution& run) {
  const bool schedule = run.size() == 2 && equals_lowercase(run[1], "schedule");
  if (run.size() > 1 && !schedule) return run.syntax_error();
  if (run.server.disk().poll_background_save()) return run.error(kSaveInProgress);
  run.server.disk().background_save();
  run.status("Background saving started");
}

void lastsave(Execution& run) { run.number(run.server.disk().last_save_second()); }

void bgrewriteaof(Execution& run) {
  const bool scheduled = run.in_transaction || run.server.disk().poll_background_save();
  run.server.disk().rewrite();
  run.status(scheduled ? "Background append only file rewriting scheduled"
                       : "Background append only file rewriting started");
}

// A successful SHUTDOWN sends no reply; it closes the connection.
void shutdown(Execution& run) {
  Shutdown::Plan plan;
  bool abort = false;
  bool illegal = false;
  const auto saves = [&](Shutdown::Saves choice) {
    illegal = illegal || (plan.saves != Shutdown::Saves::when_configured && plan.saves != choice);
    plan.saves = choice;
  };
  for (std::size_t i = 1; i < run.size(); ++i) {
    if (equals_lowercase(run[i], "nosave")) {
      saves(Shutdown::Saves::no);
    } else if (equals_lowercase(run[i], "save")) {
      saves(Shutdown::Saves::yes);
    } else if (equals_lowercase(run[i], "now")) {
      plan.now = true;
    } else if (equals_lowercase(run[i], "force")) {
      plan.force = true;
    } else if (equals_lowercase(run[i], "abort")) {
      abort = true;
    } else {
      return run.syntax_error();
    }
  }
  const bool has_other_options =
      plan.saves != Shutdown::Saves::when_configured || plan.now || plan.force;
  if (illegal || (abort && has_other_options)) return run.syntax_error();
  if (abort) {
    return run.server.shutdown().abort() ? run.ok() : run.error("ERR No shutdown in progress.");
  }
  if (run.server.scripts().is_slow() && plan.saves != Shutdown::Saves::no) {
    return run.error(run.server.scripts().busy_error());
  }
  run.deferred = run.server.shutdown().begin(run.session, plan);
  if (!run.deferred) run.error("ERR Errors trying to SHUTDOWN. Check logs.");
}

constexpr std::uint32_t kShutdownFlags = kAdmin | kNoScript | kLoading | kStale;
constexpr CommandSpec kPersistenceCommands[] = {
    {"save", 1, kAdmin | kNoScript | kNoMulti, 0, 0, 0, save},
    {"bgsave", -1, kAdmin | kNoScript, 0, 0, 0, bgsave},
    {"lastsave", 1, kLoading | kStale | kFast, 0, 0, 0, lastsave},
    {"bgrewriteaof", 1, kAdmin | kNoScript, 0, 0, 0, bgrewriteaof},
    {"shutdown", -1, kShutdownFlags | kNoMulti | kAllowBusy, 0, 0, 0, shutdown},
};

}  // namespace

std::span<const CommandSpec> persistence_commands() { return kPersistenceCommands; }

}  // namespace holdfast::sim::redis
