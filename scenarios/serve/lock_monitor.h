// LockMonitor: what of the served traffic looks like a lock, by the way in which it is set
// (LockPatternDetector), and whom its clients were told that it belongs to. Everything else is
// passed by nearly without cost.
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

#include "scenarios/serve/lock_pattern_detector.h"
#include "scenarios/serve/overlap_detector.h"
#include "scenarios/serve/tcp_frontend.h"

namespace holdfast::serve {

class LockMonitor final : public sim::ServerObserver, public TrafficObserver {
 public:
  using Report = std::function<void(const PossibleOverlap&)>;

  // Servers that change their roles by themselves, or by a client's command: node_promoted, and
  // node_demoted with its new master; and a sentinel that names another master of the set that
  // `other` was the master of at the start: master_changed.
  using Changed = std::function<void(history::Kind, NodeId node, NodeId other)>;

  LockMonitor(std::size_t quorum, Report report, Changed changed)
      : quorum_(quorum), report_(std::move(report)), changed_(std::move(changed)) {}
  // Before the first event.
  void attach(TcpFrontend& frontend);

  // A node became the master of its chain: what it lacks of the live claims was lost.
  void promoted(NodeId node);
  std::uint64_t acquisitions() const { return acquisitions_; }

  // -- TrafficObserver
  void opened(const Connection& client, NodeId node) override;
  void commanded(const Connection&, NodeId, const Command&) override {}
  void answered(const Connection& client, NodeId node, const Reply& reply, Delivery told) override;
  void told_late(const Connection& client, NodeId node) override;
  void left(const Connection& client, NodeId node) override;

  // -- sim::ServerObserver
  std::uint16_t watch(NodeId node, std::string_view key) override { return watch_in(node, 0, key); }
  std::uint16_t watch_in(NodeId node, int database, std::string_view key) override;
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
  void key_revived(const Key&) override {}
  void key_dropped(const Key& key, history::DropCause cause) override;
  void list_appended(const Key&, std::string_view) override {}
  void command_executed(const Key&, const Command&, bool) override {}
  void command_begins(NodeId node, const Command& command) override;
  void command_ended(const Ended& ended) override;

 private:
  struct Unanswered {
    NodeId node = 0;
    sim::SessionId session = 0;
    std::vector<KeyChange> changes;
  };
  struct WithoutTtl {  // set, and the holder and the client that did it
    std::string holder;
    ClientNumber client = 0;
  };

  OverlapDetector& detector(int database);
  void note(const Key& key, std::string_view holder, KeyChange::Kind kind, bool is_renamed = false);
  void note_lost(const Ended& ended);
  void note_gone(const Ended& ended);
  void tell(std::vector<KeyChange> changes, ClientNumber client, NodeId node, Delivery told);
  void renew(InferredLease lease, Delivery told);
  void report(const std::optional<PossibleOverlap>& overlap);
  void apply(const KeyChange& change, ClientNumber client, NodeId node, Delivery told);
  void note_acquired(const InferredLease& lease, const std::optional<PossibleOverlap>& overlap);
  Nanos promised_until(const Key& key) const;
  void lost(const Key& key, const std::string& why);
  Nanos now() const { return frontend_->kernel().now().time_since_epoch().count(); }
  NodeId root(NodeId node) const { return frontend_->cluster().root(node); }
  // It is a master, and an address leads to it: its own, or the one whose master it replaced.
  bool leads(NodeId node) const {
    return frontend_->cluster().server(node).is_master() &&
           (frontend_->address(root(node)).node == node || frontend_->address(node).node == node);
  }

  TcpFrontend* frontend_ = nullptr;
  std::size_t quorum_;
  std::map<int, OverlapDetector> detectors_;  // by database
  Report report_;
  Changed changed_;
  std::vector<LockPatternDetector> signs_;  // by node - 1
  std::vector<Unanswered> unanswered_;
  std::set<std::pair<NodeId, sim::SessionId>> open_;
  // Acquisitions of which their clients do not know yet: by client, answer by answer.
  std::map<ClientNumber, std::deque<std::vector<InferredLease>>> late_;
  std::map<std::pair<NodeId, KeyName>, WithoutTtl> without_ttl_;
  std::uint64_t acquisitions_ = 0;
};

// The overlap in words, without the client names: "possible overlap: ...". Times in seconds since
// the start.
std::string describe(const PossibleOverlap& overlap);

}  // namespace holdfast::serve
