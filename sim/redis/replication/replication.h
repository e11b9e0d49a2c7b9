// The replication state of one server, as a master, a replica or both. Simulated servers replicate
// through an Inbox rather than the Network, so this class has its own link faults.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sim/redis/replication/backlog.h"
#include "sim/redis/replication/faulted_links.h"
#include "sim/redis/replication/inbox.h"
#include "sim/redis/server/server_process.h"
#include "sim/redis/store/propagation.h"

namespace holdfast::sim::redis {

class Instance;

class Replication : public EffectListener {
 public:
  Replication(Instance& server, ServerProcess& process, Backlog& backlog)
      : server_(server), process_(process), backlog_(backlog) {}
  ~Replication() override;
  Replication(const Replication&) = delete;
  Replication& operator=(const Replication&) = delete;
  void reset();

  // -- Both roles
  std::int64_t offset() const { return backlog_.offset(); }
  std::int64_t backlog() const { return backlog_.offset() - backlog_.begins_after(); }  // In bytes.
  const std::string& replid() const { return replid_; }
  std::string reported_replid() const;  // Like replid(), but never empty; used by INFO.
  const std::string& replid2() const { return replid2_; }
  std::int64_t second_offset() const { return second_offset_; }
  Replication* master() const { return master_; }
  Instance& server() { return server_; }
  void catch_up();   // Processes the input that arrived while the server was busy.
  void arm_inbox();  // Schedules an event to read the next message from the master.
  void loaded();     // Called when the server has finished loading its dataset.
  void before_pause();
  void after_resume();
  void before_clock_change();
  void clock_changed() { schedule_timeout_check(); }
  void crash();

  // -- Master side (replication_master.cc)
  void feed(std::span<const Effect> effects) override;
  int online() const;
  std::int64_t acked(std::int64_t offset) const;    // Counts replicas that ACKed `offset`.
  std::int64_t fsynced(std::int64_t offset) const;  // Counts replicas that fsynced `offset`.
  void request_acks();
  // Counts the online replicas within min-replicas-max-lag. As in Redis, the count is refreshed
  // only once a second and when a replica connects or disconnects.
  std::int64_t good();
  bool refuses_writes();  // Returns true if good() is below min-replicas-to-write.
  void recount();
  void configure();  // Applies the repl-* and min-replicas-* settings.
  void change_id();  // Generates a new replication id, which rules out a partial resync.
  // When a peer last sent data, in simulation time and in seconds on the receiver's wall clock.
  struct LastContact {
    SimTime at{};
    std::int64_t second = 0;
  };
  struct ReplicaState {
    Replication* replica = nullptr;
    std::int64_t acked = 0;
    std::int64_t fsynced = -1;  // The offset fsynced to the replica's AOF, or -1 without AOF.
    bool online = false;
    bool waits_for_sync = false;  // The replica is waiting out repl-diskless-sync-delay.
    SimTime last_arrival{};       // Prevents a message from overtaking an earlier one.
    LastContact last_contact = {};
  };
  const std::vector<ReplicaState>& replicas() const { return replicas_; }
  struct Syncs {
    std::int64_t full = 0;
    std::int64_t partial = 0;
    std::int64_t partial_rejected = 0;
  };
  const Syncs& syncs() const { return syncs_; }
  void reset_syncs() { syncs_ = {}; }
  std::int64_t lag(std::size_t index);  // Returns the seconds since that replica's last ACK.

  // -- Replication links, for CLIENT LIST and CLIENT KILL
  struct Peer {
    Replication* replication = nullptr;
    bool is_master = false;
    SimTime since{};
    SimTime last_contact{};
  };
  std::vector<Peer> peers();
  void close_link(const Peer& peer);  // The replica reconnects immediately.

  // -- Replica side (replication_replica.cc)
  void follow(Replication& master);
  void promote();
  // Inject or heal a fault on the link to `master`, which need not be the current master. Null
  // means the current master when injecting, and all masters when healing.
  void hold(bool held, const Replication* master = nullptr);
  void hold_acks(bool held, const Replication* master = nullptr);
  void set_link_broken(bool broken, const Replication* master = nullptr);
  NodeAddress announced() const;  // Returns this server's address, honouring replica-announce-*.
  SimTime last_master_contact();
  bool connected() const { return link_ == Link::connected; }
  Duration down_for() const;  // Meaningful only while the link is down.

 private:
  enum class Link : std::uint8_t { none, down, syncing, connected };

  void detach();
  void clear_volatile_state();

  // -- Master side
  void select(int database);
  void send(const Command& command);
  void start_feeding();
  void accept(Replication& replica);
  void send_partial_resync(ReplicaState& state);
  void send_full_resync(ReplicaState& state);
  void start_due_syncs();
  Message& message_to(ReplicaState& state, Message::Kind kind);
  void remove_replica(Replication& replica);
  void disconnect_replicas();
  void handle_ack(Replication& replica, std::int64_t offset, std::int64_t fsynced);
  bool has_unacked_progress() const;
  ReplicaState* find(const Replication& replica);
  void update_replica_contact(ReplicaState& state, SimTime before);
  void count_good(SimTime at);
  void refresh_good();
  void report_too_few_replicas(bool too_few);
  void on_acks_stopped(Replication& replica);
  void drop_timed_out_replicas();
  Duration ping_period() const;
  SimTime ping_before(SimTime at) const;
  void arm_ping();
  void on_ping_due();
  void ping();

  // -- Timeouts (replication_heartbeat.cc)
  std::int64_t wall_second(SimTime at) const;
  SimTime tick_before(SimTime at) const;
  void arm_timeout(const LastContact& since);
  void schedule_timeout_check();
  void on_timeout_check();

  // -- Replica side
  bool sends_heartbeats() const;
  bool is_pinged() const;
  void update_master_contact();
  void on_pings_stopped();
  void drop_timed_out_master();
  void connect();
  void connect_later();
  void refused();
  Duration draw_delay_to_master();
  void lose_link(bool keep_in_flight);
  void read_stream();
  bool is_postponed(const Message& message);
  void apply(Message& message);
  void apply_commands(const Message& message);
  void adopt(const std::string& replid);
  void load(Message& message);
  void send_ack(std::int64_t offset);
  void deliver_acks();
  void arm_ack();
  void link_is_up();
  void leave_master();
  void on_ack_due();
  void on_sync_due();
  static void on_sync(void* self, std::uint64_t epoch);
  static void on_reconnect(void* self, std::uint64_t epoch);

  struct Ack {
    SimTime arrival;
    std::int64_t offset;
    std::int64_t fsynced;
  };

  Instance& server_;
  ServerProcess& process_;
  std::uint32_t ids_ = 0;  // The number of replication ids generated so far.
  Backlog& backlog_;       // The Disk also reads its offset.
  bool has_backlog_ = false;
  int selected_ = kAnyDatabase;  // The database of the last SELECT sent to replicas.
  std::string replid_;
  std::string replid2_;  // The previous replication id, valid up to second_offset_.
  std::int64_t second_offset_ = -1;

  std::vector<ReplicaState> replicas_;       // The connected replicas.
  std::vector<Replication*> configured_;     // All replicas of this server, connected or not.
  std::vector<Replication*> pending_syncs_;  // Sync requests received while the server was busy.
  Syncs syncs_;
  std::int64_t good_ = 0;
  SimTime good_as_of_{};
  bool too_few_replicas_ = false;  // The state last reported to the observer.
  Timer min_replicas_timer_{process_.kernel(), kLacksReplicas, [this] { refuses_writes(); }};
  Timer sync_due_{process_.kernel(), kSyncDue, [this] { on_sync_due(); }};
  Timer ping_due_{process_.kernel(), kPingDue, [this] { on_ping_due(); }};
  // Checks repl-timeout, in either role.
  Timer timeout_timer_{process_.kernel(), kReplicationTimeout, [this] { on_timeout_check(); }};

  Replication* master_ = nullptr;
  Link link_ = Link::none;
  int stream_database_ = 0;  // The database of the last SELECT received from the master.
  std::uint64_t epoch_ = 0;  // Incremented when the link drops, to invalidate its pending events.
  FaultedLinks held_;
  FaultedLinks acks_held_;
  FaultedLinks broken_;
  bool is_held() const { return held_.affects(master_); }
  bool are_acks_held() const { return acks_held_.affects(master_); }
  bool is_link_broken() const { return broken_.affects(master_); }
  bool handshake_held_ = false;  // The handshake is waiting for a held link to heal.
  SimTime heartbeats_since_{};   // Since when this replica's ACKs have been reaching the master.
  SimTime pinged_since_{};       // Since when the master's PINGs have been arriving.
  LastContact master_contact_ = {};
  // With ServerOptions::initial_uptime, makes this replica count as good until its first real ACK.
  std::optional<LastContact> initial_contact_;
  SimTime link_changed_{};  // When the link last came up or went down.
  Inbox inbox_;
  Timer inbox_timer_{process_.kernel(), kStreamArrives, [this] { read_stream(); }};
  Timer ack_timer_{process_.kernel(), kAckArrives, [this] { deliver_acks(); }};
  Timer ack_due_{process_.kernel(), kAckDue, [this] { on_ack_due(); }};
  std::vector<Ack> acks_;  // ACKs in flight to the master.
  std::int64_t ack_sent_ = -1;
  std::int64_t fsync_sent_ = -1;
};

}  // namespace holdfast::sim::redis
