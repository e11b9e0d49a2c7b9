#include "lockcore/src/lock/round.h"

#include <utility>

#include "lockcore/src/lock/identify.h"
#include "lockcore/src/lock/release.h"
#include "lockcore/src/lock/repair.h"

namespace holdfast {

namespace {

// The promise ends earlier now than the watchdog may already be waiting until.
Task<void> tell_the_end(std::shared_ptr<Hold> hold) {
  const Instant end = hold->valid_until();
  bool early = true;
  while (early && hold->armed()) {
    early = co_await Wait(hold->changed, end);
  }
  hold->check();
}

Task<void> ask_along(std::shared_ptr<ClientContext> nodes, std::size_t node,
                     std::shared_ptr<Link> link, Instant deadline) {
  co_await identify(std::move(nodes), node, std::move(link), deadline);
}

// Whether the node knows a renewal's script, by its answer.
void note_script(Link& link, const CallResult& result) {
  if (result.answered()) link.extend_seen = link.client->generation();
  if (is_noscript(result)) link.extend_seen = 0;
}

}  // namespace

std::string too_few_confirmed(int acknowledged, int wanted) {
  return std::to_string(acknowledged) + " of " + std::to_string(wanted) + " replicas confirmed";
}

Round::Round(std::shared_ptr<Hold> hold, Kind kind, Instant sent, std::int64_t number)
    : hold_(std::move(hold)),
      kind_(kind),
      plain_set_(kind == Kind::attempt && hold_->token.attempt() == 1 &&
                 hold_->counter_key.empty()),
      replication_(kind == Kind::attempt ? hold_->terms.on_acquire : hold_->terms.on_renewal),
      sent_(sent),
      token_(hold_->token.text()),
      round_(hold_->rounds),
      number_(number),
      number_text_(kind == Kind::write_back ? std::to_string(number) : std::string()) {}

ScriptCall Round::script_call(std::string_view renewed) const {
  if (kind_ == Kind::renewal) {
    return {&kExtendScript, {hold_->key}, {renewed, hold_->terms.ttl_ms}};
  }
  if (kind_ == Kind::write_back) {
    return {&kRaiseScript, {hold_->key, hold_->counter_key}, {token_, number_text_}};
  }
  const auto id_prefix = std::string_view(token_).substr(0, AttemptToken::kIdDigits + 1);
  return {
      &kAcquireScript, {hold_->key, hold_->counter_key}, {token_, id_prefix, hold_->terms.ttl_ms}};
}

Task<Tally<NodeAnswer>> Round::ask_all(const std::shared_ptr<Round>& round, Instant until,
                                       std::optional<Failpoint> point) {
  Hold& hold = *round->hold_;
  Children<NodeAnswer> children;
  children.reserve(hold.size());
  if (round->kind_ == Kind::attempt) round->pass_over_hanging();
  const ThreadRole thread =
      round->kind_ == Kind::renewal ? ThreadRole::watchdog : ThreadRole::caller;
  // The question goes with the command: it costs no round trip, and on a new connection it may be
  // answered as late as that.
  for (std::size_t node = 0; node < hold.size(); ++node) {
    if (round->asks_along(node)) {
      const std::shared_ptr<Link>& link = hold.nodes[node];
      const Duration more = link->is_identified() ? Duration::zero() : hold.terms.cleanup_budget;
      hold.env().spawn(ask_along(hold.client, node, link, round->deadline() + more), thread);
    }
    children.push_back(ask(round, node));
  }
  const std::size_t need = hold.terms.quorum;
  return quorum(hold.env(), thread, std::move(children), need, until, point);
}

// Who waits is mostly refused again, and a single node's no needs no vote: of a server that was
// known a moment ago he asks when it has given him the lock, if there will be time for that.
bool Round::asks_along(std::size_t node) const {
  if (is_known(node)) return false;
  const Link& link = *hold_->nodes[node];
  const bool is_near = link.round_trip < hold_->terms.request_timeout / 4;
  return !(hold_->waits && hold_->size() == 1 && link.is_identified() && is_near);
}

// What is given to a node that hangs or is gone costs a command, a release and their deadlines each
// time, and wins nothing; where votes are split, nobody gets a quorum until then. A try now and
// then asks it all the same, and so do all when the others are no quorum. A renewal will bring it
// the key once it answers.
void Round::pass_over_hanging() const {
  const Duration now_and_then = 4 * hold_->terms.request_timeout;
  std::bitset<kMaxNodes> hanging;
  for (std::size_t node = 0; node < hold_->size(); ++node) {
    Link& link = *hold_->nodes[node];
    if (!link.client->is_unresponsive()) continue;
    hanging[node] = sent_ < link.asked_in_silence + now_and_then;
    if (!hanging[node]) link.asked_in_silence = sent_;
  }
  if (hold_->size() - hanging.count() >= hold_->terms.quorum) hold_->passed_over = hanging;
}

Task<Vote<NodeAnswer>> Round::ask(std::shared_ptr<Round> round, std::size_t node) {
  Vote<NodeAnswer> vote;
  if (!round->may_send()) co_return vote;  // cancelled before it was sent
  if (round->kind_ != Kind::renewal && round->hold_->passed_over[node]) {
    vote.value.kind = NodeAnswer::Kind::unreached;
    vote.value.text = "not asked: it has not answered lately";
    co_return vote;
  }
  if (round->is_known(node)) {
    const Objection objection = round->objection(node);
    if (objection != Objection::none) {
      // What may change without a new connection is asked for again by the next try.
      const bool may_change =
          objection == Objection::unidentified || objection == Objection::not_a_master;
      if (may_change) round->hold_->nodes[node]->identified = 0;
      vote.value.kind = NodeAnswer::Kind::refused;
      vote.value.text = round->describe(node, objection);
      co_return vote;
    }
  }
  Hold& hold = *round->hold_;
  Link& link = *hold.nodes[node];
  const Instant sent = hold.env().now();
  const std::uint64_t turn = link.begin();
  const bool renews = round->kind_ == Kind::renewal;
  const std::string renewed = renews ? hold.token_at(node) : std::string();
  Written written = co_await round->send(node, renewed);
  const bool written_in_time = written.complete;
  if (written_in_time) link.end(turn);
  if (renews) note_script(link, written.result);
  vote.value = round->read(std::move(written));
  Instant now = hold.env().now();
  const Duration round_trip = now - sent;
  if (written_in_time) link.round_trip = round_trip;
  if (!round->may_vote(node)) {
    vote.value = co_await examine(round, node, std::move(vote.value), round->deadline());
    now = hold.env().now();
  }
  round->tell_answered(node, vote.value, round_trip, now);
  round->settle(node, vote.value, hold.env().now());  // an observer may take its time
  vote.yes = vote.value.kind == NodeAnswer::Kind::yes && (!renews || hold.counts(node));
  co_return vote;
}

Task<Written> Round::send(std::size_t node, std::string_view renewed) {
  RedisClient& client = *hold_->nodes[node]->client;
  // A renewal that WAITs is not confirmed by a late write alone: unknown it stays.
  LateReply late;
  if (replication_.replicas == 0) {
    late.listener = shared_from_this();
    late.tag = static_cast<std::uint32_t>(node);
  }
  if (plain_set_) {
    Command set = {"SET", hold_->key, token_, "NX", "PX", hold_->terms.ttl_ms};
    return write(client, std::move(set), replication_, deadline(), std::move(late));
  }
  const ScriptCall call = script_call(renewed);
  const bool renews = kind_ == Kind::renewal;
  const DuringDiscovery during_discovery = renews ? DuringDiscovery::send : DuringDiscovery::wait;
  if (renews && !hold_->nodes[node]->has_run(hold_->nodes[node]->extend_seen)) {
    return write(client, as_eval(call), replication_, deadline(), std::move(late),
                 during_discovery);
  }
  return eval(client, call, replication_, deadline(), std::move(late), *this, during_discovery);
}

// What an answer counts for, by who gave it. It is asked for again when the connection was lost in
// between; a node that may not vote does no harm with the key.
Task<NodeAnswer> Round::examine(std::shared_ptr<Round> round, std::size_t node, NodeAnswer answer,
                                Instant until) {
  using Says = NodeAnswer::Kind;
  Hold& hold = *round->hold_;
  const bool yes = answer.kind == Says::yes;
  const bool no = answer.kind == Says::foreign || answer.kind == Says::absent;
  if (!yes && !(no && hold.size() > 1)) co_return answer;  // a single node's no needs no vote
  const std::shared_ptr<Link>& connection = hold.nodes[node];
  const bool known = co_await identify(hold.client, node, connection, until);
  const Objection objection = known ? round->objection(node) : Objection::none;
  if (!known && (yes || round->kind_ == Round::Kind::renewal)) {
    answer.kind = Says::unknown;
    answer.text = "it did not say in time which server it is";
  } else if (objection == Objection::same_server || objection == Objection::not_a_master ||
             (yes && objection != Objection::none)) {
    answer.kind = Says::no_vote;
    answer.text = round->describe(node, objection);
  }
  co_return answer;
}

Task<void> Round::examine_late(std::shared_ptr<Round> round, std::size_t node, NodeAnswer answer) {
  Hold& hold = *round->hold_;
  const Instant until = hold.env().now() + hold.terms.request_timeout;
  answer = co_await examine(round, node, std::move(answer), until);
  round->settle(node, answer, hold.env().now());
}

// The connection's server has said who it is. Who gives a lock must have said so lately when he was
// asked for it; a renewal gives nobody anything new, and must not fail for want of another answer.
bool Round::is_known(std::size_t node) const {
  const Link& link = *hold_->nodes[node];
  return kind_ == Kind::renewal ? link.is_identified() : link.is_identified(sent_);
}

// It is known, and nothing speaks against it.
bool Round::may_vote(std::size_t node) const {
  return is_known(node) && objection(node) == Objection::none;
}

Objection Round::objection(std::size_t node) const {
  std::optional<Duration> oldest;
  if (kind_ != Kind::renewal && !hold_->terms.durable_nodes) oldest = hold_->client->oldest_lease;
  return hold_->client->servers.objection(node, oldest, hold_->env().now());
}

std::string Round::describe(std::size_t node, Objection objection) const {
  const ClientContext& client = *hold_->client;
  const std::string& first = client.endpoints[client.servers.first_seen_at(node)].name;
  return client.servers.describe(node, objection, client.oldest_lease, hold_->env().now(), first);
}

void Round::on_late(std::uint32_t tag, const CallResult& result) {
  const Instant now = hold_->env().now();
  if (kind_ == Kind::renewal) note_script(*hold_->nodes[tag], result);
  Written written;
  written.result = result;
  const NodeAnswer answer = read(std::move(written));
  tell_answered(tag, answer, now - sent_, now);
  if (may_vote(tag)) return settle(tag, answer, hold_->env().now());
  hold_->env().spawn(examine_late(shared_from_this(), tag, answer), ThreadRole::watchdog);
}

NodeAnswer Round::read(Written written) const {
  using Says = NodeAnswer::Kind;
  NodeAnswer answer;
  answer.acknowledged = written.acknowledged;
  Reply& reply = written.result.reply;
  if (written.result.status != ExecutionStatus::answered) {
    answer.text = std::move(reply.text);
    if (written.result.status == ExecutionStatus::not_executed) {
      answer.kind = is_redis_error(answer.text) ? Says::refused : Says::unreached;
    }
    return answer;
  }
  const bool number = reply.type == Reply::Type::integer;
  if (reply.is_ok() || (number && reply.integer > 0)) {
    const bool enough = written.acknowledged >= replication_.replicas;
    answer.kind = enough ? Says::yes : Says::unacknowledged;
    if (!enough) {
      answer.text = too_few_confirmed(written.acknowledged, replication_.replicas);
    }
    answer.number = reply.integer;
    if (kind_ == Kind::write_back && reply.integer != number_) {
      answer.kind = Says::unknown;
      answer.text = "its fencing counter is higher";
    }
  } else if (reply.is_nil() || (number && (reply.integer < 0 || kind_ == Round::Kind::attempt))) {
    answer.kind = Says::foreign;
  } else if (number) {
    answer.kind = Says::absent;
  }
  return answer;
}

void Round::settle(std::size_t node, const NodeAnswer& answer, Instant now) {
  if (!open_) return;
  const Instant before = hold_->valid_until();
  switch (answer.kind) {
    case NodeAnswer::Kind::yes:
      if (kind_ == Kind::write_back) return;  // it prolonged nothing
      if (!hold_->confirm(node, round_, sent_, now)) release_again(hold_, node);
      break;
    case NodeAnswer::Kind::foreign:
    case NodeAnswer::Kind::absent:
      hold_->not_mine(node, answer.kind == NodeAnswer::Kind::foreign, round_, now);
      absent_[node] = answer.kind == NodeAnswer::Kind::absent;
      break;
    default:
      return;  // an unknown answer changes nothing
  }
  hold_->tell_moved(before, node, now);
  if (hold_->armed() && hold_->valid_until() < before) {
    hold_->env().spawn(tell_the_end(hold_), ThreadRole::watchdog);
  }
  if (kind_ == Kind::renewal && absent_.any()) repair_absent();
}

// Each answer may be the one that proves that nobody else can have had the lock meanwhile.
void Round::repair_absent() {
  if (!hold_->may_repair(round_)) return;
  for (std::size_t node = 0; node < hold_->size(); ++node) {
    if (absent_[node]) repair(hold_, node, round_);
  }
  absent_.reset();
}

void Round::tell_answered(std::size_t node, const NodeAnswer& answer, Duration round_trip,
                          Instant now) {
  const bool unknown =
      answer.kind == NodeAnswer::Kind::unknown || answer.kind == NodeAnswer::Kind::unreached;
  LockEvent answered =
      hold_->event(unknown ? LockEvent::Kind::node_unknown : LockEvent::Kind::node_answered, now);
  answered.token = token_;
  answered.node = static_cast<std::uint32_t>(node);
  answered.yes = answer.kind == NodeAnswer::Kind::yes;
  answered.renewal = kind_ == Round::Kind::renewal;
  answered.round_trip = round_trip;
  answered.text = answer.text;
  hold_->observer().on_event(answered);
}

}  // namespace holdfast
