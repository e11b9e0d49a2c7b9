// Replication: one server's part in it. As a master it numbers its effects, keeps a backlog and
// feeds its replicas; as a replica it follows the stream of its master (FID-R1 to R9, R11, R12).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/replication/inbox.h"
#include "sim/redis/replication/propagation.h"
#include "sim/redis/replication/stream_log.h"
#include "sim/redis/replication/struck_links.h"
#include "sim/redis/server.h"
#include "sim/redis/timer.h"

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
  std::int64_t offset() const { return log_.offset(); }
  std::int64_t backlog() const { return log_.offset() - log_.begins_after(); }  // bytes
  const std::string& replid() const { return replid_; }
  std::string told_id() const;  // also of a server that has never had a replica
  const std::string& replid2() const { return replid2_; }
  std::int64_t second_offset() const { return second_offset_; }
  Replication* master() const { return master_; }
  Instance& server() { return server_; }
  void catch_up();      // the server is no longer busy: what has arrived meanwhile
  void arm_inbox();     // reads what has arrived as an event of its own
  void loaded();        // the server has, from disk or from its master's snapshot
  void falls_silent();  // the server is about to be frozen
  void speaks_again();
  void clock_changes();  // the wall clock is about to change
  void clock_changed();
  void crash();

  // -- as a master (replication_source.cc)
  void repeat(std::span<const Effect> effects, bool published) override;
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
  struct Heard {
    SimTime at{};
    std::int64_t second = 0;
  };
  struct Follower {
    Replication* replica = nullptr;
    std::int64_t acked = 0;
    std::int64_t fsynced = -1;  // by its append-only file; -1: it has none
    bool online = false;
    bool waits_for_sync = false;  // repl-diskless-sync-delay
    SimTime last_arrival{};       // the stream stays in order
    Heard heard = {};
  };
  const std::vector<Follower>& followers() const { return followers_; }
  // Clients that have asked for the stream by SYNC or PSYNC (replication_readers.cc): replicas that
  // are no servers of this world. They are not counted by min-replicas-to-write.
  struct Reader {
    SessionId session = 0;
    std::int64_t acked = 0;
  };
  const std::vector<Reader>& readers() const { return readers_; }
  bool add_reader(SessionId session, bool with_id);  // false: this world has no such clients
  void take_reader_ack(SessionId session, std::int64_t offset);
  void forget_reader(SessionId session);
  struct Syncs {
    std::int64_t full = 0;
    std::int64_t partial = 0;
    std::int64_t not_partial = 0;  // asked for, and not possible
  };
  const Syncs& syncs() const { return syncs_; }  // since the start
  void forget_syncs() { syncs_ = {}; }           // CONFIG RESETSTAT
  std::int64_t lag(std::size_t follower);        // whole seconds since its last acknowledgement

  // -- links with other servers, as clients of this one: CLIENT LIST, CLIENT KILL
  struct Peer {
    Replication* replication = nullptr;
    bool is_master = false;
    SimTime since{};
    SimTime heard{};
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
  void cut(bool cut, const Replication* master = nullptr);
  NodeAddress announced() const;  // where it says that it is reached (replica-announce-*)
  SimTime heard_master();         // when anything came from it last
  bool connected() const { return link_ == Link::connected; }
  Duration down_for() const;  // when not connected

 private:
  enum class Link : std::uint8_t { none, down, syncing, connected };

  // As a master.
  void start_log();
  void select(int database);
  void send(const Command& command);
  void start_feeding();
  void send_to_readers(const Command& command);
  void disconnect_readers();
  void accept(Replication& replica);
  void accept_pending();
  void offer_rest(Follower& follower);
  void offer_snapshot(Follower& follower);
  void start_due_syncs();
  Message& message_to(Follower& follower, Message::Kind kind);
  void forget_follower(Replication& replica);
  void disconnect_followers();
  void take_ack(Replication& replica, std::int64_t offset, std::int64_t fsynced);
  bool has_news() const;  // for the master
  Follower* find(const Replication& replica);
  void hear_beats(Follower& follower, SimTime before);
  void count_good(SimTime at);
  void refresh_good();
  void tell_lack(bool lacks);
  static void on_lack(void* self, std::uint64_t run);
  void loses_sight_of(Replication& replica);
  void drop_silent_followers();
  Duration ping_period() const;
  SimTime ping_before(SimTime at) const;
  void arm_ping();
  static void on_ping_due(void* self, std::uint64_t run);
  void ping();

  // Both (replication_beats.cc).
  std::int64_t wall_second(SimTime at) const;
  SimTime tick_before(SimTime at) const;
  void expect_silence(const Heard& since);
  void look_for_silence();
  static void on_silence(void* self, std::uint64_t run);

  // As a replica.
  bool beats() const;
  bool is_pinged() const;
  void hear_pings();
  void loses_sight_of_master();
  void drop_silent_master();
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
  static void on_stream(void* self, std::uint64_t run);
  static void on_ack(void* self, std::uint64_t run);
  static void on_ack_due(void* self, std::uint64_t run);
  static void on_sync_due(void* self, std::uint64_t run);
  static void on_sync(void* self, std::uint64_t epoch);
  static void on_reconnect(void* self, std::uint64_t epoch);

  struct Ack {
    SimTime arrival;
    std::int64_t offset;
    std::int64_t fsynced;
  };

  Instance& server_;
  std::uint64_t run_ = 0;
  std::uint32_t ids_ = 0;  // replication ids made so far
  StreamLog log_;
  bool log_on_ = false;
  int selected_ = kAnyDatabase;  // the database that our stream is about, when it has said so
  std::string replid_;
  std::string replid2_;  // the history of our former master, valid up to second_offset_
  std::int64_t second_offset_ = -1;

  std::vector<Follower> followers_;  // attached
  std::vector<Reader> readers_;
  std::vector<Replication*> configured_;     // replicas that are told to follow us
  std::vector<Replication*> pending_syncs_;  // asked while we were frozen
  Syncs syncs_;
  std::int64_t good_ = 0;
  SimTime good_as_of_{};
  bool lacks_ = false;  // replicas, as the world was told
  Timer lack_;          // looks whether it still does
  Timer sync_due_;
  Timer ping_due_;
  Timer silence_;  // of either role: a peer may have been silent for too long

  Replication* master_ = nullptr;
  Link link_ = Link::none;
  int stream_database_ = 0;  // that the master's stream is about
  std::uint64_t epoch_ = 0;  // of the link: what belongs to an earlier one is void
  StruckLinks held_;
  StruckLinks acks_held_;
  StruckLinks cut_;
  bool is_held() const { return held_.leads_to(master_); }
  bool are_acks_held() const { return acks_held_.leads_to(master_); }
  bool is_cut() const { return cut_.leads_to(master_); }
  bool waits_for_release_ = false;  // the handshake does, on a link that is held
  SimTime beats_since_{};           // our acknowledgements go out once a second
  SimTime pinged_since_{};          // the master's PINGs come
  Heard master_heard_ = {};
  // When our master had heard of us at the begin of a world in which both had been up for long;
  // until it does so in this world.
  std::optional<Heard> heard_before_;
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
