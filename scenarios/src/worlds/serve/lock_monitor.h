// LockMonitor finds possible overlaps in the traffic of clients that it cannot observe.
// worlds::KeyOwners tracks whose key each server stores, and the replies tell what each holder
// believes. scenarios/docs/serve.md states the rules.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "scenarios/src/worlds/common/key_owners.h"
#include "scenarios/src/worlds/serve/overlap.h"
#include "scenarios/src/worlds/serve/tcp_frontend.h"

namespace holdfast::serve {

class LockMonitor final : public sim::ServerObserver, public TrafficObserver {
 public:
  using Report = std::function<void(const PossibleOverlap&)>;

  // Reports a role change that no fault caused directly. For node_demoted, `other` is the new
  // master. For master_changed, a Sentinel announced `node` as the successor of `other`.
  using Changed = std::function<void(history::Kind, NodeId node, NodeId other)>;

  // `patterns` are globs that name the lock keys. If there are none, the traffic decides.
  LockMonitor(const model::Scenario& scenario, std::vector<std::string> patterns, Report report,
              Changed changed);
  // Must be called before any client connects.
  void attach(TcpFrontend& frontend) { frontend_ = &frontend; }

  OverlapExplainer& explainer() { return explainer_; }
  // Counts the acquisitions that were checked for overlaps.
  std::uint64_t acquisitions() const { return acquisitions_; }
  // Returns each reason why something was not checked, with the first lock that it applied to.
  const std::map<std::string_view, std::string>& skipped() const { return skipped_; }

  // -- TrafficObserver
  void on_connect(const Connection& client, NodeId node) override;
  void on_command(const Connection&, NodeId, const Command&) override {}
  void on_reply(const Connection& client, NodeId node, const Reply& reply,
                Delivery delivery) override;
  void on_late_delivery(const Connection& client, NodeId node) override;
  void on_disconnect(const Connection& client, NodeId node) override;

  // -- ServerObserver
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
  void key_set(const Key& key, std::string_view /*previous*/) override {
    if (key.actor == 0) follow_server(key, {.kind = history::Kind::key_set});
  }
  void key_ttl_changed(const Key& key) override {
    if (key.actor == 0) follow_server(key, {.kind = history::Kind::key_ttl_changed});
  }
  void key_deleted(const Key& key) override {
    if (key.actor == 0) follow_server(key, {.kind = history::Kind::key_deleted});
  }
  void key_expired(const Key& key) override {
    follow_server(key, {.kind = history::Kind::key_expired});
  }
  void key_revived(const Key& key) override {
    follow_server(key, {.kind = history::Kind::key_revived});
  }
  void key_dropped(const Key& key, history::DropCause cause) override {
    follow_server(key, history::Event{.kind = history::Kind::key_dropped}.set_drop_cause(cause));
  }
  void command_begins(NodeId node, const Command& command) override;
  void command_executed(const Key& key, const Command& command, bool changed) override;
  void command_ended(const Ended& ended) override;

 private:
  // The key, its database, and its replication group, or 0 if all masters share one lock.
  using LockName = std::tuple<std::string, int, NodeId>;

  // A master's part in a lease.
  struct Vote {
    std::optional<ClientNumber> client;  // The connection that wrote the key, until it is reused.
    Nanos until = 0;                     // When the TTL ends, or 0 until the client has the reply.
  };
  // Someone who wrote a token, even if the attempt failed.
  struct Holder : InferredLease {
    worlds::KeyOwners::Id id = 0;
    std::string acquired_with;     // The command or script. Sending it again is a new attempt.
    std::map<NodeId, Vote> votes;  // By replication group. Excludes keys that it knows are gone.
    bool holds = false;            // It was granted the lock and has not given it up.
    bool releasing = false;        // Its latest command was a release.
    std::shared_ptr<Holder> successor;  // The next to be granted the lock after its lease ran out.
  };
  using HolderPtr = std::shared_ptr<Holder>;
  struct Lock {
    std::map<NodeId, worlds::KeyOwners> copies;
    std::vector<HolderPtr> holders;  // Newest first.
    Nanos expires = 0;               // The latest end of a TTL that a client asked for.
    std::uint64_t acquisitions = 0;
    bool is_proven = false;  // A pattern names it, or a script released or renewed it by its token.
    bool is_shared = false;  // It had several owners at once.
  };
  using Locks = std::map<LockName, Lock, std::less<>>;

  // What a reply tells a holder: that its key on a master lasts until `until`, or is gone (0).
  struct Answer {
    LockName lock;
    HolderPtr holder;
    NodeId group = 0;
    Nanos until = 0;
  };
  // A client's connection. Session 0 of a node stands for its running script.
  struct Session {
    ClientNumber client = 0;
    // The keys that it has watched or read, and whether it set them with NX.
    std::map<std::string, bool, std::less<>> tested;
    std::vector<Answer> answers;             // For its next reply.
    std::list<std::vector<Answer>> delayed;  // For each of its delayed replies.
  };
  // A client's command, applied to one key.
  struct Use {
    const Key& key;
    const Command& command;
    Session& session;
    Locks::value_type& lock;
    NodeId group;
  };

  Locks::iterator find_lock(NodeId node, int database, std::string_view key);
  NodeId scope_of(NodeId node) const { return is_one_lock_ ? 0 : frontend_->cluster().root(node); }
  bool acquires(const Key& key, const Command& command, const Session& session,
                const worlds::KeyContent& content);
  void follow_server(const Key& key, history::Event event);
  void follow_client(const Use& use, const worlds::KeyContent& content, bool changed, bool is_new);
  HolderPtr identify_sender(const Use& use, const HolderPtr& owner, bool removes);
  void add_holder(const Use& use, const worlds::Member& member);
  void store(const Use& use, const HolderPtr& holder, history::Kind kind);
  void release(Holder& holder, NodeId group);
  void record(Holder& holder, const Key& key, history::Event event, ClientNumber client);
  void deliver(const Answer& answer);
  void grant(Locks::value_type& lock, const HolderPtr& holder);
  bool report(const Locks::value_type& lock, const Holder& first, const Holder& second,
              PossibleOverlap::Evidence evidence);
  void forget_idle_locks();
  Nanos now() const { return frontend_->kernel().now().time_since_epoch().count(); }

  const std::vector<std::string> patterns_;
  const std::size_t quorum_;
  const bool is_one_lock_;  // Equal keys on different masters belong to the same lock.
  Report report_;
  Changed changed_;
  TcpFrontend* frontend_ = nullptr;
  OverlapExplainer explainer_;

  Locks locks_;
  std::size_t locks_kept_ = 0;  // By the latest forget_idle_locks().
  std::map<std::pair<NodeId, sim::SessionId>, Session> sessions_;
  std::set<ClientNumber> connected_;
  bool is_enabled_ = true;
  bool may_acquire_ = false;  // The running command can acquire a lock.
  worlds::KeyOwners::Id last_id_ = 0;
  std::uint64_t acquisitions_ = 0;
  std::map<std::string_view, std::string> skipped_;
};

}  // namespace holdfast::serve
