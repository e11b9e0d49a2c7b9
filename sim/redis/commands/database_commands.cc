// SELECT, DBSIZE, FLUSHDB and FLUSHALL.
#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

// A SELECT in a script or in the replication stream affects only that script or stream.
void select(Execution& run) {
  const std::int64_t number = run.integer32(1);
  if (number != 0 && run.server.cluster() != nullptr) {
    return run.error("ERR SELECT is not allowed in cluster mode");
  }
  if (!Databases::has(number)) return run.error("ERR DB index is out of range");
  run.data.select(static_cast<int>(number));
  if (run.session != 0) run.server.sessions()[run.session].database = run.data.selected();
  run.ok();
}

void dbsize(Execution& run) {
  run.data.run_due_expiry_cycles();
  run.number(static_cast<std::int64_t>(run.data.keys().present()));
}

void flush(Execution& run, int database) {
  const bool mode_given = run.size() == 2;
  if (mode_given && !equals_lowercase(run[1], "async") && !equals_lowercase(run[1], "sync")) {
    return run.syntax_error();
  }
  if (run.size() > 2) return run.syntax_error();
  run.data.run_due_expiry_cycles();
  const Databases& all = run.data.databases();
  const std::size_t keys = database == kAllDatabases ? all.present() : all[database].present();
  run.data.drop_all(database, history::DropCause::flush);
  run.propagate_verbatim(static_cast<std::int64_t>(keys));
  if (database == kAllDatabases) run.server.disk().emptied();
  run.ok();
}
void flushall(Execution& run) { flush(run, kAllDatabases); }
void flushdb(Execution& run) { flush(run, run.data.selected()); }

constexpr CommandSpec kDatabaseCommands[] = {
    {"select", 2, kLoading | kStale | kFast, 0, 0, 0, select},
    {"dbsize", 1, kReads | kFast, 0, 0, 0, dbsize},
    {"flushall", -1, kWrites, 0, 0, 0, flushall},
    {"flushdb", -1, kWrites, 0, 0, 0, flushdb},
};

}  // namespace

std::span<const CommandSpec> database_commands() { return kDatabaseCommands; }

}  // namespace holdfast::sim::redis
