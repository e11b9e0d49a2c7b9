#include "sim/redis/server/admission.h"

#include <array>
#include <string>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

// The command to check. For EXEC, `flags` combines the flags of the queued commands.
struct AdmissionRequest {
  Instance& server;
  const Session& session;
  const CommandSpec& spec;
  const Command& command;
  std::uint32_t flags;

  bool is(std::uint32_t flag) const { return (flags & flag) != 0; }
  bool in_multi() const { return session.is(kInMulti); }
};

std::uint32_t flags_with_queue(Instance& server, const Session& session, const CommandSpec& spec,
                               const Command& command) {
  std::uint32_t flags = server.scripts().command_flags(spec.flags, command);
  if ((flags & kExec) == 0 || !session.is(kInMulti) || !session.extras) return flags;
  constexpr std::uint32_t kOfAny = kWrites | kDenyOom | kMayReplicate;
  constexpr std::uint32_t kOfAll = kStale | kLoading;
  for (const QueuedCommand& queued : session.extras->queue) {
    const std::uint32_t own = server.scripts().command_flags(queued.spec->flags, queued.command);
    flags |= own & kOfAny;
    flags &= own | ~kOfAll;
  }
  return flags;
}

std::string protected_command(const AdmissionRequest& request) {
  if (!request.is(kProtected) ||
      request.server.config().text(Setting::enable_debug_command) != "no") {
    return {};
  }
  return "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", "
         "you can run it from a local connection, otherwise you need to set this option in the "
         "configuration file, and then restart the server.";
}

std::string not_authenticated(const AdmissionRequest& request) {
  if (!request.session.is(kNotAuthenticated) || request.is(kNoAuth)) return {};
  if (request.server.config().text(Setting::requirepass).empty()) return {};
  return "NOAUTH Authentication required.";
}

std::string not_in_multi(const AdmissionRequest& request) {
  if (!request.in_multi() || !request.is(kNoMulti)) return {};
  return "ERR Command not allowed inside a transaction";
}

// Returns the error that a fault has injected for this client, if any.
std::string injected(const AdmissionRequest& request) {
  const std::string* text = request.server.admission().injected_errors().find(
      request.session.client, request.is(kWrites));
  return text == nullptr ? std::string() : *text;
}

std::string cluster_redirect(const AdmissionRequest& request) {
  Cluster* const cluster = request.server.cluster();
  return cluster == nullptr ? std::string()
                            : cluster->redirection(request.session, request.spec, request.command);
}

// Evicts keys if needed. Inside MULTI even reads can fail with OOM, because queueing uses memory.
std::string out_of_memory(const AdmissionRequest& request) {
  request.server.evict_if_needed();
  const bool grows = request.is(kDenyOom) || (request.in_multi() && !request.is(kNotQueued));
  if (!request.server.memory().is_full()) return {};
  return grows ? "OOM command not allowed when used memory > 'maxmemory'." : "";
}

std::string saves_failed(const AdmissionRequest& request) {
  if (!request.is(kWrites) && request.spec.name != "ping") return {};
  return std::string(request.server.admission().disk_error());
}

std::string too_few_replicas(const AdmissionRequest& request) {
  if (!request.is(kWrites) || !request.server.admission().lacks_replicas()) return {};
  return "NOREPLICAS Not enough good replicas to write.";
}

std::string read_only(const AdmissionRequest& request) {
  if (!request.is(kWrites) || !request.server.admission().is_read_only()) return {};
  return "READONLY You can't write against a read only replica.";
}

std::string only_pubsub(const AdmissionRequest& request) {
  if (!request.session.is(kSubscribed) || request.session.resp3 || request.is(kAllowSubscribed)) {
    return {};
  }
  return "ERR Can't execute '" + std::string(request.spec.name) +
         "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
         "context";
}

std::string master_down(const AdmissionRequest& request) {
  if (request.is(kStale) || !request.server.admission().is_stale()) return {};
  return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
}

std::string still_loading(const AdmissionRequest& request) {
  if (!request.server.process().loading() || request.is(kLoading)) return {};
  return "LOADING Redis is loading the dataset in memory";
}

std::string busy_script(const AdmissionRequest& request) {
  if (!request.server.scripts().is_busy() || request.is(kAllowBusy)) return {};
  return std::string(request.server.scripts().busy_error());
}

std::string only_monitors(const AdmissionRequest& request) {
  if (!request.session.is(kMonitors) || !request.is(kWrites | kReads | kMayReplicate)) return {};
  return "ERR Replica can't interact with the keyspace";
}

// The checks are in the order of Redis's processCommand().
using Check = std::string (*)(const AdmissionRequest& request);  // Returns an error, or "" to pass.
constexpr std::array<Check, 14> kAdmissionChecks = {
    protected_command, not_authenticated, not_in_multi,     injected,     cluster_redirect,
    out_of_memory,     saves_failed,      too_few_replicas, read_only,    only_pubsub,
    master_down,       still_loading,     busy_script,      only_monitors};

// Returns true for commands that scripts must see as forbidden, even if they are not simulated.
bool barred_from_scripts(std::string_view name) {
  for (const std::string_view barred :
       {"multi",      "exec",       "discard",     "watch",        "unwatch",   "subscribe",
        "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "blpop",     "config",
        "auth",       "hello",      "debug",       "function",     "replicaof", "slaveof",
        "monitor",    "shutdown",   "save",        "bgsave",       "acl",       "failover"}) {
    if (equals_lowercase(name, barred)) return true;
  }
  return false;
}

bool is_held(ClientPause::Kind pause, std::uint32_t flags) {
  if (pause == ClientPause::Kind::writes) return (flags & (kWrites | kMayReplicate)) != 0;
  return pause == ClientPause::Kind::all;
}

}  // namespace

void Admission::configure() {
  const Configuration& config = server_.config();
  const std::string& unread = config.text(Setting::client_output_buffer_limit);
  limits_ = {.max_bulk_length = config.number(Setting::proto_max_bulk_len),
             .max_query_buffer = config.number(Setting::client_query_buffer_limit),
             .normal_output = parse_output_limit(unread, "normal"),
             .pubsub_output = parse_output_limit(unread, "pubsub")};
  unauthenticated_limits_ = limits_;
  unauthenticated_limits_.unauthenticated = true;

  needed_by_configuration_ = !config.text(Setting::requirepass).empty() ||
                             config.number(Setting::min_replicas_to_write) > 0 ||
                             config.number(Setting::maxmemory) > 0 || server_.cluster() != nullptr;
}

bool Admission::is_needed() const {
  return needed_by_configuration_ || injected_errors_.any() || !server_.data().is_master() ||
         server_.memory().exhausted() || server_.process().loading() ||
         server_.client_pause().kind() != ClientPause::Kind::none ||
         server_.disk().saves_may_fail() || server_.slow_script().is_busy();
}

Reply Admission::reject(SessionId id, const CommandSpec* spec, std::string_view error) {
  Session& session = server_.sessions()[id];
  if (spec == nullptr || (spec->flags & kExec) == 0) {
    if (session.is(kInMulti)) session.modes |= kDirtyExec;
    return Reply::error(error);
  }

  server_.dispatcher().discard_transaction(id);
  if (server_.cluster() != nullptr && is_redirection(error)) return Reply::error(error);
  if (error.starts_with("ERR ")) error.remove_prefix(4);
  return Reply::error("EXECABORT Transaction discarded because of: " + std::string(error));
}

Admission::Outcome Admission::admit(SessionId id, const CommandSpec& spec, const Command& command,
                                    Reply& result) {
  Session& session = server_.sessions()[id];
  const AdmissionRequest request{server_, session, spec, command,
                                 flags_with_queue(server_, session, spec, command)};
  for (const Check check : kAdmissionChecks) {
    const std::string error = check(request);
    if (error.empty()) continue;
    result = reject(id, &spec, error);
    return Outcome::replied;
  }

  if (is_held(server_.client_pause().kind(), request.flags)) {
    session.queued_commands.insert(session.queued_commands.begin(), {id, command, session.sent});
    server_.client_pause().hold(id);
    return Outcome::held;
  }

  if (session.is(kInMulti) && (spec.flags & kNotQueued) == 0) {
    // Do not store the command if EXEC is already certain to fail.
    if (!session.is(kDirtyExec | kDirtyCas)) {
      session.ensure_extras().queue.push_back({&spec, command});
    }
    result = Reply::status("QUEUED");
    return Outcome::replied;
  }
  return Outcome::runs;
}

std::string_view Admission::check_script(std::uint32_t flags, bool read_only) {
  const bool stale = is_stale();
  const bool has_shebang = (flags & kHasShebang) != 0;
  if (stale && !has_shebang) {
    return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
  }
  if (!has_shebang) return {};

  if ((flags & kNoCluster) != 0 && server_.cluster() != nullptr) {
    return "ERR Can not run script on cluster, 'no-cluster' flag is set.";
  }
  if (stale && (flags & kAllowsStale) == 0) {
    return "MASTERDOWN Link with MASTER is down, replica-serve-stale-data is set to 'no' and "
           "'allow-stale' flag is not set.";
  }

  if ((flags & kNoWrites) == 0) {
    if (is_read_only()) {
      return "READONLY You can not run script with write flag on readonly replica.";
    }
    if (read_only) return "ERR Can not execute a script with write flag using *_ro command.";
    if (lacks_replicas()) return "NOREPLICAS Not enough good replicas to write.";
  }

  if ((flags & (kNoWrites | kAllowsOom)) == 0 && server_.memory().is_full()) {
    return "OOM allow-oom flag is not set on the script, can not run it when used memory > "
           "'maxmemory'";
  }
  return {};
}

// Redis's scriptCall() has its own order of checks.
std::string Admission::check_script_call(const CommandSpec* spec, const Command& command) {
  const VersionTraits& version = server_.process().version();
  const ScriptErrorTexts& texts = *version.script_texts;
  const auto error = [](std::string_view text) { return "ERR " + std::string(text); };
  if (spec == nullptr) {
    if (barred_from_scripts(command[0])) return error(texts.not_allowed);
    note_unknown_command(command, server_.process());
    return error(texts.unknown_command);
  }
  if (!has_valid_arity(*spec, command.size())) return error(texts.wrong_arity);

  if ((spec->flags & kNoScript) != 0) {
    const bool exempt = spec->name == "debug"
                            ? scripts_may_sleep_ && equals_lowercase(command[1], "sleep")
                            : version.wait_in_scripts && spec->name.starts_with("wait");
    if (!exempt) return error(texts.not_allowed);
  }
  if (server_.scripts().read_only() && (spec->flags & (kWrites | kMayReplicate)) != 0) {
    return error("Write commands are not allowed from read-only scripts.");
  }

  if (!is_needed()) return {};
  const std::string_view refusal = script_write_error(*spec);
  if (!refusal.empty() || server_.cluster() == nullptr) return std::string(refusal);
  const Session& caller = server_.sessions()[server_.sessions().current().session];
  return std::string(server_.cluster()->script_rejection(caller, *spec, command));
}

std::string_view Admission::script_write_error(const CommandSpec& spec) {
  if (is_stale() && (spec.flags & kStale) == 0) {
    return "ERR Can not execute the command on a stale replica";
  }
  if ((spec.flags & kWrites) == 0) return {};
  if (const std::string* text = injected_errors_.find(server_.data().actor(), true)) return *text;
  if (server_.scripts().has_written()) return {};  // Failing after a write would break atomicity.
  if (is_read_only()) return "READONLY You can't write against a read only replica.";
  if (const std::string_view error = disk_error(); !error.empty()) return error;
  if (lacks_replicas()) return "NOREPLICAS Not enough good replicas to write.";
  const bool full = (spec.flags & kDenyOom) != 0 && server_.scripts().denies_oom();
  return full ? "OOM command not allowed when used memory > 'maxmemory'." : std::string_view();
}

std::string_view Admission::disk_error() {
  if (!server_.disk().saves_may_fail() || !server_.disk().has_save_points() ||
      !server_.data().is_master()) {
    return {};
  }
  if (server_.config().text(Setting::stop_writes_on_bgsave_error) == "no" ||
      !server_.disk().last_save_failed()) {
    return {};
  }
  return "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist "
         "to disk. Commands that may modify the data set are disabled, because this instance is "
         "configured to report errors during writes if RDB snapshotting fails "
         "(stop-writes-on-bgsave-error option). Please check the Redis logs for details about the "
         "RDB error.";
}

bool Admission::is_read_only() const {
  return !server_.data().is_master() && server_.config().text(Setting::replica_read_only) == "yes";
}

const ClientLimits& Admission::client_limits(SessionId session) const {
  if (server_.config().text(Setting::requirepass).empty()) return limits_;
  return server_.sessions()[session].is(kNotAuthenticated) ? unauthenticated_limits_ : limits_;
}

bool Admission::is_stale() const {
  return !server_.data().is_master() && !server_.replication().connected() &&
         server_.config().text(Setting::replica_serve_stale_data) != "yes";
}

bool Admission::lacks_replicas() {
  return server_.config().number(Setting::min_replicas_to_write) > 0 &&
         server_.replication().refuses_writes();
}

}  // namespace holdfast::sim::redis
