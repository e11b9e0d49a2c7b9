// Hold: what the coroutines of one acquisition share: the acquire itself, the commands that are
// still open, the watchdog, the release, and the Lease in the owner's hand.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/detail/frame_pool.h>
#include <holdfast/lock.h>

#include "lockcore/src/async/signal.h"
#include "lockcore/src/lock/attempt_token.h"
#include "lockcore/src/lock/ceded.h"
#include "lockcore/src/lock/continuity.h"
#include "lockcore/src/lock/terms.h"
#include "lockcore/src/lock/validity.h"
#include "lockcore/src/redis/connector.h"
#include "lockcore/src/redis/link.h"
#include "lockcore/src/redis/link_pool.h"
#include "lockcore/src/redis/servers.h"
#include "lockcore/src/redis/subscriber.h"

namespace holdfast {

class Hold;
struct WaitingLine;

// What all acquisitions of one LockClient share.
struct ClientContext {
  Env& env;
  Observer* observer;  // nobody any more when the client has ended
  std::vector<Endpoint> endpoints;
  std::string mistake = find_duplicate_endpoint(endpoints);  // no lock is given then
  Connector connector = Connector(env, endpoints);
  std::vector<std::shared_ptr<Link>> shared = {};             // Role::commands, once connected
  std::vector<std::shared_ptr<Subscriber>> subscribers = {};  // Role::subscriber, once needed
  std::vector<LinkPool> pools = std::vector<LinkPool>(endpoints.size());  // Role::exclusive
  Servers servers = Servers(endpoints.size());
  std::unique_ptr<Signal> identified = std::make_unique<Signal>(env);  // by some server's answer
  std::unique_ptr<Signal> end = std::make_unique<Signal>(env);  // of the client: then it has `left`
  bool left = false;
  Ceded ceded = {};
  std::multimap<std::string, std::shared_ptr<WaitingLine>> lines = {};  // by key, of who waits
  Duration oldest_lease{};        // the longest of Terms::oldest_lease so far
  std::vector<Hold*> armed = {};  // whose servers are watched
  std::uint64_t acquisitions = 0;
  Instant out_of_turn{};  // when the last renewal was or will be that a node's return has caused
  std::weak_ptr<const void> env_lifetime = env.lifetime();  // a Lease may outlive it
};

// The connection to `node` that all share but locks that WAIT.
const std::shared_ptr<Link>& shared_link(ClientContext& nodes, std::size_t node);

// One ordered state machine: acquiring, armed, then lost, released or dropped, for good. The
// watchdog may send only while it is armed.
class Hold {
 public:
  // `with`, if any: the first of several that are acquired by one script; a connection for locks
  // that WAIT is then shared, see leave_shared_connection().
  Hold(std::shared_ptr<ClientContext> client, std::string key, const LockOptions& options,
       const Hold* with = nullptr);
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;
  ~Hold();

  Env& env() const noexcept { return client->env; }
  std::size_t size() const noexcept { return nodes.size(); }
  Observer& observer() const noexcept { return *client->observer; }
  LockEvent event(LockEvent::Kind kind, Instant at) const {
    return LockEvent{.kind = kind, .acquisition = acquisition, .at = at, .key = key};
  }
  void tell(LockEvent::Kind kind) const { observer().on_event(event(kind, env().now())); }
  // Of a lock that was acquired, now: for how long it has been.
  LockEvent use_event(LockEvent::Kind kind) const;

  // -- the promise
  bool armed() const noexcept { return armed_; }
  // The promise was and is no more: what has not been sent by then is not sent.
  bool over() const noexcept { return was_armed_ && !armed_; }
  Instant valid_until() const noexcept { return valid_until_; }
  // Fixes valid_until as confirmed so far and starts the promise.
  void arm();
  // From `now` on min_hold and max_hold count: when the lock is one of several, they are all there.
  void begin_use(const LockOptions& bounds, Instant now);
  // The losses from now on, and one that has come since arm(), are told to the owner.
  void announce();
  // True while the promise lasts; tells the loss when `now` has reached valid_until.
  bool check(Instant now);
  // The same by the clock, which is not asked when the promise is over.
  bool check() { return armed_ && check(env().now()); }
  // Ends the promise, once, and tells the owner.
  void lose(LossReason reason);
  // Ends it without telling.
  void disarm(LossReason reason) noexcept;
  // The Lease is no more: so is the promise, and the watchdog need not wait for its end.
  void let_go();
  bool dropped() const noexcept { return dropped_; }
  // The watchdog is no more. When the promise still lasted, its world has ended: a Lease that is
  // left finds it released, and does not touch env() any more.
  void end_watch() noexcept;
  std::optional<LossReason> loss() const noexcept { return loss_; }

  // -- what nodes answer about `token`
  // A new try: nothing is known of any node.
  void begin_attempt();
  // The node set or extended the key with the command of `round` (0: the attempt) handed over at
  // `sent`. False: the promise is over, and this cannot begin it again.
  bool confirm(std::size_t node, std::uint64_t round, Instant sent, Instant now);
  // The node answered the command of `round` that it does not hold our token; what it has confirmed
  // in an earlier round and is read later counts no more. Loses the lock when too many said so.
  void not_mine(std::size_t node, bool foreign, std::uint64_t round, Instant now);
  // Whether its confirmations count: not yet after a repair.
  bool counts(std::size_t node) const noexcept { return continuity_.counts(node); }
  // Whether nodes that answered `round` that the key is absent may be given it again.
  bool may_repair(std::uint64_t round) const noexcept {
    return armed_ && terms.repair && continuity_.proven_in(round);
  }
  // `node` is to be given it again, under the token that is returned.
  AttemptToken begin_repair(std::size_t node, std::uint64_t round);
  // Now it is: that is token_at(node) from here on. False: a later repair has gone there already.
  bool send_repair(std::size_t node, const AttemptToken& by);
  // It has answered that it holds it again.
  void end_repair(std::size_t node, std::uint64_t round) noexcept {
    continuity_.set_again(node, round, rounds);
  }
  // The token that `node` holds: the attempt's, or the one of the last repair that was sent.
  const std::string& token_at(std::size_t node) const noexcept {
    const bool repaired = !repaired_by_.empty() && repaired_by_[node].has_value();
    return repaired ? repaired_by_[node]->text() : token.text();
  }
  // Another server than the one that confirmed is behind some node's endpoint: it may know nothing
  // of the key.
  bool doubtful() const noexcept;
  // True once for each connection that was made anew to a node that had confirmed: it may have been
  // started again, or be another one, and have lost the key.
  bool reconnected() noexcept;
  // Takes such confirmations back, unless nodes are durable; loses the lock when too few are left.
  void settle_doubts(Instant now);
  // Tells that valid_until is not what it was `before`, by what `node` said.
  void tell_moved(Instant before, std::size_t node, Instant now) const;
  // The quorum-th largest confirmation, armed or not.
  Instant confirmed_until() const noexcept { return validity_.valid_until(); }

  // -- the exclusive connection of a lock that WAITs
  // Goes back to its pool once nothing more will be sent: after retire(), with the last release
  // that was spawned.
  void retire();
  // Before a renewal: nothing of another lock may queue behind its WAIT. What was sent for all of
  // them has been answered.
  void leave_shared_connection();
  // Where a release goes: until the connection of its own is up, behind what the shared one
  // carried.
  const std::shared_ptr<Link>& release_link(std::size_t node) const noexcept {
    return shared_before_ && nodes[0]->client->generation() == 0 ? shared_before_ : nodes[node];
  }
  void release_begins() noexcept { ++releases_running_; }
  void release_ends();

  const std::shared_ptr<ClientContext> client;
  const Terms terms;
  const LockOptions options;
  const std::string key;
  const std::string counter_key;  // empty without fencing
  const std::string channel;      // of releases; empty when they are not published
  const std::uint64_t acquisition;
  bool own_link;  // of a pool
  std::vector<std::shared_ptr<Link>, detail::PoolAllocator<std::shared_ptr<Link>>>
      nodes;  // the connection that carries everything of this acquisition, by node
  AttemptToken token;
  std::bitset<kMaxNodes> passed_over = {};  // nodes that were not given it, as they hang
  bool waits = false;                       // another had it when it was tried last
  std::uint64_t rounds = 0;                 // of renewals so far
  Instant last_sent{};                      // of the last confirmed round
  Instant called_at{};                      // acquire was
  Instant acquired_at{};                    // t2
  Instant kept_until{};                     // by release(): min_hold
  Instant given_up_at = Instant::max();     // by the watchdog: max_hold
  std::int64_t fencing_token = 0;
  // Renewals that the owner asked the watchdog for, by number, and what came of the last one.
  std::uint64_t extends_asked = 0;
  std::uint64_t extends_answered = 0;
  bool extended = false;
  bool release_called = false;
  std::optional<ReleaseOutcome> released = {};
  std::string not_released_because = {};  // what was heard last of a node that has not answered it
  std::stop_source lost;
  Signal changed;  // the promise ended, or the release did

 private:
  enum class Belief : std::uint8_t { unknown, mine, absent, foreign };
  void tell_loss();
  void forget(std::size_t node, Belief belief, std::uint64_t round) noexcept;
  void shorten(Instant now);
  bool is_doubtful(std::size_t node) const noexcept;
  std::size_t not_mine_count(bool foreign_only) const noexcept;

  Validity validity_;
  Continuity continuity_;
  std::array<Instant, kMaxNodes>
      claimed_until_;  // by nodes that count and by those that do not yet
  std::vector<std::optional<AttemptToken>> repaired_by_ = {};
  std::uint32_t repairs_ = 0;
  std::array<Belief, kMaxNodes> belief_ = {};
  std::array<std::uint64_t, kMaxNodes> denied_in_ = {};          // the latest round
  std::array<std::uint64_t, kMaxNodes> confirmed_in_life_ = {};  // Servers::life()
  std::array<std::uint64_t, kMaxNodes> confirmed_on_ = {};       // RedisClient::generation()
  Instant valid_until_ = Validity::kNever;
  std::optional<LossReason> loss_ = {};
  std::shared_ptr<Link> shared_before_ = nullptr;  // what leave_shared_connection() has left
  std::size_t armed_at_ = 0;                       // in ClientContext::armed
  int releases_running_ = 0;
  bool armed_ = false;
  bool was_armed_ = false;
  bool dropped_ = false;  // by its owner, while it lasted
  bool announced_ = false;
  bool retired_ = false;
  bool given_back_ = false;
};

}  // namespace holdfast
