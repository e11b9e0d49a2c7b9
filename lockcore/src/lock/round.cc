#include "lockcore/src/lock/round.h"

#include <algorithm>
#include <utility>

#include "lockcore/src/lock/identify.h"
#include "lockcore/src/lock/release.h"
#include "lockcore/src/lock/repair.h"
#include "lockcore/src/lock/restart_evidence.h"

namespace holdfast {

namespace {

// Reports the expiry of a shortened lease on time. The watchdog may be sleeping past it.
Task<void> report_expiry(std::shared_ptr<LeaseState> lease) {
  const Instant end = lease->valid_until();
  bool woken = true;
  while (woken && lease->is_active()) {
    woken = co_await Wait(lease->changed(), end);
  }
  lease->check_valid();
}

// Ends a reprieve as soon as a failover begins earlier than the Sentinels' timers allow, as it does
// after SENTINEL FAILOVER. The watchdog may be waiting for a reply.
Task<void> watch_reprieve(std::shared_ptr<LeaseState> lease) {
  const std::shared_ptr<Sentinels> sentinels = lease->context->sentinels(0);
  while (lease->check_valid() && lease->reprieve()) {
    if (sentinels->earliest_failover() < lease->valid_until()) {
      lease->end_reprieve(lease->env().now());
    } else {
      co_await Wait(lease->changed(), lease->valid_until());
    }
  }
}

Task<void> identify_in_background(std::shared_ptr<ClientContext> context, std::size_t node,
                                  std::shared_ptr<Link> link, Instant deadline) {
  co_await identify(std::move(context), node, std::move(link), deadline);
}

// Records whether the node has run the script of a round of this `kind`.
void update_script_cache(Link& link, Round::Kind kind, const CallResult& result) {
  if (kind == Round::Kind::write_back) return;
  std::uint64_t& seen = kind == Round::Kind::renewal ? link.extend_seen : link.acquire_seen;
  if (result.answered()) seen = link.client->generation();
  if (is_noscript(result)) seen = 0;
}

// Describes the access that `lease` needs. Redis before 7.2 does not name the key in NOPERM errors.
std::string required_access(const LeaseState& lease) {
  std::string text = " (the lock must be allowed to run scripts on the key '" + lease.key + "'";
  if (!lease.counter_key.empty()) text += " and on its fencing counter '" + lease.counter_key + "'";
  if (!lease.receipt().empty()) text += " and on '" + lease.receipt() + "'";
  if (lease.uses_fencing_clock()) text += ", and to call TIME unless fencing_clock is false";
  return text + ")";
}

// Extends `error` if the node closed the connection and has never replied to INFO.
void add_proxy_hint(const Endpoint& node, const Link& link, std::string& error) {
  if (!node.probe || link.identified_at != Instant() || link.client->generation() == 0) return;
  if (!error.ends_with("Server closed the connection")) return;
  error += " (if this is a proxy without INFO, such as twemproxy, set probe_servers = false)";
}

Command acquire_all_command(const LeaseStates& leases, std::string_view verb,
                            std::string_view script) {
  const bool fencing = leases[0]->options.fencing;
  Command command = {verb, script};
  command.add(std::ssize(leases) * (fencing ? 2 : 1));
  for (const auto& lease : leases) command.add(lease->key);
  if (fencing) {
    for (const auto& lease : leases) command.add(lease->counter_key);
  }
  command.add(leases[0]->resolved.ttl_ms);
  for (const auto& one : leases) command.add(one->token().text()).add(one->token().id_prefix());
  if (leases[0]->uses_fencing_clock()) command.add(kUsesClock);
  return command;
}

}  // namespace

Round::Round(std::shared_ptr<LeaseState> lease, Kind kind, Instant sent)
    : lease_(std::move(lease)),
      kind_(kind),
      plain_set_(kind == Kind::attempt && lease_->token().attempt() == 1 &&
                 lease_->counter_key.empty() && !lease_->is_taken_over()),
      safeguards_(*lease_,
                  kind == Kind::attempt ? Safeguards::Write::attempt : Safeguards::Write::renewal),
      replication_(safeguards_.replication()),
      sent_(sent),
      token_(lease_->token().text()),
      round_(lease_->votes().round()),
      number_(lease_->fencing_token()),
      number_text_(kind == Kind::write_back || lease_->is_taken_over() ? std::to_string(number_)
                                                                       : std::string()) {}

ScriptCall Round::script_call(std::string_view renewed) const {
  if (kind_ == Kind::renewal) {
    return {&kExtendScript, {lease_->key}, {renewed, lease_->resolved.ttl_ms}};
  }
  const std::string_view clock = lease_->uses_fencing_clock() ? kUsesClock : "";
  if (kind_ == Kind::write_back) {
    return {&kRaiseFenceScript, {lease_->key, lease_->counter_key}, {token_, number_text_, clock}};
  }
  if (lease_->is_taken_over()) {
    // With Redlock, failed attempts can have raised the counters of some nodes.
    const std::string_view exact = lease_->node_count() == 1 ? kExact : "";
    return {&kTakeOverScript,
            {lease_->key, lease_->receipt(), lease_->counter_key},
            {token_, lease_->previous_token(), lease_->resolved.ttl_ms, number_text_, exact}};
  }
  const auto id_prefix = std::string_view(token_).substr(0, AttemptToken::kIdDigits + 1);
  return {&kAcquireScript,
          {lease_->key, lease_->counter_key},
          {token_, id_prefix, lease_->resolved.ttl_ms, clock}};
}

Task<Tally<NodeReply>> Round::broadcast(const std::shared_ptr<Round>& round, Instant until,
                                        std::optional<Failpoint> point) {
  LeaseState& lease = *round->lease_;
  Children<NodeReply> children;
  children.reserve(lease.node_count());
  if (round->kind_ == Kind::attempt) round->skip_unresponsive_nodes();
  const ThreadRole thread =
      round->kind_ == Kind::renewal ? ThreadRole::watchdog : ThreadRole::caller;
  // Pipeline the identification with the command to save a round trip. A new connection gets a
  // longer timeout, so that a late reply to the command can still be counted.
  for (std::size_t node = 0; node < lease.node_count(); ++node) {
    if (round->should_identify(node)) {
      const std::shared_ptr<Link>& link = lease.link(node);
      const Duration grace =
          link->is_identified() ? Duration::zero() : 2 * lease.resolved.request_timeout;
      lease.env().spawn(
          identify_in_background(lease.context, node, link, round->deadline() + grace), thread);
    }
    children.push_back(request_vote(round, node));
  }
  const std::size_t need = lease.resolved.quorum;
  return quorum(lease.env(), thread, std::move(children), need, until, point);
}

// Returns true if the server should be identified together with the command. A retry on a single
// contended instance will probably fail, so on a fast link the check is put off until it succeeds.
bool Round::should_identify(std::size_t node) const {
  // In a Redis Cluster, verify_voter() asks the node that replied. Any other node may be down.
  if (lease_->context->is_cluster()) return false;
  const Link& link = *lease_->link(node);
  // A renewal does not wait for the result, but the safeguards must hear of a new replica.
  if (lease_->context->has_safeguards() && kind_ == Kind::renewal) {
    return !link.is_identified(sent_);
  }
  if (is_identified(node)) return false;
  const bool is_fast = link.round_trip < lease_->resolved.request_timeout / 4;
  return !(lease_->is_contended() && lease_->node_count() == 1 && link.is_identified() && is_fast);
}

// Excludes unresponsive nodes from this attempt, if the others can form a quorum. Otherwise every
// split vote would block all clients for a full timeout. Skipped nodes are probed periodically, and
// a repair gives them the key once they respond.
void Round::skip_unresponsive_nodes() const {
  const Duration probe_interval = 4 * lease_->resolved.request_timeout;
  std::bitset<kMaxNodes> skipped;
  for (std::size_t node = 0; node < lease_->node_count(); ++node) {
    Link& link = *lease_->link(node);
    if (!link.client->is_unresponsive()) continue;
    skipped[node] = sent_ < link.last_probe + probe_interval;
    if (!skipped[node]) link.last_probe = sent_;
  }
  if (lease_->node_count() - skipped.count() < lease_->resolved.quorum) skipped.reset();
  lease_->tokens().set_skipped(skipped);
}

// Returns the refusal if the node's vote is certain not to count.
std::optional<NodeReply> Round::refuse_early(std::size_t node) const {
  const IneligibleReason reason =
      is_identified(node) ? ineligible_reason(node) : IneligibleReason::none;
  if (reason == IneligibleReason::none) return safeguards_.refuse_early(node);

  // ACLs and roles can change without a reconnect, so the next attempt checks them again.
  const bool may_change =
      reason == IneligibleReason::unidentified || reason == IneligibleReason::not_a_master;
  if (may_change) lease_->link(node)->identified = 0;
  return NodeReply{.kind = ReplyKind::refused, .text = describe(node, reason)};
}

// A round that has ended grants nothing, and apply() must see its `yes` to delete the key.
bool Round::needs_verdict(const NodeReply& answer) const {
  return safeguards_.applies_to(answer) && (may_send() || answer.kind != ReplyKind::yes);
}

Task<Vote<NodeReply>> Round::request_vote(std::shared_ptr<Round> round, std::size_t node) {
  Vote<NodeReply> vote;
  if (!round->may_send()) co_return vote;
  if (round->kind_ != Kind::renewal && round->lease_->tokens().is_skipped(node)) {
    vote.value.kind = ReplyKind::not_sent;
    vote.value.text = "skipped because recent requests timed out";
    co_return vote;
  }
  if (round->kind_ == Kind::attempt && must_reexamine_restart(*round->lease_)) {
    co_await examine_start(*round->lease_, round->deadline());
    if (!round->may_send()) co_return vote;
  }
  if (std::optional<NodeReply> refusal = round->refuse_early(node)) {
    vote.value = *std::move(refusal);
    co_return vote;
  }
  LeaseState& lease = *round->lease_;
  const std::shared_ptr<Link> connection = lease.link(node);  // The lease may move to another.
  Link& link = *connection;
  const Instant sent = lease.env().now();
  const std::uint64_t call_id = link.begin_call();
  const bool renews = round->kind_ == Kind::renewal;
  const std::string renewed = renews ? lease.tokens().at(node) : std::string();
  WriteResult written = co_await round->send(node, renewed);
  const bool written_in_time = written.complete;
  if (written_in_time) link.end_call(call_id);
  update_script_cache(link, round->kind_, written.result);
  vote.value = round->parse(std::move(written));
  if (round->kind_ == Kind::attempt && !wrote_nothing(vote.value)) {
    lease.tokens().mark_written(node);
    for (const auto& other : round->batch_) other->tokens().mark_written(node);
  }
  if (is_server_full(vote.value.text)) lease.context->pool().on_rejected(link);
  if (!lease.context->is_cluster()) {
    add_proxy_hint(lease.context->endpoints()[node], link, vote.value.text);
  }
  Instant now = lease.env().now();
  const Duration round_trip = now - sent;
  if (written_in_time) link.round_trip = round_trip;
  if (!round->may_vote(node)) {
    vote.value = co_await verify_voter(round, node, std::move(vote.value), round->deadline());
    now = lease.env().now();
  }
  if (round->needs_verdict(vote.value)) {
    vote.value =
        co_await round->safeguards_.judge(node, std::move(vote.value), round->deadline(), *round);
    now = lease.env().now();
  }
  if (round->safeguards_.must_meet_master(vote.value)) {
    Task<bool> meeting = lease.context->is_cluster()
                             ? inspect_master(*lease.context, node, lease.key, link,
                                              /*is_urgent=*/false, round->deadline())
                             : identify(lease.context, node, connection, round->deadline());
    co_await meeting;
    now = lease.env().now();
  }
  round->safeguards_.reveal_outage(vote.value);
  round->emit_reply(node, vote.value, round_trip, now);
  round->apply(node, vote.value, lease.env().now());  // The observer may have been slow.
  vote.yes = vote.value.kind == ReplyKind::yes && (!renews || lease.votes().counts(node));
  co_return vote;
}

Task<WriteResult> Round::send(std::size_t node, std::string_view renewed) {
  const Link& link = *lease_->link(node);
  RedisClient& client = *link.client;
  // Ignore late replies when WAIT is used, because the write alone does not confirm the lease.
  LateReply late;
  if (replication_.replicas == 0) {
    late.listener = shared_from_this();
    late.tag = static_cast<std::uint32_t>(node);
  }
  if (!batch_.empty()) return send_batch(client, std::move(late));
  const bool renews = kind_ == Kind::renewal;
  const bool has_run = link.has_run(renews ? link.extend_seen : link.acquire_seen);
  // A connection's first attempt always uses the script. A client that may not run scripts could
  // otherwise take a lock that it cannot release.
  if (plain_set_ && has_run) {
    Command set = {"SET", lease_->key, token_, "NX", "PX", lease_->resolved.ttl_ms};
    return write(client, std::move(set), replication_, deadline(), std::move(late));
  }
  const ScriptCall call = script_call(renewed);
  const DuringDiscovery during_discovery = renews ? DuringDiscovery::send : DuringDiscovery::wait;
  if (!has_run) {
    return write(client, as_eval(call), replication_, deadline(), std::move(late),
                 during_discovery);
  }
  return eval(client, call, replication_, deadline(), std::move(late), *this, during_discovery);
}

Task<WriteResult> Round::send_batch(RedisClient& client, LateReply late) {
  // With WAIT, skip EVALSHA: after NOSCRIPT, the pipelined WAIT could use up the whole timeout.
  if (replication_.replicas == 0) {
    Command by_sha = acquire_all_command(batch_, "EVALSHA", kAcquireAllScript.sha1);
    WriteResult written = co_await write(client, std::move(by_sha), replication_, deadline(), late);
    if (!is_noscript(written.result) || !may_send()) co_return written;
  }
  Command by_source = acquire_all_command(batch_, "EVAL", kAcquireAllScript.source);
  co_return co_await write(client, std::move(by_source), replication_, deadline(), late);
}

void Round::assign_fencing_tokens(const Tally<NodeReply>& tally) const {
  std::int64_t highest = 0;
  for (const auto& vote : tally.votes) {
    if (vote && vote->yes) highest = std::max(highest, vote->value.number);
  }
  if (batch_.empty()) return lease_->set_fencing_token(highest);
  for (std::size_t i = 0; i < batch_.size(); ++i) {
    batch_[i]->set_fencing_token(batch_counters_[i].integer);
  }
}

// Identifies the server that sent `answer`, and discards the vote if that server is ineligible.
Task<NodeReply> Round::verify_voter(std::shared_ptr<Round> round, std::size_t node,
                                    NodeReply answer, Instant until) {
  LeaseState& lease = *round->lease_;
  // The safeguards can still accept a write that no replica has acknowledged.
  const bool yes = answer.kind == ReplyKind::yes || round->safeguards_.applies_to(answer);
  const bool no = answer.kind == ReplyKind::foreign || answer.kind == ReplyKind::absent;
  // A single instance's rejection is final, so there is no need to identify the server.
  if (!yes && !(no && lease.node_count() > 1)) co_return answer;
  const std::shared_ptr<Link> connection = lease.link(node);
  const std::uint64_t generation = connection->client->generation();
  const bool identified = co_await identify(lease.context, node, connection, until);
  const IneligibleReason reason =
      identified ? round->ineligible_reason(node) : IneligibleReason::none;
  if (!identified && (yes || round->kind_ == Round::Kind::renewal)) {
    answer.kind = ReplyKind::unknown;
    answer.text = "timed out reading the server's identity (INFO or ROLE)";
  } else if (yes && connection->client->generation() != generation) {
    // Another server may have given its identity, and that one lacks the key.
    answer.kind = ReplyKind::unknown;
    answer.text = "the connection was replaced before the server was identified";
  } else if (reason == IneligibleReason::same_server || reason == IneligibleReason::not_a_master ||
             (yes && reason != IneligibleReason::none)) {
    answer.kind = ReplyKind::ineligible;
    answer.text = round->describe(node, reason);
  }
  co_return answer;
}

Task<void> Round::verify_late_reply(std::shared_ptr<Round> round, std::size_t node,
                                    NodeReply answer) {
  LeaseState& lease = *round->lease_;
  const Instant until = lease.env().now() + lease.resolved.request_timeout;
  if (!round->may_vote(node) || !round->needs_verdict(answer)) {
    answer = co_await verify_voter(round, node, std::move(answer), until);
  }
  if (round->needs_verdict(answer)) {
    answer = co_await round->safeguards_.judge(node, std::move(answer), until, *round);
  }
  round->apply(node, answer, lease.env().now());
}

// An acquire needs a recent identification. A renewal accepts any from the current connection, so
// that a slow INFO reply cannot make it fail.
bool Round::is_identified(std::size_t node) const {
  // A cluster node checks its own role, so a cluster is identified only once.
  if (lease_->context->is_cluster() && lease_->context->servers().is_cluster_node(node)) {
    return true;
  }
  const Link& link = *lease_->link(node);
  return kind_ == Kind::renewal ? link.is_identified() : link.is_identified(sent_);
}

bool Round::may_vote(std::size_t node) const {
  return is_identified(node) && ineligible_reason(node) == IneligibleReason::none;
}

IneligibleReason Round::ineligible_reason(std::size_t node) const {
  if (!batch_.empty() && lease_->context->may_be_proxy()) return IneligibleReason::may_be_proxy;
  std::optional<Duration> min_uptime;
  if (kind_ != Kind::renewal && !lease_->resolved.durable_nodes) {
    min_uptime = lease_->resolved.longest_lease;
  }
  return lease_->context->servers().ineligible_reason(node, min_uptime, lease_->env().now());
}

std::string Round::describe(std::size_t node, IneligibleReason reason) const {
  ClientContext& client = *lease_->context;
  const std::string& first = client.endpoints()[client.servers().first_seen_at(node)].name;
  return client.servers().describe(node, reason, lease_->resolved.longest_lease,
                                   lease_->env().now(), first);
}

void Round::on_late(std::uint32_t tag, const CallResult& result) {
  const Instant now = lease_->env().now();
  update_script_cache(*lease_->link(tag), kind_, result);
  const NodeReply answer = parse({result});
  emit_reply(tag, answer, now - sent_, now);
  if (may_vote(tag) && !needs_verdict(answer)) return apply(tag, answer, lease_->env().now());
  lease_->env().spawn(verify_late_reply(shared_from_this(), tag, answer), ThreadRole::watchdog);
}

NodeReply Round::parse(WriteResult written) {
  NodeReply answer;
  Reply& reply = written.result.reply;
  if (written.result.status != ExecutionStatus::answered) {
    answer.text = std::move(reply.text);
    if (is_server_full(answer.text)) {
      answer.text += "; raise maxclients, or lower max_extra_connections";
    } else if (is_access_denied(answer.text) && !written.result.is_from_discovery) {
      if (batch_.empty()) answer.text += required_access(*lease_);
      for (const auto& lease : batch_) answer.text += required_access(*lease);
    }
    if (written.result.status == ExecutionStatus::not_executed) {
      answer.kind = is_redis_error(answer.text) ? ReplyKind::refused : ReplyKind::not_sent;
      if (lease_->node_count() > 1 && answer.text.starts_with("MOVED ")) {
        answer.text = kClusterInQuorum;
      }
    }
    return answer;
  }
  const bool number = reply.type == Reply::Type::integer;
  if (!batch_.empty()) {
    if (reply.elements.size() == batch_.size()) {
      answer.kind = ReplyKind::yes;
      batch_counters_ = std::move(reply.elements);
    } else if (number && reply.integer >= 1 && reply.integer <= std::ssize(batch_)) {
      answer.kind = ReplyKind::foreign;
      answer.key_index = static_cast<std::size_t>(reply.integer - 1);
    }
  } else if (reply.is_ok() || (number && reply.integer > 0)) {
    answer.kind = ReplyKind::yes;
    answer.number = reply.integer;
    if (kind_ == Kind::write_back && reply.integer != number_) {
      answer.kind = ReplyKind::unknown;
      answer.text = "the node's fencing counter is higher than the chosen token";
    }
  } else if (reply.is_nil() || (number && (reply.integer < 0 || kind_ == Round::Kind::attempt))) {
    answer.kind = ReplyKind::foreign;
    answer.number = reply.integer;
  } else if (number) {
    answer.kind = ReplyKind::absent;
  }
  safeguards_.count_replicas(answer, written, replication_);
  return answer;
}

void Round::apply(std::size_t node, const NodeReply& answer, Instant now) {
  if (!open_) return;
  const Instant before = lease_->valid_until();
  switch (answer.kind) {
    case ReplyKind::yes:
      if (kind_ == Kind::write_back) return;  // A write-back does not extend the TTL.
      if (!lease_->confirm(node, round_, sent_, now)) release_late_key(lease_, node);
      for (std::size_t i = 1; i < batch_.size(); ++i) batch_[i]->confirm(node, round_, sent_, now);
      break;
    case ReplyKind::unacknowledged:
      if (lease_->grant_reprieve(sent_, answer.reprieve, now)) {
        lease_->env().spawn(watch_reprieve(lease_), ThreadRole::watchdog);
      }
      break;
    case ReplyKind::foreign:
    case ReplyKind::absent:
      lease_->deny(node, answer.kind == ReplyKind::foreign, round_, now);
      absent_[node] = answer.kind == ReplyKind::absent;
      break;
    default:
      return;  // The reply proves nothing about the key.
  }
  lease_->emit_if_validity_moved(before, node, now);
  if (lease_->is_active() && lease_->valid_until() < before) {
    lease_->env().spawn(report_expiry(lease_), ThreadRole::watchdog);
  }
  if (kind_ == Kind::renewal && absent_.any()) repair_absent();
}

// Runs after each reply, because any reply may complete the quorum that makes a repair safe.
void Round::repair_absent() {
  if (!lease_->may_repair(round_)) return;
  for (std::size_t node = 0; node < lease_->node_count(); ++node) {
    if (absent_[node]) repair(lease_, node, round_);
  }
  absent_.reset();
}

void Round::emit_reply(std::size_t node, const NodeReply& answer, Duration round_trip,
                       Instant now) {
  const bool unknown = answer.kind == ReplyKind::unknown || answer.kind == ReplyKind::not_sent;
  LockEvent answered =
      lease_->event(unknown ? LockEvent::Kind::node_unknown : LockEvent::Kind::node_answered, now);
  answered.token = token_;
  answered.node = static_cast<std::uint32_t>(node);
  answered.yes = answer.kind == ReplyKind::yes;
  answered.renewal = kind_ == Round::Kind::renewal;
  answered.round_trip = round_trip;
  answered.text = answer.text;
  lease_->emit(answered);
}

}  // namespace holdfast
