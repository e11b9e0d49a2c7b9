// TIME, ROLE, MONITOR, MEMORY USAGE, and the commands on whole databases.
#include <string>

#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

namespace {

void time(Execution& run) {
  const std::int64_t micros = run.data.command_time() / std::chrono::microseconds(1);
  run.array();
  run.element(IntegerText(micros / 1'000'000).view());
  run.element(IntegerText(micros % 1'000'000).view());
}

void role(Execution& run) {
  Replication& replication = run.server.replication();
  run.array();
  if (const auto& master = replication.master()) {
    run.element("slave");
    run.element(master->host);
    run.reply.elements.push_back(Reply::number(master->port));
    run.element(replication.link_state());
    run.reply.elements.push_back(
        Reply::number(replication.connected() ? replication.offset() : -1));
    return;
  }
  run.element("master");
  run.reply.elements.push_back(Reply::number(replication.offset()));
  std::vector<Reply> replicas;
  for (const Replication::ReplicaState& state : replication.replicas()) {
    if (!state.online()) continue;
    const NodeAddress& address = state.address;
    replicas.push_back(
        Reply::array({Reply::bulk(address.host), Reply::bulk(std::to_string(address.port)),
                      Reply::bulk(std::to_string(state.acked))}));
  }
  run.reply.elements.push_back(Reply::array(std::move(replicas)));
}

void memory_usage(Execution& run) {
  const Entry* entry = run.data.find(run[2]);
  if (entry != nullptr) run.number(size_of(*entry));
}

void monitor(Execution& run) {
  if (run.in_transaction) {
    return run.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  }
  Session& session = run.client();
  run.deferred = session.is(kMonitors);  // A repeated MONITOR gets no reply.
  if (run.deferred) return;
  session.modes |= kMonitors;
  run.server.monitors().add(run.session);
  run.ok();
}

// -- Databases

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
  if (!run.has_valid_flush_mode(1)) return run.syntax_error();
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

constexpr std::uint32_t kServerFlags = kLoading | kStale | kFast;
constexpr CommandSpec kServerCommands[] = {
    {"time", 1, kServerFlags, 0, 0, 0, time},
    {"role", 1, kServerFlags | kNoScript, 0, 0, 0, role},
    {"monitor", 1, kAdmin | kLoading | kStale | kNoScript, 0, 0, 0, monitor},
    {"memory", -2, kContainer, 0, 0, 0, nullptr},
    {"memory|usage", -3, kReads, 2, 2, 1, memory_usage},
    {"select", 2, kLoading | kStale | kFast, 0, 0, 0, select},
    {"dbsize", 1, kReads | kFast, 0, 0, 0, dbsize},
    {"flushall", -1, kWrites, 0, 0, 0, flushall},
    {"flushdb", -1, kWrites, 0, 0, 0, flushdb},
};

}  // namespace

std::span<const CommandSpec> server_commands() { return kServerCommands; }

}  // namespace holdfast::sim::redis
