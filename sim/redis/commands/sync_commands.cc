// SYNC, PSYNC and REPLCONF, for real replicas that connect over TCP. Simulated replicas do not send
// these commands.
#include <string>

#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void begin_stream(Execution& run, bool with_id) {
  Session& client = run.client();
  if (client.is(kExternalReplica)) {
    run.deferred = true;  // A repeated SYNC gets no reply.
    return;
  }
  if (!run.data.is_master()) {
    return run.error("NOMASTERLINK Can't SYNC while not connected with my master");
  }
  if (!run.server.replication().add_external_replica(run.session, with_id)) {
    return run.error("ERR SYNC and PSYNC need a TCP connection; connect through 'holdfast serve'");
  }
  client.modes |= kExternalReplica;
  run.deferred = true;
}

void sync(Execution& run) { begin_stream(run, false); }

// Always performs a full resync.
void psync(Execution& run) { begin_stream(run, true); }

constexpr std::string_view kOptions[] = {"listening-port", "ip-address", "capa", "rdb-only",
                                         "rdb-filter-only"};

void replconf(Execution& run) {
  if (run.size() % 2 == 0) return run.syntax_error();
  for (std::size_t i = 1; i < run.size(); i += 2) {
    bool is_known = false;
    for (const std::string_view option : kOptions)
      is_known = is_known || equals_lowercase(run[i], option);
    if (equals_lowercase(run[i], "listening-port")) run.integer(i + 1);  // Validates the port.
    if (is_known) continue;
    const bool is_ack = equals_lowercase(run[i], "ack");
    if (is_ack || equals_lowercase(run[i], "getack")) {  // Neither gets a reply.
      const auto offset = parse_integer(run[i + 1]);
      if (is_ack && offset) run.server.replication().handle_external_ack(run.session, *offset);
      run.deferred = true;
      return;
    }
    return run.error("ERR Unrecognized REPLCONF option: " + std::string(run[i]));
  }
  run.ok();
}

constexpr std::uint32_t kSyncFlags = kAdmin | kNoMulti | kNoScript;
constexpr CommandSpec kSyncCommands[] = {
    {"sync", 1, kSyncFlags, 0, 0, 0, sync},
    {"psync", -3, kSyncFlags, 0, 0, 0, psync},
    {"replconf", -1, kAdmin | kNoScript | kLoading | kStale | kAllowBusy, 0, 0, 0, replconf},
};

}  // namespace

std::span<const CommandSpec> sync_commands() { return kSyncCommands; }

}  // namespace holdfast::sim::redis
