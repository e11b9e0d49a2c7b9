#include "lockcore/src/lock/hold.h"

#include <algorithm>
#include <utility>

namespace holdfast {

const std::shared_ptr<Link>& shared_link(ClientContext& nodes, std::size_t node) {
  nodes.shared.resize(nodes.endpoints.size());
  auto& shared = nodes.shared[node];
  if (!shared) shared = std::make_shared<Link>(nodes.connector.connect(node, Role::commands));
  return shared;
}

namespace {

// A lock that WAITs has a connection of its own, so that nobody queues behind the WAIT. All others
// share one a node, and so does it at a node that hangs, or each try would leave one more behind.
bool needs_own_link(const ClientContext& client, const LockOptions& options) {
  return options.replicas > 0 && client.pools[0].owing < LinkPool::kMostOwing;
}

std::shared_ptr<Link> connection(ClientContext& client, std::size_t node, bool own,
                                 const Hold* with) {
  if (!own) return shared_link(client, node);
  auto link = with ? with->nodes[node] : client.pools[node].take(client.connector, node);
  ++link->acquisitions;
  return link;
}

}  // namespace

Hold::Hold(std::shared_ptr<ClientContext> lock_client, std::string lock_key,
           const LockOptions& lock_options, const Hold* with)
    : client(std::move(lock_client)),
      terms(lock_options, client->endpoints.size()),
      options(lock_options),
      key(std::move(lock_key)),
      counter_key(lock_options.fencing ? fence_key(key) : std::string()),
      channel(lock_options.wake == Wake::publish ? release_channel(key) : std::string()),
      acquisition(client->acquisitions),
      own_link(with ? with->own_link : needs_own_link(*client, options)),
      token(client->env),
      changed(client->env),
      validity_(client->endpoints.size(), terms.quorum),
      continuity_(client->endpoints.size(), terms.quorum) {
  claimed_until_.fill(Validity::kNever);
  nodes.reserve(client->endpoints.size());
  for (std::size_t node = 0; node < client->endpoints.size(); ++node) {
    nodes.push_back(connection(*client, node, own_link, with));
  }
  client->oldest_lease = std::max(client->oldest_lease, terms.oldest_lease);
}

Hold::~Hold() {
  if (!was_armed_) return;
  client->armed.back()->armed_at_ = armed_at_;
  client->armed[armed_at_] = client->armed.back();
  client->armed.pop_back();
}

LockEvent Hold::use_event(LockEvent::Kind kind) const {
  LockEvent use = event(kind, env().now());
  use.elapsed = use.at - acquired_at;
  use.lease = terms.ttl;
  return use;
}

void Hold::arm() {
  armed_at_ = client->armed.size();
  client->armed.push_back(this);
  client->ceded.end(key);  // it was somebody's turn who waited
  valid_until_ = confirmed_until();
  armed_ = true;
  was_armed_ = true;
}

void Hold::begin_use(const LockOptions& bounds, Instant now) {
  kept_until = now + bounds.min_hold;
  if (bounds.max_hold) given_up_at = now + *bounds.max_hold;
  changed.notify();
}

void Hold::announce() {
  announced_ = true;
  if (loss_) tell_loss();
}

bool Hold::check(Instant now) {
  if (armed_ && now >= valid_until_) lose(LossReason::expired);
  return armed_;
}

void Hold::lose(LossReason reason) {
  if (!armed_) return;
  armed_ = false;
  loss_ = reason;
  if (announced_) tell_loss();
}

void Hold::tell_loss() {
  LockEvent lost_event = use_event(LockEvent::Kind::lost);
  lost_event.token = token.text();
  lost_event.loss_reason = *loss_;
  observer().on_event(lost_event);
  lost.request_stop();
  changed.notify();
}

void Hold::disarm(LossReason reason) noexcept {
  armed_ = false;
  if (!loss_) loss_ = reason;
}

void Hold::let_go() {
  if (!std::exchange(armed_, false)) return;
  dropped_ = true;
  if (!client->env_lifetime.expired()) changed.notify();
}

void Hold::end_watch() noexcept {
  if (armed_) disarm(LossReason::released);
}

void Hold::begin_attempt() {
  passed_over.reset();
  validity_.clear();
  continuity_.clear();
  claimed_until_.fill(Validity::kNever);
  belief_.fill(Belief::unknown);
  denied_in_.fill(0);
}

bool Hold::confirm(std::size_t node, std::uint64_t round, Instant sent, Instant now) {
  if (was_armed_ && !check(now)) return false;
  if (round < denied_in_[node]) return true;  // it has lost the key since
  const Instant until = sent + terms.ttl - terms.drift;
  claimed_until_[node] = std::max(claimed_until_[node], until);
  confirmed_in_life_[node] = client->servers.life(node);
  confirmed_on_[node] = nodes[node]->client->generation();
  continuity_.confirm(node, round, rounds);
  // Perhaps it was the witness that others have waited for since their repair.
  for (std::size_t other = 0; other < size(); ++other) {
    if (!continuity_.counts(other)) continue;
    belief_[other] = Belief::mine;
    validity_.confirm(other, claimed_until_[other]);
  }
  if (armed_) valid_until_ = confirmed_until();
  return true;
}

void Hold::not_mine(std::size_t node, bool foreign, std::uint64_t round, Instant now) {
  if (was_armed_ && !check(now)) return;
  denied_in_[node] = std::max(denied_in_[node], round);
  forget(node, foreign ? Belief::foreign : Belief::absent, round);
  if (!armed_) return;
  const std::size_t spare = size() - terms.quorum;
  if (not_mine_count(true) > spare) return lose(LossReason::stolen);
  if (not_mine_count(false) > spare) return lose(LossReason::quorum_lost);
  shorten(now);
}

void Hold::forget(std::size_t node, Belief belief, std::uint64_t round) noexcept {
  belief_[node] = belief;
  validity_.forget(node);
  continuity_.gone(node, round);
  claimed_until_[node] = Validity::kNever;
}

AttemptToken Hold::begin_repair(std::size_t node, std::uint64_t round) {
  AttemptToken next = token;
  for (++repairs_; next.attempt() < token.attempt() + repairs_;) next.next_attempt();
  passed_over.reset(node);
  continuity_.repaired(node, round);
  return next;
}

bool Hold::send_repair(std::size_t node, const AttemptToken& by) {
  repaired_by_.resize(size());
  std::optional<AttemptToken>& last = repaired_by_[node];
  if (last && last->attempt() > by.attempt()) return false;
  last = by;
  return true;
}

// A confirmation was taken back.
void Hold::shorten(Instant now) {
  const Instant left = confirmed_until();
  if (left <= now) return lose(LossReason::quorum_lost);
  valid_until_ = left;
}

bool Hold::is_doubtful(std::size_t node) const noexcept {
  return claimed_until_[node] != Validity::kNever &&
         confirmed_in_life_[node] != client->servers.life(node);
}

bool Hold::doubtful() const noexcept {
  if (!armed_) return false;
  for (std::size_t node = 0; node < size(); ++node) {
    if (is_doubtful(node)) return true;
  }
  return false;
}

bool Hold::reconnected() noexcept {
  bool anew = false;
  for (std::size_t node = 0; node < size(); ++node) {
    if (claimed_until_[node] == Validity::kNever) continue;
    const std::uint64_t present = nodes[node]->client->generation();
    if (present == 0) continue;  // it has none yet, see leave_shared_connection()
    anew = std::exchange(confirmed_on_[node], present) != present || anew;
  }
  return anew;
}

void Hold::settle_doubts(Instant now) {
  for (std::size_t node = 0; node < size() && check(now); ++node) {
    if (!is_doubtful(node)) continue;
    confirmed_in_life_[node] = client->servers.life(node);
    if (terms.durable_nodes) continue;
    const Instant before = valid_until_;
    forget(node, Belief::unknown, rounds);
    shorten(now);
    tell_moved(before, node, now);
  }
}

void Hold::tell_moved(Instant before, std::size_t node, Instant now) const {
  if (!armed_ || valid_until_ == before) return;
  LockEvent moved = event(LockEvent::Kind::valid_until_moved, now);
  moved.token = token.text();
  moved.node = static_cast<std::uint32_t>(node);
  moved.valid_until = valid_until_;
  observer().on_event(moved);
}

std::size_t Hold::not_mine_count(bool foreign_only) const noexcept {
  std::size_t count = 0;
  for (std::size_t node = 0; node < size(); ++node) {
    const Belief belief = belief_[node];
    if (belief == Belief::foreign || (belief == Belief::absent && !foreign_only)) ++count;
  }
  return count;
}

void Hold::retire() {
  retired_ = true;
  if (releases_running_ > 0 || !own_link || given_back_) return;
  given_back_ = true;
  if (--nodes[0]->acquisitions == 0) client->pools[0].give(env(), nodes[0]);
}

void Hold::leave_shared_connection() {
  if (shared_before_ && nodes[0]->client->generation() != 0) shared_before_ = nullptr;
  const bool is_alone = own_link && nodes[0]->acquisitions == 1;
  if (is_alone || options.replicas == 0) return;
  if (own_link) --nodes[0]->acquisitions;
  own_link = true;
  shared_before_ = std::exchange(nodes[0], connection(*client, 0, true, nullptr));
  confirmed_on_[0] = std::max<std::uint64_t>(nodes[0]->client->generation(), 1);
}

void Hold::release_ends() {
  --releases_running_;
  if (retired_) retire();
}

}  // namespace holdfast
