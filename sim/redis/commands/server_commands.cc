// TIME, ROLE, MONITOR and MEMORY USAGE.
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
  if (Replication* master = replication.master()) {
    run.element("slave");
    const NodeAddress address = master->server().process().options().address();
    run.element(address.host);
    run.reply.elements.push_back(Reply::number(address.port));
    run.element(replication.connected() ? "connected" : "connect");
    run.reply.elements.push_back(
        Reply::number(replication.connected() ? replication.offset() : -1));
    return;
  }
  run.element("master");
  run.reply.elements.push_back(Reply::number(replication.offset()));
  std::vector<Reply> replicas;
  for (const Replication::ReplicaState& state : replication.replicas()) {
    if (!state.online) continue;
    const NodeAddress address = state.replica->announced();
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

constexpr std::uint32_t kServerFlags = kLoading | kStale | kFast;
constexpr CommandSpec kServerCommands[] = {
    {"time", 1, kServerFlags, 0, 0, 0, time},
    {"role", 1, kServerFlags | kNoScript, 0, 0, 0, role},
    {"monitor", 1, kAdmin | kLoading | kStale | kNoScript, 0, 0, 0, monitor},
    {"memory", -2, kContainer, 0, 0, 0, nullptr},
    {"memory|usage", -3, kReads, 2, 2, 1, memory_usage},
};

}  // namespace

std::span<const CommandSpec> server_commands() { return kServerCommands; }

}  // namespace holdfast::sim::redis
