// Replication: one server's part in it. As a master it numbers its effects, keeps a backlog and
// feeds its replicas; as a replica it follows the stream of its master (FID-R1 to R9, R11, R12).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/replication/backlog.h"
#include "sim/redis/replication/faulted_links.h"
#include "sim/redis/replication/inbox.h"
#include "sim/redis/replication/propagation.h"
#include "sim/redis/server.h"
#include "sim/redis/server/timer.h"

namespace holdfast::sim::redis {

class Instance;

class Replication : public EffectListener {
 public:
  explicit Replication(Instance& server) : server_(server) {}
  ~Replication() override;
  Replication(const Replication&) = delete;
  Replication& operator=(const Replication&) = delete;
  void reset();

  // -- both roles
  std::int64_t offset() const { return backlog_.offset(); }
  std::int64_t backlog() const { return backlog_.offset() - backlog_.begins_after(); }  // bytes
  const std::string& replid() const { return replid_; }
  std::string reported_replid() const;  // also of a server that has never had a replica
  const std::string& replid2() const { return replid2_; }
  std::int64_t second_offset() const { return second_offset_; }
  Replication* master() const { return master_; }
  Instance& server() { return server_; }
  void catch_up();      // the server is no longer busy: what has arrived meanwhile
  void arm_inbox();     // reads what has arrived as an event of its own
  void loaded();        // the server has, from disk or from its master's snapshot
  void before_pause();  // the server is about to be frozen
  void after_resume();
  void before_clock_change();  // the wall clock is about to change
  void clock_changed();
  void crash();

  // -- as a master (replication_source.cc)
  void feed(std::span<const Effect> effects) override;
  int online() const;
  std::int64_t acked(std::int64_t offset) const;    // online replicas that have acknowledged it
  std::int64_t fsynced(std::int64_t offset) const;  // ... and have it in their append-only files
  void request_acks();
  // Replicas that are online and whose last acknowledgement is no older than the whole seconds of
  // min-replicas-max-lag, as of the last cron tick, attachment or detachment (FID-N2).
  std::int64_t good();
  bool refuses_writes();  // there are fewer than min-replicas-to-write (FID-N1, N2)
  void recount();
  void configure();  // repl-*, min-replicas-* have changed
  void change_id();  // DEBUG CHANGE-REPL-ID: a history that nobody can continue
  // The last sign of life of a peer, by the hearer's wall clock.
  struct LastContact {
    SimTime at{};
    std::int64_t second = 0;
  };
  struct ReplicaState {
    Replication* replica = nullptr;
    std::int64_t acked = 0;
    std::int64_t fsynced = -1;  // by its append-only file; -1: it has none
    bool online = false;
    bool waits_for_sync = false;  // repl-diskless-sync-delay
    SimTime last_arrival{};       // the stream stays in order
    LastContact last_contact = {};
  };
  const std::vector<ReplicaState>& replicas() const { return replicas_; }
  // Clients that have asked for the stream by SYNC or PSYNC (replication_readers.cc): replicas that
  // are no servers of this world. They are not counted by min-replicas-to-write.
  struct ExternalReplica {
    SessionId session = 0;
    std::int64_t acked = 0;
  };
  const std::vector<ExternalReplica>& external_replicas() const { return external_replicas_; }
  bool add_external_replica(SessionId session,
                            bool with_id);  // false: this world has no such clients
  void handle_external_ack(SessionId session, std::int64_t offset);
  void remove_external_replica(SessionId session);
  struct Syncs {
    std::int64_t full = 0;
    std::int64_t partial = 0;
    std::int64_t partial_rejected = 0;  // asked for, and not possible
  };
  const Syncs& syncs() const { return syncs_; }  // since the start
  void reset_syncs() { syncs_ = {}; }            // CONFIG RESETSTAT
  std::int64_t lag(std::size_t state);           // whole seconds since its last acknowledgement

  // -- links with other servers, as clients of this one: CLIENT LIST, CLIENT KILL
  struct Peer {
    Replication* replication = nullptr;
    bool is_master = false;
    SimTime since{};
    SimTime last_contact{};
  };
  std::vector<Peer> peers();
  void close_link(const Peer& peer);  // the replica comes back at once

  // -- as a replica (replication_link.cc)
  void follow(Replication& master);
  void promote();
  // Of the link to `master`, whom it follows or may come to follow; null: to the present one, and
  // when the fault is over to all.
  void hold(bool held, const Replication* master = nullptr);
  void hold_acks(bool held, const Replication* master = nullptr);
  void set_link_broken(bool broken, const Replication* master = nullptr);
  NodeAddress announced() const;  // where it says that it is reached (replica-announce-*)
  SimTime last_master_contact();  // when anything came from it last
  bool connected() const { return link_ == Link::connected; }
  Duration down_for() const;  // when not connected

 private:
  enum class Link : std::uint8_t { none, down, syncing, connected };

  void detach();
  void clear_volatile_state();

  // As a master.
  void create_backlog();
  void select(int database);
  void send(const Command& command);
  void start_feeding();
  void feed_external_replicas(const Command& command);
  void disconnect_external_replicas();
  void accept(Replication& replica);
  void accept_pending();
  void send_partial_resync(ReplicaState& state);
  void send_full_resync(ReplicaState& state);
  void start_due_syncs();
  Message& message_to(ReplicaState& state, Message::Kind kind);
  void remove_replica(Replication& replica);
  void disconnect_replicas();
  void handle_ack(Replication& replica, std::int64_t offset, std::int64_t fsynced);
  bool has_unacked_progress() const;  // for the master
  ReplicaState* find(const Replication& replica);
  void update_replica_contact(ReplicaState& state, SimTime before);
  void count_good(SimTime at);
  void refresh_good();
  void report_too_few_replicas(bool too_few);
  static void on_min_replicas_check(void* self, std::uint64_t generation);
  void on_acks_stopped(Replication& replica);
  void drop_timed_out_replicas();
  Duration ping_period() const;
  SimTime ping_before(SimTime at) const;
  void arm_ping();
  static void on_ping_due(void* self, std::uint64_t generation);
  void ping();

  // Both (replication_beats.cc).
  std::int64_t wall_second(SimTime at) const;
  SimTime tick_before(SimTime at) const;
  void arm_timeout(const LastContact& since);
  void schedule_timeout_check();
  static void on_timeout_check(void* self, std::uint64_t generation);

  // As a replica.
  bool sends_heartbeats() const;
  bool is_pinged() const;
  void update_master_contact();
  void on_pings_stopped();
  void drop_timed_out_master();
  void restart();
  void connect();
  void connect_later();  // at the next whole second since the link went down
  void refused();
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
  static void on_stream(void* self, std::uint64_t generation);
  static void on_ack(void* self, std::uint64_t generation);
  static void on_ack_due(void* self, std::uint64_t generation);
  static void on_sync_due(void* self, std::uint64_t generation);
  static void on_sync(void* self, std::uint64_t epoch);
  static void on_reconnect(void* self, std::uint64_t epoch);

  struct Ack {
    SimTime arrival;
    std::int64_t offset;
    std::int64_t fsynced;
  };

  Instance& server_;
  std::uint64_t generation_ = 0;
  std::uint32_t ids_ = 0;  // replication ids made so far
  Backlog backlog_;
  bool has_backlog_ = false;
  int selected_ = kAnyDatabase;  // the database that our stream is about, when it has said so
  std::string replid_;
  std::string replid2_;  // the history of our former master, valid up to second_offset_
  std::int64_t second_offset_ = -1;

  std::vector<ReplicaState> replicas_;  // attached
  std::vector<ExternalReplica> external_replicas_;
  std::vector<Replication*> configured_;     // replicas that are told to follow us
  std::vector<Replication*> pending_syncs_;  // asked while we were frozen
  Syncs syncs_;
  std::int64_t good_ = 0;
  SimTime good_as_of_{};
  bool too_few_replicas_ = false;  // replicas, as the world was told
  Timer min_replicas_timer_;       // looks whether it still does
  Timer sync_due_;
  Timer ping_due_;
  Timer timeout_timer_;  // of either role: a peer may have been silent for too long

  Replication* master_ = nullptr;
  Link link_ = Link::none;
  int stream_database_ = 0;  // that the master's stream is about
  std::uint64_t epoch_ = 0;  // of the link: what belongs to an earlier one is void
  FaultedLinks held_;
  FaultedLinks acks_held_;
  FaultedLinks broken_;
  bool is_held() const { return held_.affects(master_); }
  bool are_acks_held() const { return acks_held_.affects(master_); }
  bool is_link_broken() const { return broken_.affects(master_); }
  bool handshake_held_ = false;  // the handshake does, on a link that is held
  SimTime heartbeats_since_{};   // our acknowledgements go out once a second
  SimTime pinged_since_{};       // the master's PINGs come
  LastContact master_contact_ = {};
  // When our master had heard of us at the begin of a world in which both had been up for long;
  // until it does so in this world.
  std::optional<LastContact> initial_contact_;
  SimTime link_changed_{};  // came up, or went down
  Inbox inbox_;
  Timer inbox_timer_;
  Timer ack_timer_;
  Timer ack_due_;
  std::vector<Ack> acks_;  // on their way to the master
  std::int64_t ack_sent_ = -1;
  std::int64_t fsync_sent_ = -1;
};

}  // namespace holdfast::sim::redis
