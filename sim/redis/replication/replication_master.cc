// The master side of replication: accepting syncs, feeding replicas and counting their ACKs.
#include <algorithm>
#include <string>
#include <utility>

#include "sim/core/message_log.h"
#include "sim/redis/cluster/cluster.h"
#include "sim/redis/replication/replication.h"
#include "sim/redis/server/event_kinds.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

// -- Requests. Only simulated servers send them, so they are well-formed.

bool Replication::handle_request(SessionId session, const Command& command) {
  const bool is_known = command[0] == "REPLCONF" || command[0] == "PSYNC";
  Session& sender = server_.sessions()[session];
  if (!is_known || !is_node_actor(sender.client) || server_.sentinel() != nullptr) return false;

  if (command[1] == "ACK") {
    handle_ack(session, command);
  } else if (command[0] == "REPLCONF") {  // REPLCONF ip-address HOST listening-port PORT
    const auto port = static_cast<std::uint16_t>(parse_integer(command[4]).value());
    sender.ensure_extras().announced = {std::string(command[2]), port};
    server_.replies().send(session, Reply::status("OK"));
  } else if (sender.open) {
    handle_psync(session, command);
  }
  return true;
}

// Returns the error for a PSYNC that this server cannot serve now, or "".
std::string_view Replication::sync_refusal(const Command& psync) {
  if (process_.loading()) return "LOADING Redis is loading the dataset in memory";
  if (process_.suspended()) return server_.scripts().busy_error();

  const bool promotes = psync.size() > 3;
  if (promotes && !master_) return "ERR PSYNC FAILOVER can't be sent to a master.";
  if (promotes && psync[1] != replid()) return "ERR PSYNC FAILOVER replid must match my replid.";
  if (server_.manual_failover().on()) return "NOMASTERLINK Can't SYNC while failing over";
  if (master_ && !connected() && !promotes) {
    return "NOMASTERLINK Can't SYNC while not connected with my master";
  }
  return {};
}

// Handles PSYNC REPLID NEXT-OFFSET [FAILOVER], like syncCommand().
void Replication::handle_psync(SessionId session, const Command& command) {
  if (const std::string_view error = sync_refusal(command); !error.empty()) {
    return server_.replies().send(session, Reply::error(error));
  }
  if (command.size() > 3) change_role(std::nullopt);

  start_feeding();
  Session& sender = server_.sessions()[session];
  sender.modes |= kReplica;
  replicas_.push_back({.session = session,
                       .node = node_of_actor(sender.client),
                       .address = sender.ensure_extras().announced,
                       .last_second = second()});
  arm_cron();

  const std::string_view id = command[1];
  const std::int64_t reached = parse_integer(command[2]).value() - 1;
  const bool shares_history = id == replid() || (id == replid2_ && reached < second_offset_);
  if (!shares_history || !backlog_.covers(reached)) {
    ++syncs_.full;
    syncs_.partial_rejected += id == "?" ? 0 : 1;
    return start_due_syncs();
  }

  ++syncs_.partial;
  const auto message = std::make_shared<ReplicationMessage>(ReplicationMessage::Kind::resume);
  message->replid = replid();
  backlog_.after(reached, [&](const Command& missed) { message->commands.push_back(missed); });
  replicas_.back().phase = Phase::streaming;
  send_now(replicas_.back(), message);
  recount();
}

// Handles REPLCONF ACK OFFSET FACK OFFSET.
void Replication::handle_ack(SessionId session, const Command& command) {
  const auto state = std::ranges::find(replicas_, session, &ReplicaState::session);
  if (state == replicas_.end()) return;
  state->last_second = second();
  state->acked = std::max(state->acked, parse_integer(command[2]).value());
  state->fsynced = std::max(state->fsynced, parse_integer(command[4]).value());

  if (state->phase == Phase::transferring && !child_is_slow_) end_transfers();
  if (state->phase == Phase::awaiting_ack) {
    state->phase = Phase::streaming;
    write_output();
  }

  // Redis first reads all sockets that are ready, so WAIT can count more replicas than it asked
  // for. That happens on a busy machine, where a turn of the event loop takes up to a millisecond.
  const auto end_waits = [](void* instance, std::uint64_t generation) {
    Instance& server = *static_cast<Instance*>(instance);
    const ServerProcess& process = server.process();
    if (generation == process.generation() && !process.busy()) server.ack_waiters().check();
  };
  const bool reads_more = replicas_.size() > 1 && process_.toss_coin() && process_.toss_coin();
  if (!reads_more) return end_waits(&server_, process_.generation());
  process_.kernel().after(std::chrono::milliseconds(1),
                          {end_waits, &server_, process_.generation(), kWaitEnds});
}

// -- Full syncs

// Prepares for one more replica. The first one creates the backlog and a new replication id.
void Replication::start_feeding() {
  if (has_backlog_ && !master_ && replicas_.empty()) {
    const std::int64_t ttl = server_.config().number(Setting::repl_backlog_ttl);
    has_backlog_ = ttl == 0 || second() - alone_since_ <= ttl;
  }
  if (!std::exchange(has_backlog_, true)) {
    backlog_.restart(offset());
    change_id();
    // Replication that began before the run would have a nonzero offset, so add a PING. Sentinel
    // then prefers these replicas to one that has lost its data, which reports the offset 1.
    if (process_.predates_run()) backlog_.append(Command{"ping"});
  }

  if (!master_) server_.data().propagation().set_replicas(this);
  server_.data().set_expiry_consumer(ExpiryConsumer::replicas, true);
}

// Sends one snapshot to all waiting replicas, once the first has waited repl-diskless-sync-delay.
void Replication::start_due_syncs() {
  const auto first = std::ranges::find(replicas_, Phase::waiting, &ReplicaState::phase);
  if (first == replicas_.end()) return;
  const Configuration& config = server_.config();
  const bool diskless =
      config.text(Setting::repl_diskless_sync) == "yes" && !process_.host().network()->is_instant();
  if (diskless && lag(*first) < config.number(Setting::repl_diskless_sync_delay)) return;
  if (transfer_timer_.pending()) return;  // Redis runs one child process at a time.

  const auto message = std::make_shared<ReplicationMessage>(ReplicationMessage::Kind::snapshot);
  message->data = std::make_unique<Snapshot>();
  server_.disk().copy_dataset(*message->data);
  if (server_.cluster() != nullptr) message->commands = server_.cluster()->replicated_migrations();
  needs_select_ = true;

  const FullSync style = process_.version().full_sync;
  const bool streams_at_once = !diskless || style == FullSync::stream_at_once;
  for (ReplicaState& state : replicas_) {
    if (state.phase != Phase::waiting) continue;
    state.phase = streams_at_once ? Phase::streaming : Phase::transferring;
    if (streams_at_once) state.last_second = second();
    send_now(state, message);
  }
  if (streams_at_once) return recount();

  // The master checks for the exit of the snapshot's child process at each ACK and in serverCron().
  // If the first ACK arrives before that exit, the stream starts only at the second ACK. That
  // happened in 6 of 12 syncs with Redis 7.0.15, hence the coin toss.
  child_is_slow_ = style == FullSync::stream_after_ack && process_.toss_coin();
  transfer_timer_.arm(process_.next_cron_tick(process_.kernel().now()));
}

// Puts the replicas of a diskless sync online, like updateSlavesWaitingBgsave().
void Replication::end_transfers() {
  if (process_.busy()) return transfer_timer_.arm(process_.next_cron_tick(process_.kernel().now()));
  transfer_timer_.stop();
  for (ReplicaState& state : replicas_) {
    if (state.phase != Phase::transferring) continue;
    state.phase = Phase::awaiting_ack;
    state.last_second = second();
  }
  recount();
}

// -- The stream

void Replication::feed(std::span<const Effect> effects) {
  const auto message = std::make_shared<ReplicationMessage>(ReplicationMessage::Kind::effects);
  message->commands.reserve(effects.size());
  for (const Effect& effect : effects) {
    const bool is_selected = !needs_select_ && effect.database == backlog_.database;
    if (effect.database != kAnyDatabase && !is_selected) {
      needs_select_ = false;
      backlog_.database = effect.database;
      message->commands.push_back({"SELECT", IntegerText(effect.database).view()});
    }
    message->commands.push_back(effect.command);
  }

  for (const Command& command : message->commands) backlog_.append(command);
  broadcast(message);
}

void Replication::request_acks() {
  if (replicas_.empty()) return;
  const Effect ask{Command{"REPLCONF", "GETACK", "*"}, kAnyDatabase};
  feed({&ask, 1});
}

// Adds a message to the output buffer of each replica whose snapshot has been taken.
void Replication::broadcast(const Message& message) {
  // Under `appendfsync always`, replicas get a write only after its fsync, as the client does.
  const SimTime ready = process_.kernel().now() + server_.disk().pending_fsync_time();
  for (ReplicaState& state : replicas_) {
    if (state.phase == Phase::waiting) continue;
    const SimTime departure = ready + process_.host().replication_lag(state.node);
    state.output.push_back(ReplicaState::Output{departure, message, log_sent(state, *message)});
  }
  write_output();
}

// Returns the message's id in the kernel's message log, or 0 if it is not logged.
std::uint32_t Replication::log_sent(const ReplicaState& state, const ReplicationMessage& message) {
  MessageLog* const log = process_.kernel().message_log();
  if (log == nullptr || process_.host().network()->is_instant()) return 0;

  using Kind = ReplicationMessage::Kind;
  const bool is_resync = message.kind == Kind::resume || message.kind == Kind::snapshot;
  const std::uint32_t id = log->sent(
      {.master = process_.options().node, .node = state.node, .text = is_resync ? "resync" : ""});
  for (const Command& command : message.commands) log->append(id, command);
  return id;
}

// Writes to the socket, ahead of the output buffer.
void Replication::send_now(const ReplicaState& state, const Message& message) {
  process_.host().network()->push(process_.options().node, state.session, message,
                                  log_sent(state, *message));
}

void Replication::write_output() {
  if (process_.busy()) return;
  for (ReplicaState& state : replicas_) {
    if (state.phase != Phase::streaming) continue;
    while (!state.output.empty() && state.output.front().departure <= process_.kernel().now()) {
      ReplicaState::Output next = state.output.pop_front();
      process_.host().network()->push(process_.options().node, state.session,
                                      std::move(next.message), next.log_id);
    }
    if (!state.output.empty()) output_timer_.arm(state.output.front().departure);
  }
}

// -- Heartbeats and disconnects

void Replication::master_cron() {
  const Configuration& config = server_.config();
  const std::int64_t runs = (process_.kernel().now() - cron_origin_) / std::chrono::seconds(1);
  const bool ping_is_due = runs % config.number(Setting::repl_ping_replica_period) == 0;
  // A PING advances the offset, which must not move during a manual failover.
  const bool fails_over =
      server_.manual_failover().on() ||
      (server_.cluster() != nullptr && server_.cluster()->manual_failover_active());
  if (ping_is_due && !master_ && !replicas_.empty() && !fails_over) {
    const Effect ping{Command{"ping"}, kAnyDatabase};
    feed({&ping, 1});
  }

  std::vector<SessionId> silent;
  for (const ReplicaState& state : replicas_) {
    if (state.phase == Phase::waiting) {
      send_now(state, std::make_shared<ReplicationMessage>(ReplicationMessage::Kind::keepalive));
    } else if (state.online() && lag(state) > config.number(Setting::repl_timeout)) {
      silent.push_back(state.session);
    }
  }
  for (const SessionId session : silent) server_.dispatcher().disconnect(session);

  start_due_syncs();
  recount();
}

void Replication::drop_closed_replicas() {
  const auto is_closed = [this](const ReplicaState& state) {
    return !server_.sessions().is_open(state.session);
  };
  if (process_.busy() || std::erase_if(replicas_, is_closed) == 0) return;

  if (replicas_.empty()) {
    alone_since_ = second();
    server_.data().set_expiry_consumer(ExpiryConsumer::replicas, false);
  }
  recount();
}

void Replication::disconnect_replicas() {
  server_.sessions().each([this](const Session& session) {
    if (session.is(kReplica)) server_.dispatcher().disconnect(session.id);
  });
}

// -- Counts for WAIT and min-replicas-to-write

int Replication::online() const {
  return static_cast<int>(std::ranges::count_if(replicas_, &ReplicaState::online));
}

std::int64_t Replication::acked(std::int64_t offset) const {
  return std::ranges::count_if(replicas_, [offset](const ReplicaState& state) {
    return state.online() && state.acked >= offset;
  });
}

std::int64_t Replication::fsynced(std::int64_t offset) const {
  return std::ranges::count_if(replicas_, [offset](const ReplicaState& state) {
    return state.online() && state.fsynced >= offset;
  });
}

void Replication::recount() {
  const std::int64_t max_lag = server_.config().number(Setting::min_replicas_max_lag);
  good_ = std::ranges::count_if(replicas_, [&](const ReplicaState& state) {
    return state.online() && lag(state) <= max_lag;
  });
  // Re-evaluate now, so that the observer learns of a recovery even if no client writes.
  if (too_few_replicas_) refuses_writes();
}

bool Replication::refuses_writes() {
  const Configuration& config = server_.config();
  const bool applies = !master_ && config.number(Setting::min_replicas_max_lag) > 0;
  report_too_few_replicas(applies && good_ < config.number(Setting::min_replicas_to_write));
  return too_few_replicas_;
}

void Replication::report_too_few_replicas(bool too_few) {
  if (too_few == std::exchange(too_few_replicas_, too_few)) return;
  process_.observer().refuses_writes(process_.options().node, too_few);
}

}  // namespace holdfast::sim::redis
