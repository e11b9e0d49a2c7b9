#include "lockcore/src/lock/client_context.h"

#include <holdfast/detail/assert.h>

#include "lockcore/src/lock/attempt_token.h"

namespace holdfast {

// A pending query to the Sentinels can outlive this object, and must not call it.
ClientContext::~ClientContext() {
  for (std::size_t node = 0; node < endpoints_.size(); ++node) {
    if (const auto group = sentinels(node)) group->stop_callbacks();
  }
}

SentinelPolicy ClientContext::sentinel_policy() {
  const bool is_single = endpoints_.size() == 1;
  return {.requires_majority = is_single && deployment_.require_sentinel_majority,
          .watches_failovers = is_single && deployment_.wait_for_failover,
          .watches_replicas =
              is_single && (deployment_.wait_for_replica || waits_after_restart(deployment_, 1)),
          .warn = [this](const std::string& text) { warn(text); },
          .on_failover = [this] { notify_leases(); },
          // A WAIT for the replicas of the former master would use up its whole timeout.
          .on_move = [this] { facts(0).replicas = {}; }};
}

void ClientContext::warn_of_denied_queue(std::size_t node) {
  warn(endpoints_[node].name +
       " denies the queue of waiters, so they poll; allow LPOS, LPUSH, "
       "RPUSH, LPOP and LREM on the keys that start with a lock's name");
}

void ClientContext::warn_of_refused_wake_ups(std::size_t node) {
  warn(endpoints_[node].name +
       " refuses wake-ups, so waiters poll; allow PUBLISH and SUBSCRIBE on the channels that "
       "start with a lock's name, or set the option `wake` to `poll`");
}

void ClientContext::warn_of_full_pool() {
  warn("more than " + std::to_string(deployment_.max_extra_connections) +
       " keys that wait for a replica were attempted at once, so they share connections and delay "
       "each other; if acquires fail, increase max_extra_connections");
}

void ClientContext::close() {
  struct NullObserver final : Observer {
    void on_event(const LockEvent&) override {}
  };
  static NullObserver null_observer;
  observer_ = &null_observer;
  closed_at_ = is_env_alive() ? env_.now() : Instant();
  closed_signal_.notify();
}

const std::shared_ptr<Link>& ClientContext::shared_link(std::size_t node) {
  auto& link = shared_links_[node];
  if (link) return link;
  link = std::make_shared<Link>(connector_.connect(node, Role::commands));
  if (has_safeguards_) link->client->watch_breaks(breaks_);
  return link;
}

const std::shared_ptr<Subscriber>& ClientContext::subscriber(std::size_t node,
                                                             std::string_view key) {
  const SlotMap* const map = slots();
  auto& entry = subscribers_[map ? map->owner(key) : node];
  if (entry) return entry;
  entry = std::make_shared<Subscriber>(
      map ? env_.connect(map->endpoint(map->owner(key)), Role::subscriber)
          : connector_.connect(node, Role::subscriber));
  return entry;
}

std::string ClientContext::master_name(std::size_t master) const {
  if (!is_cluster()) return endpoints_[master].name;
  const Endpoint& server = slots()->endpoint(static_cast<SlotMap::Server>(master));
  return server.name == server.host ? server.name + ":" + std::to_string(server.port) : server.name;
}

std::string ClientContext::channel_in(const std::string& queue) {
  if (waiter_id_.empty()) waiter_id_ = AttemptToken(env_).text().substr(0, AttemptToken::kIdDigits);
  return queue + ":" + waiter_id_;
}

void ClientContext::notify_waiters(const std::string& key) {
  const auto queue = wait_queues_.find(key);
  if (queue != wait_queues_.end()) queue->second.on_release(env_.now(), fairness_.until(key));
}

void ClientContext::add_lease(LeaseEntry& entry) {
  entry.index = leases_.size();
  leases_.push_back(&entry);
}

void ClientContext::remove_lease(const LeaseEntry& entry) noexcept {
  HOLDFAST_CHECK(leases_[entry.index] == &entry);
  leases_.back()->index = entry.index;
  leases_[entry.index] = leases_.back();
  leases_.pop_back();
}

void ClientContext::Breaks::on_break() {
  ++count;
  context.notify_leases();
}

void ClientContext::notify_leases() {
  for (LeaseEntry* entry : leases_) entry->changed.notify();
}

}  // namespace holdfast
