// SYNC, PSYNC, REPLCONF: what a replica says to its master. Servers of one world do not need them.
#include <string>

#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void begin_stream(Execution& run, bool with_id) {
  Session& client = run.client();
  if (client.is(kExternalReplica)) {
    run.deferred = true;  // nothing is said
    return;
  }
  if (!run.data.master()) {
    return run.error("NOMASTERLINK Can't SYNC while not connected with my master");
  }
  if (!run.server.replication().add_external_replica(run.session, with_id)) {
    return run.error("ERR the stream is for clients on sockets");
  }
  client.modes |= kExternalReplica;
  run.deferred = true;
}

void sync(Execution& run) { begin_stream(run, false); }

// No history is continued: each gets the data anew.
void psync(Execution& run) { begin_stream(run, true); }

constexpr std::string_view kOptions[] = {"listening-port", "ip-address", "capa", "rdb-only",
                                         "rdb-filter-only"};

void replconf(Execution& run) {
  if (run.size() % 2 == 0) return run.syntax_error();
  for (std::size_t i = 1; i < run.size(); i += 2) {
    bool is_known = false;
    for (const std::string_view option : kOptions) is_known = is_known || same_word(run[i], option);
    std::int64_t port = 0;
    if (same_word(run[i], "listening-port") && !run.integer(i + 1, port)) return;
    if (is_known) continue;
    const bool is_ack = same_word(run[i], "ack");
    if (is_ack || same_word(run[i], "getack")) {  // neither is answered
      std::int64_t offset = 0;
      if (is_ack && run.integer(i + 1, offset)) {
        run.server.replication().handle_external_ack(run.session, offset);
      }
      run.reply = Reply();
      run.deferred = true;
      return;
    }
    return run.error("ERR Unrecognized REPLCONF option: " + std::string(run[i]));
  }
  run.ok();
}

constexpr std::uint32_t kSyncFlags = kAdmin | kNoMulti | kNotInScript;
constexpr CommandSpec kSyncCommands[] = {
    {"sync", 1, kSyncFlags, 0, 0, 0, sync},
    {"psync", -3, kSyncFlags, 0, 0, 0, psync},
    {"replconf", -1, kAdmin | kNotInScript | kLoading | kStale | kAllowBusy, 0, 0, 0, replconf},
};

}  // namespace

std::span<const CommandSpec> sync_commands() { return kSyncCommands; }

}  // namespace holdfast::sim::redis
