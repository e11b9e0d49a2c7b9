// The state shared by all acquisitions of one AsyncClient. Leases and background tasks keep it
// alive after the client is destroyed.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <holdfast/async_client.h>

#include "lockcore/src/async/signal.h"
#include "lockcore/src/lock/fairness_backoff.h"
#include "lockcore/src/lock/full_lock_options.h"
#include "lockcore/src/lock/renewal_queue.h"
#include "lockcore/src/redis/link_pool.h"
#include "lockcore/src/redis/master_facts.h"
#include "lockcore/src/redis/sentinels.h"
#include "lockcore/src/redis/servers.h"
#include "lockcore/src/redis/slot_map.h"
#include "lockcore/src/redis/subscriber.h"

namespace holdfast {

struct WaitQueue;

class ClientContext {
 public:
  struct WaitQueueEntry {
    std::shared_ptr<WaitQueue> queue;
    std::function<void(Instant now, Instant backoff_end)> on_release = {};
  };
  using WaitQueues = std::map<std::string, WaitQueueEntry>;  // By lock key.
  struct LeaseEntry {
    Signal& changed;
    std::size_t index = 0;  // Position in leases_, for removal in constant time.
  };

  ClientContext(Env& env, std::vector<Endpoint> endpoints, Observer& observer,
                const DeploymentOptions& deployment = {})
      : env_(env),
        observer_(&observer),
        endpoints_(std::move(endpoints)),
        deployment_(deployment) {}
  ClientContext(const ClientContext&) = delete;
  ClientContext& operator=(const ClientContext&) = delete;
  ~ClientContext();
  static const std::shared_ptr<ClientContext>& of(const AsyncClient& client) {
    return client.context_;
  }

  Env& env() const noexcept { return env_; }
  bool is_env_alive() const noexcept { return !env_lifetime_.expired(); }
  Observer& observer() const noexcept { return *observer_; }
  const std::vector<Endpoint>& endpoints() const noexcept { return endpoints_; }
  const DeploymentOptions& deployment() const noexcept { return deployment_; }
  bool has_safeguards() const noexcept { return has_safeguards_; }
  // Returns why the endpoints are unusable, or "" if they are valid.
  const std::string& config_error() const noexcept { return config_error_; }

  // Passes `text` to the observer, unless it is empty or has been passed before.
  void warn(const std::string& text) {
    if (!text.empty() && warnings_.insert(text).second) observer_->on_warning(text);
  }

  void warn_of_denied_queue(std::size_t node);
  void warn_of_full_pool();
  void warn_of_refused_wake_ups(std::size_t node);

  // Makes every acquire call end as `cancelled` before its next attempt.
  void cancel_acquires() noexcept { cancels_acquires_ = true; }
  bool cancels_acquires() const noexcept { return cancels_acquires_; }
  // Detaches the observer and notifies closed_signal(). Called when the AsyncClient is destroyed.
  void close();
  bool is_closed() const noexcept { return closed_at_.has_value(); }
  std::optional<Instant> closed_at() const noexcept { return closed_at_; }
  Signal& closed_signal() noexcept { return closed_signal_; }

  // Connections are opened on first use.
  const std::shared_ptr<Link>& shared_link(std::size_t node);
  // In a Redis Cluster, returns the subscriber of the current master of `key`.
  const std::shared_ptr<Subscriber>& subscriber(std::size_t node, std::string_view key);
  LinkPool& pool() noexcept { return pool_; }

  SlotMap* slots() const noexcept { return connector_.slots(); }
  bool is_cluster() const noexcept { return slots() != nullptr && slots()->is_cluster(); }
  // Returns true if the only node is not asked to identify itself, or has refused to. A proxy such
  // as twemproxy or Envoy runs a script on the server of its first key, wherever the others belong.
  bool may_be_proxy() const {
    return !is_cluster() && (!endpoints_[0].probe || !servers_.info_error(0).empty());
  }
  Servers& servers() noexcept { return servers_; }
  std::shared_ptr<Sentinels> sentinels(std::size_t node) const {
    return connector_.sentinels(node);
  }
  // Returns `node` or, in a Redis Cluster, the server that is the master of `key`.
  std::size_t master_of(std::size_t node, std::string_view key) const {
    return is_cluster() ? slots()->owner(key) : node;
  }
  std::string master_name(std::size_t master) const;
  MasterFacts& facts(std::size_t master) { return facts_[master]; }
  Signal& identify_done() noexcept { return identify_done_; }
  FairnessBackoff& fairness() noexcept { return fairness_; }
  // Returns the channel on which this client is woken when it is first in `queue`.
  std::string channel_in(const std::string& queue);
  WaitQueues& wait_queues() noexcept { return wait_queues_; }
  // Tells this client's waiters that it has released `key`. They need no message for that.
  void notify_waiters(const std::string& key);
  RenewalQueue& early_renewals() noexcept { return early_renewals_; }
  // Each master has its own queue, so that one that hangs does not hold up the others.
  RenewalQueue& renewals_with_wait(std::size_t master) {
    return renewals_with_wait_.try_emplace(master, LinkPool::kForHeldLocks).first->second;
  }

  std::uint64_t next_acquisition_id() noexcept { return ++acquisitions_; }

  // Acquired leases register here so that they can be woken after a reconnect or a restart.
  void add_lease(LeaseEntry& entry);
  void remove_lease(const LeaseEntry& entry) noexcept;
  void notify_leases();
  // Returns how many leases have been acquired and still exist.
  std::size_t lease_count() const noexcept { return leases_.size(); }
  // Returns how often a connection for lock commands has broken. Each break notifies the leases.
  std::uint64_t breaks() const noexcept { return breaks_->count; }

 private:
  struct Breaks final : BreakListener {
    explicit Breaks(ClientContext& owner) : context(owner) {}
    void on_break() override;

    ClientContext& context;
    std::uint64_t count = 0;
  };

  SentinelPolicy sentinel_policy();

  Env& env_;
  const std::weak_ptr<const void> env_lifetime_ = env_.lifetime();
  Observer* observer_;
  const std::vector<Endpoint> endpoints_;
  const DeploymentOptions deployment_;
  const std::string config_error_ = find_duplicate_endpoint(endpoints_);
  const bool has_safeguards_ = std::ranges::any_of(
      kSafeguardOptions, [this](const SafeguardOption& one) { return deployment_.*one.is_on; });
  Connector connector_{env_, endpoints_, sentinel_policy()};
  std::vector<std::shared_ptr<Link>> shared_links_{endpoints_.size()};
  std::map<std::size_t, std::shared_ptr<Subscriber>> subscribers_;  // By node or cluster server.
  const std::shared_ptr<Breaks> breaks_ = std::make_shared<Breaks>(*this);
  LinkPool pool_{connector_, static_cast<std::size_t>(deployment_.max_extra_connections), breaks_};
  Servers servers_{endpoints_.size()};
  std::map<std::size_t, MasterFacts> facts_;
  Signal identify_done_{env_};
  Signal closed_signal_{env_};
  FairnessBackoff fairness_;
  std::string waiter_id_;  // Drawn when the client first waits.
  WaitQueues wait_queues_;
  RenewalQueue early_renewals_;
  std::map<std::size_t, RenewalQueue> renewals_with_wait_;
  std::set<std::string> warnings_;
  std::vector<LeaseEntry*> leases_;
  std::uint64_t acquisitions_ = 0;
  std::optional<Instant> closed_at_;
  bool cancels_acquires_ = false;
};

}  // namespace holdfast
