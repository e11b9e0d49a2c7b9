// The checks that may reject a command before it runs, in the order of Redis's processCommand().
#include <array>
#include <string>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/integer_text.h"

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
      request.server.config().text(Setting::enable_debug_command) != "no")
    return {};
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
  const std::string* text =
      request.server.injected_errors().find(request.session.client, request.is(kWrites));
  return text == nullptr ? std::string() : *text;
}

std::string cluster_redirect(const AdmissionRequest& request) {
  Cluster* const cluster = request.server.cluster();
  return cluster == nullptr ? std::string()
                            : cluster->redirection(request.session, request.spec, request.command);
}

// Evicts keys if needed. Inside MULTI even reads can fail with OOM, because queueing uses memory.
std::string out_of_memory(const AdmissionRequest& request) {
  Memory& memory = request.server.memory();
  memory.evict_if_needed();
  const bool grows = request.is(kDenyOom) || (request.in_multi() && !request.is(kNotQueued));
  if (!memory.is_full()) return {};
  return grows ? "OOM command not allowed when used memory > 'maxmemory'." : "";
}

std::string saves_failed(const AdmissionRequest& request) {
  if (!request.is(kWrites) && request.spec.name != "ping") return {};
  return std::string(request.server.disk_error());
}

std::string too_few_replicas(const AdmissionRequest& request) {
  if (!request.is(kWrites) || !request.server.lacks_replicas()) return {};
  return "NOREPLICAS Not enough good replicas to write.";
}

std::string read_only(const AdmissionRequest& request) {
  if (!request.is(kWrites) || !request.server.is_read_only()) return {};
  return "READONLY You can't write against a read only replica.";
}

std::string only_pubsub(const AdmissionRequest& request) {
  if (!request.session.is(kSubscribed) || request.session.resp3 || request.is(kAllowSubscribed))
    return {};
  return "ERR Can't execute '" + std::string(request.spec.name) +
         "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
         "context";
}

std::string master_down(const AdmissionRequest& request) {
  if (request.is(kStale) || !request.server.is_stale()) return {};
  return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
}

std::string still_loading(const AdmissionRequest& request) {
  if (!request.server.loading() || request.is(kLoading)) return {};
  return "LOADING Redis is loading the dataset in memory";
}

std::string busy_script(const AdmissionRequest& request) {
  if (!request.server.busy_with_script() || request.is(kAllowBusy)) return {};
  return std::string(request.server.scripts().busy_error());
}

std::string only_monitors(const AdmissionRequest& request) {
  if (!request.session.is(kMonitors) || !request.is(kWrites | kReads | kMayReplicate)) return {};
  return "ERR Replica can't interact with the keyspace";
}

using Check = std::string (*)(const AdmissionRequest& request);  // Returns an error, or "" to pass.
constexpr std::array<Check, 14> kAdmissionChecks = {
    protected_command, not_authenticated, not_in_multi,     injected,     cluster_redirect,
    out_of_memory,     saves_failed,      too_few_replicas, read_only,    only_pubsub,
    master_down,       still_loading,     busy_script,      only_monitors};

bool is_held(ClientPause::Kind pause, std::uint32_t flags) {
  if (pause == ClientPause::Kind::writes) return (flags & (kWrites | kMayReplicate)) != 0;
  return pause == ClientPause::Kind::all;
}

}  // namespace

std::string Instance::rejection(const Session& session, const CommandSpec& spec,
                                const Command& command) {
  const AdmissionRequest request{*this, session, spec, command,
                                 flags_with_queue(*this, session, spec, command)};
  for (const Check check : kAdmissionChecks) {
    std::string error = check(request);
    if (!error.empty()) return error;
  }
  return {};
}

// Builds the error reply. A rejection inside MULTI makes EXEC fail; a rejected EXEC discards MULTI.
Reply Instance::reject(SessionId id, const CommandSpec* spec, std::string_view error) {
  Session& session = sessions_[id];
  if (spec == nullptr || (spec->flags & kExec) == 0) {
    if (session.is(kInMulti)) session.modes |= kDirtyExec;
    return Reply::error(error);
  }
  discard_transaction(*this, id);
  if (cluster_ && is_redirection(error)) return Reply::error(error);
  if (error.starts_with("ERR ")) error.remove_prefix(4);
  return Reply::error("EXECABORT Transaction discarded because of: " + std::string(error));
}

Instance::Admission Instance::admit(SessionId id, const CommandSpec& spec, const Command& command,
                                    Reply& result) {
  Session& session = sessions_[id];
  if (const std::string error = rejection(session, spec, command); !error.empty()) {
    result = reject(id, &spec, error);
    return Admission::replied;
  }
  if (is_held(pause_.kind(), flags_with_queue(*this, session, spec, command))) {
    session.queued_commands.insert(session.queued_commands.begin(), command);
    pause_.hold(id);
    return Admission::held;
  }
  if (session.is(kInMulti) && (spec.flags & kNotQueued) == 0) {
    // Do not store the command if EXEC is already certain to fail.
    if (!session.is(kDirtyExec | kDirtyCas))
      session.ensure_extras().queue.push_back({&spec, command});
    result = Reply::status("QUEUED");
    return Admission::replied;
  }
  return Admission::runs;
}

// Returns the error for a redis.call(), or "". Redis's scriptCall() has its own order of checks.
std::string_view Instance::script_rejection(const CommandSpec& spec, const Command& command) {
  const std::string_view error = script_write_rejection(spec);
  if (!error.empty() || !cluster_) return error;
  return cluster_->script_rejection(sessions_[running_session_], spec, command);
}

std::string_view Instance::script_write_rejection(const CommandSpec& spec) {
  if (is_stale() && (spec.flags & kStale) == 0) {
    return "ERR Can not execute the command on a stale replica";
  }
  if ((spec.flags & kWrites) == 0) return {};
  if (const std::string* text = injected_errors_.find(data_.actor(), true)) return *text;
  if (scripts_.has_written()) return {};  // Failing after a write would break atomicity.
  if (is_read_only()) return "READONLY You can't write against a read only replica.";
  if (const std::string_view error = disk_error(); !error.empty()) return error;
  if (lacks_replicas()) return "NOREPLICAS Not enough good replicas to write.";
  const bool full = (spec.flags & kDenyOom) != 0 && scripts_.denies_oom();
  return full ? "OOM command not allowed when used memory > 'maxmemory'." : std::string_view();
}

std::string_view Instance::disk_error() {
  if (!disk_.saves_may_fail() || !disk_.has_save_points() || !data_.is_master()) return {};
  if (config_.text(Setting::stop_writes_on_bgsave_error) == "no" || !disk_.last_save_failed()) {
    return {};
  }
  return "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist "
         "to disk. Commands that may modify the data set are disabled, because this instance is "
         "configured to report errors during writes if RDB snapshotting fails "
         "(stop-writes-on-bgsave-error option). Please check the Redis logs for details about the "
         "RDB error.";
}

bool Instance::is_read_only() const {
  return !data_.is_master() && config_.text(Setting::replica_read_only) == "yes";
}

const ClientLimits& Instance::client_limits(SessionId session) {
  if (!slow_path_ || config_.text(Setting::requirepass).empty()) return limits_;
  return sessions_[session].is(kNotAuthenticated) ? unauthenticated_limits_ : limits_;
}

bool Instance::is_stale() {
  return !data_.is_master() && !replication_.connected() &&
         config_.text(Setting::replica_serve_stale_data) != "yes";
}

bool Instance::lacks_replicas() {
  return config_.number(Setting::min_replicas_to_write) > 0 && replication_.refuses_writes();
}

}  // namespace holdfast::sim::redis
