// Command processing: dispatch, execution, propagation and the reply.
#include "sim/redis/server/instance.h"

#include <utility>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/letter_case.h"
#include "sim/redis/text/resp.h"

namespace holdfast::sim::redis {

namespace {

std::string wrong_arity(const CommandSpec& spec) {
  return "ERR wrong number of arguments for '" + std::string(spec.name) + "' command";
}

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

// Detects an HTTP request, which Redis treats as a cross-protocol scripting attack.
bool is_http_request(std::string_view name) {
  return equals_lowercase(name, "post") || equals_lowercase(name, "host:");
}

// Hashes a reply for the run's fingerprint.
std::uint64_t digest(const Reply& reply) {
  std::uint64_t value = static_cast<std::uint64_t>(reply.type) + 0x51ULL;
  value = value * 31 + static_cast<std::uint64_t>(reply.integer);
  value = value * 31 + reply.text.size();
  const std::string_view text = reply.text;
  const auto ch = [text](std::size_t at) {
    return std::uint64_t{static_cast<unsigned char>(text[at])};
  };
  // Hash four bytes per step. This shortens the dependency chain for long replies such as INFO.
  constexpr std::uint64_t kSquare = std::uint64_t{31} * 31;
  std::size_t at = 0;
  for (; at + 4 <= text.size(); at += 4) {
    const std::uint64_t four = (ch(at) * 31 + ch(at + 1)) * kSquare + ch(at + 2) * 31 + ch(at + 3);
    value = value * (kSquare * kSquare) + four;
  }
  for (; at < text.size(); ++at) value = value * 31 + ch(at);
  return value * 31 + reply.elements.size();
}

}  // namespace

SessionId Instance::open_session(history::ActorId client) {
  if (!busy() && running_session_ == 0 && unblocked_.empty()) sessions_.recycle_closed();
  const SessionId session = sessions_.open(client, kernel_.now());
  if (!config_.text(Setting::requirepass).empty()) sessions_[session].modes |= kNotAuthenticated;
  idle_.opened(session);
  return session;
}

void Instance::close_session(SessionId session) {
  if (!sessions_.knows(session)) return;
  if (slow_.suspended && slow_.session == session) {  // The client's script keeps running.
    sessions_.closed(sessions_[session]);
    sessions_[session].queued_commands.clear();
    return;
  }
  end_session(session);
}

// Frees a session's state and discards any commands queued behind a blocking command.
void Instance::end_session(SessionId session) {
  Session& closed = sessions_[session];
  sessions_.closed(closed);
  closed.queued_commands.clear();
  if (closed.is(kMonitors)) monitors_.forget(session);
  if (closed.blocked) {
    ack_waiters_.forget(session);
    blocked_clients_.forget(session);
    pause_.forget(session);
    shutdown_.forget(session);
    closed.blocked = false;
  }
  if (closed.extras) reset_connection(session);
}

void Instance::reset_connection(SessionId id) {
  Session& session = sessions_[id];
  discard_transaction(*this, id);
  monitors_.forget(id);
  tracking_.disable(id);
  pubsub_.forget(id);
  key_notifier_.update_subscriptions();
  session.extras.reset();
  session.modes = config_.text(Setting::requirepass).empty() ? 0U : kNotAuthenticated;
  session.resp3 = false;
  session.database = 0;
  session.name.clear();
}

void Instance::receive(SessionId session, const Command& command) {
  if (!running_ || !sessions_.knows(session) || command.empty()) return;
  if (!accepts_commands() || sessions_.has_arrivals()) return sessions_.queue(session, command);
  dispatch(session, command);
}

Reply Instance::administer(const Command& command) {
  if (!running_ || paused_ || slow_.suspended) return Reply::error("the server does not respond");
  const CommandSpec* spec =
      sentinel_ == nullptr ? find_command(command) : find_sentinel_command(command);
  HOLDFAST_CHECK(spec != nullptr);
  const SessionId id = open_session(0);
  sessions_[id].modes = cluster_ ? std::uint32_t{kAsking} : 0U;
  Reply result;
  const Admission admission = admit(id, *spec, command, result);
  if (admission == Admission::runs) execute(id, *spec, command, result);
  end_session(id);
  wait_for_disk();
  return admission == Admission::held ? Reply::error("the server has paused writes") : result;
}

void Instance::dispatch(SessionId id, const Command& command) {
  Session& session = sessions_[id];
  if (session.blocked) {
    session.queued_commands.push_back(command);
    return;
  }
  const CommandSpec* spec =
      if_supported(sentinel_ == nullptr ? find_command(command) : find_sentinel_command(command));
  session.last_command = spec;
  session.active = kernel_.now();
  if (tracking_.any()) tracking_.enforce_key_limit(0);
  Reply result;
  if (spec == nullptr && cluster_ && cluster_->handle_bus_request(id, command)) return;
  if (spec == nullptr && is_http_request(command[0])) return disconnect(id);
  if (spec == nullptr || !has_valid_arity(*spec, command.size())) {
    const std::string error = spec == nullptr ? unknown_command_error(command) : wrong_arity(*spec);
    return finish(id, reject(id, spec, error));
  }
  // The admission checks are skipped for an ordinary client of an ordinary master.
  if (slow_path_ || (session.modes | (spec->flags & kProtected)) != 0) {
    const Admission admission = admit(id, *spec, command, result);
    if (admission == Admission::held) return;
    if (admission == Admission::replied) return finish(id, std::move(result));
  }
  if ((spec->flags & (kScript | kExec)) != 0 && may_run_long(id, *spec, command)) {
    return run_suspendable(id, *spec, command);
  }
  const bool deferred = !execute(id, *spec, command, result);
  complete_command(id, deferred, std::move(result));
}

// Records the offsets for WAIT, stalls for any fsync or sleep, and replies unless `deferred`.
void Instance::complete_command(SessionId id, bool deferred, Reply&& result) {
  sessions_[id].replicated_up_to = replication_.offset();
  sessions_[id].appended_up_to = disk_.position();
  sleeping_ = pending_sleep_ > Duration::zero();
  const Duration busy = disk_.take_fsync_time() + std::exchange(pending_sleep_, {});
  if (busy > Duration::zero()) stall(busy);
  if (deferred) {
    ack_waiters_.request_acks();
    return after_command(id);
  }
  finish(id, std::move(result));
}

std::string Instance::unknown_command_error(const Command& command) const {
  return sentinel_ == nullptr ? unknown_command(command, find_command(command[0]), *version_)
                              : unknown_sentinel_command(command, *version_);
}

void Instance::finish(SessionId id, Reply&& result) {
  kernel_.mix(digest(result));
  Session& session = sessions_[id];
  const bool silent = session.is(kNoReplies | kSkipNextReply);
  session.modes &= ~kSkipNextReply;
  if (!silent || result.type == Reply::Type::push) reply(id, std::move(result));
  after_command(id);
}

// Runs the follow-up work in Redis's order: this client's tracking invalidations, clients blocked
// on keys, the commands that those clients queued, and finally broadcast invalidations.
void Instance::after_command(SessionId id) {
  Session& session = sessions_[id];
  if (!slow_path_ && session.modes == 0 && unblocked_.empty()) return;
  if (session.is(kTracking)) tracking_.command_finished(session);
  if (session.is(kAsking)) cluster_->command_finished(session);
  if (slow_.suspended) {
    if (session.is(kCloseAfterReply)) disconnect(id);
    return;
  }
  tracking_.send_deferred();
  if (!sleeping_) serve_blocked_clients();
  if (session.is(kCloseAfterReply)) disconnect(id);
  process_unblocked_clients();
}

void Instance::serve_blocked_clients() {
  if (serving_) return;
  serving_ = true;
  blocked_clients_.serve();
  serving_ = false;
}

void Instance::process_unblocked_clients() {
  if (processing_unblocked_ || serving_) return;
  processing_unblocked_ = true;
  for (std::size_t i = 0; i < unblocked_.size(); ++i) process_session_queue(unblocked_[i]);
  unblocked_.clear();
  processing_unblocked_ = false;
  tracking_.send_broadcasts();
}

// Executes and propagates a command. Returns false if the client blocked and has no reply yet.
bool Instance::execute(SessionId id, const CommandSpec& spec, const Command& command,
                       Reply& result) {
  const Session& session = sessions_[id];
  data_.begin(session.client);
  data_.select(session.database);
  running_session_ = id;
  running_command_ = &command;
  Execution execution{*this, data_, spec, command, result, id};
  if (!interrupts_script()) observer_.command_begins(options_.node, command);
  run(execution);
  if (slow_.stack.is_running()) flush_withheld_replies();
  // Like Redis, do not wrap the expiry deletions of SCAN in MULTI/EXEC.
  propagation_.flush(spec.name != "scan");
  running_session_ = 0;
  running_command_ = nullptr;
  return !execution.deferred;
}

// Calls the command's handler and notifies monitors and observers, like Redis's call().
void Instance::run(Execution& execution) {
  const CommandSpec& spec = execution.spec;
  if ((spec.flags & (kWrites | kScript)) != 0) disk_.before_change();
  capture_observed_keys(spec, execution.command);
  if (monitors_.any()) monitors_.begins(execution);
  execution.call_handler();
  if (monitors_.any()) monitors_.ran(execution);
  if (observed_key_count_ > 0) notify_observed_keys(execution.command);
  notify_command_ended(execution);
  if (tracking_.any()) track_read_keys(execution);
}

void Instance::run_queued(SessionId id, const CommandSpec& spec, const Command& command,
                          Reply& result) {
  data_.begin_queued_command();
  data_.select(sessions_[id].database);
  Execution execution{*this, data_, spec, command, result, id};
  execution.in_transaction = true;
  run(execution);
  observed_key_count_ = 0;
}

void Instance::serve_blocked_client(SessionId id, const CommandSpec& spec, const Command& command) {
  Reply result;
  if (!execute(id, spec, command, result)) return;  // The client blocked again.
  sessions_[id].replicated_up_to = replication_.offset();
  sessions_[id].appended_up_to = disk_.position();
  wait_for_disk();
  unblock(id, std::move(result));
  tracking_.send_deferred();
}

// Records read keys for CLIENT TRACKING. As in Redis 7.0, a script that reads tracks its KEYS.
void Instance::track_read_keys(const Execution& execution) {
  const SessionId id = execution.session != 0 ? execution.session : running_session_;
  if (id == 0 || !sessions_[id].is(kTracking)) return;
  const bool reads = (execution.spec.flags & (kReads | kScript)) == kReads;
  if (execution.in_script) {
    script_reads_ = script_reads_ || reads;
    return;
  }
  if (!std::exchange(script_reads_, false) && !reads) return;
  for_each_key(execution.spec, execution.command,
               [this, id](std::string_view key) { tracking_.remember(id, key); });
}

void Instance::capture_observed_key(std::string_view key) {
  Entry& entry = data_.intern(key);
  if (entry.watch == 0) return;
  for (std::size_t i = 0; i < observed_key_count_; ++i) {
    if (observed_keys_[i].entry == &entry) return;
  }
  if (observed_key_count_ == observed_keys_.size()) observed_keys_.emplace_back();
  ObservedKey& observed = observed_keys_[observed_key_count_++];
  observed.entry = &entry;
  observed.value.clear();
  observed.deadline = -1;
  if (!entry.present() || data_.is_expired(entry)) return;
  observed.value.assign(entry.value.text);
  observed.deadline = data_.describe(entry, {}).deadline;
}

void Instance::capture_observed_keys(const CommandSpec& spec, const Command& command) {
  observed_key_count_ = 0;
  if (!has_keys(spec)) return;
  for_each_key(spec, command, [this](std::string_view key) { capture_observed_key(key); });
}

void Instance::notify_observed_keys(const Command& command) {
  for (std::size_t i = 0; i < observed_key_count_; ++i) {
    const ObservedKey& observed = observed_keys_[i];
    ServerObserver::Key key = data_.describe(*observed.entry, observed.value);
    key.deadline = observed.deadline;
    observer_.command_executed(key, command, observed.entry->changed_by == data_.command());
  }
}

void Instance::notify_command_ended(const Execution& execution) {
  if (interrupts_script()) return;
  using Origin = ServerObserver::Ended::Origin;
  const SessionId session = execution.session;
  if (execution.in_script) {
    return observer_.command_ended(
        {options_.node, 0, Origin::script, data_.selected(), execution.command});
  }
  const Origin origin = execution.in_transaction ? Origin::transaction : Origin::client;
  observer_.command_ended(
      {options_.node, session, origin, sessions_[session].database, execution.command});
}

bool Instance::call_from_script(const Command& command, bool read_only, Reply& result) {
  const CommandSpec* spec = if_supported(find_command(command));
  const ScriptErrorTexts& texts = *version_->script_texts;
  const auto fail = [&](std::string_view text) { return result = Reply::error(text), false; };
  const auto fail_by = [&](std::string_view text) { return fail("ERR " + std::string(text)); };
  if (spec == nullptr) {
    return fail_by(barred_from_scripts(command[0]) ? texts.not_allowed : texts.unknown_command);
  }
  if (!has_valid_arity(*spec, command.size())) return fail_by(texts.wrong_arity);
  const bool exempt = spec->name == "debug"
                          ? scripts_may_sleep_ && equals_lowercase(command[1], "sleep")
                          : version_->wait_in_scripts && spec->name.starts_with("wait");
  if ((spec->flags & kNoScript) != 0 && !exempt) return fail_by(texts.not_allowed);
  if (read_only && (spec->flags & (kWrites | kMayReplicate)) != 0) {
    return fail("ERR Write commands are not allowed from read-only scripts.");
  }
  if (slow_path_) {
    const std::string_view error = script_rejection(*spec, command);
    if (!error.empty()) return fail(error);
  }
  if ((spec->flags & kWrites) != 0) scripts_.note_write();
  Execution execution{*this, data_, *spec, command, result};
  execution.in_script = true;
  for_each_key(*spec, command, [this](std::string_view key) { capture_observed_key(key); });
  execution.call_handler();
  notify_command_ended(execution);
  if (monitors_.any()) monitors_.ran(execution);
  if (tracking_.any()) track_read_keys(execution);
  if (!scripts_.resp3()) make_resp2(result);
  return true;
}

void Instance::replay(const Command& command, int& database) {
  const CommandSpec* spec = if_supported(find_command(command));
  if (monitors_.any()) monitors_.replays(spec, command, database);
  if (spec == nullptr || (spec->flags & kNotQueued) != 0) return;  // Skip MULTI and EXEC.
  data_.begin(0);
  data_.select(database);
  if ((spec->flags & (kWrites | kScript)) != 0) disk_.before_change();
  data_.set_replaying(true);
  scratch_ = Reply();
  Execution execution{*this, data_, *spec, command, scratch_};
  execution.call_handler();
  data_.set_replaying(false);
  database = data_.selected();
  propagation_.flush(true);
}

void Instance::push(SessionId session, Reply&& message) {
  if (push_sink_ != nullptr && session == running_session_) {
    return push_sink_->push_back(std::move(message));
  }
  send_to_client(session, std::move(message), true);
}

void Instance::flush_withheld_replies() {
  if (std::exchange(withholding_replies_, false) && !stalled_) flush_pending_replies();
}

void Instance::flush_pending_replies() {
  for (PendingReply& pending : std::exchange(pending_replies_, {})) {
    send_to_client(pending.session, std::move(pending.text), pending.is_push);
  }
}

// Sends a reply or push, or buffers it while the server is stalled or inside a long script.
void Instance::send_to_client(SessionId id, Reply&& text, bool is_push) {
  if (stalled_ || withholding_replies_) {
    pending_replies_.push_back({id, std::move(text), is_push});
    return;
  }
  const Session& session = sessions_[id];
  if (!session.open) return;
  session.resp3 ? make_resp3(text) : make_resp2(text);
  if (is_push) return host_.send_push(id, std::move(text));
  host_.send_reply(id, std::move(text));
}

}  // namespace holdfast::sim::redis
