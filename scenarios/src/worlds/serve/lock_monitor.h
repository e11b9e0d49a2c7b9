// LockMonitor infers leases from client traffic. It pairs the key changes that LockPatternDetector
// recognizes with the replies that clients receive, and passes them to LeaseTracker.
// LeaseHistory checks each new holder.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "scenarios/src/worlds/serve/lease_history.h"
#include "scenarios/src/worlds/serve/lock_pattern_detector.h"
#include "scenarios/src/worlds/serve/tcp_frontend.h"

namespace holdfast::serve {

class LockMonitor final : public sim::ServerObserver, public TrafficObserver {
 public:
  using Report = std::function<void(const PossibleOverlap&)>;

  // Reports a role change that no fault caused directly. For node_demoted, `other` is the new
  // master. For master_changed, a Sentinel announced `node` as the successor of `other`.
  using Changed = std::function<void(history::Kind, NodeId node, NodeId other)>;

  LockMonitor(std::size_t quorum, Report report, Changed changed)
      : quorum_(quorum),
        history_(quorum),
        report_(std::move(report)),
        changed_(std::move(changed)) {}
  // Must be called before any client connects.
  void attach(TcpFrontend& frontend);

  LeaseHistory& lease_history() { return history_; }
  std::uint64_t acquisitions() const { return acquisitions_; }

  // -- TrafficObserver
  void on_connect(const Connection& client, NodeId node) override;
  void on_command(const Connection&, NodeId, const Command&) override {}
  void on_reply(const Connection& client, NodeId node, const Reply& reply,
                Delivery delivery) override;
  void on_late_delivery(const Connection& client, NodeId node) override;
  void on_disconnect(const Connection& client, NodeId node) override;

  std::uint16_t watch_in_database(NodeId node, int database, std::string_view key) override;
  bool may_watch_later() const override { return true; }
  void role_changed(NodeId node, NodeId master) override {
    if (frontend_ == nullptr) return;
    changed_(master == 0 ? history::Kind::node_promoted : history::Kind::node_demoted, node,
             master);
  }
  void master_announced(NodeId first, NodeId node) override {
    if (frontend_ != nullptr) changed_(history::Kind::master_changed, node, first);
  }
  void key_set(const Key& key, std::string_view previous) override;
  void key_ttl_changed(const Key& key) override;
  void key_deleted(const Key& key) override;
  void key_expired(const Key& key) override;
  void key_revived(const Key& key) override;
  void key_dropped(const Key& key, history::DropCause cause) override;
  void command_begins(NodeId node, const Command& command) override;
  void command_ended(const Ended& ended) override;

 private:
  struct AwaitingReply {
    NodeId node = 0;
    sim::SessionId session = 0;
    std::vector<KeyChange> changes;
  };
  struct WithoutTtl {  // A key that was set with SETNX and still awaits its EXPIRE.
    std::string holder;
    ClientNumber client = 0;
  };

  LeaseTracker& tracker(int database);
  void note(const Key& key, std::string_view holder, KeyChange::Kind kind,
            bool replaces_token = false);
  void detect_stale_token(const Ended& ended);
  void detect_missing_key(const Ended& ended);
  void apply_all(std::vector<KeyChange> changes, ClientNumber client, NodeId node,
                 Delivery delivery);
  void renew(InferredLease lease, Delivery delivery);
  void report(const Holders& holders);
  void apply(const KeyChange& change, ClientNumber client, NodeId node, Delivery delivery);
  void note_acquired(const InferredLease& lease, const Holders& holders);
  Nanos expected_expiry(const Key& key) const;
  void record(const Key& key, history::Event event);
  void lost(const Key& key, const history::Event& event);
  Nanos now() const { return frontend_->kernel().now().time_since_epoch().count(); }
  NodeId root(NodeId node) const { return frontend_->cluster().root(node); }
  // Returns true if the node is a master that clients can reach through some port.
  bool is_serving_master(NodeId node) const {
    return frontend_->cluster().server(node).is_master() &&
           (frontend_->listener(root(node)).node == node || frontend_->listener(node).node == node);
  }

  TcpFrontend* frontend_ = nullptr;
  std::size_t quorum_;
  LeaseHistory history_;
  std::map<int, LeaseTracker> trackers_;  // By database.
  Report report_;
  Changed changed_;
  std::vector<LockPatternDetector> patterns_;  // Indexed by node id - 1.
  std::vector<AwaitingReply> awaiting_reply_;
  std::set<std::pair<NodeId, sim::SessionId>> open_;
  // For each client, the leases that each of its delayed replies grants.
  std::map<ClientNumber, std::deque<std::vector<InferredLease>>> delayed_grants_;
  std::map<std::pair<NodeId, KeyName>, WithoutTtl> without_ttl_;
  std::uint64_t acquisitions_ = 0;
};

}  // namespace holdfast::serve
