// The replication state of one server, as a master, a replica or both. It follows replication.c of
// Redis 7.0. A replica connects to its master through the Network, so the handshake, the stream,
// the ACKs and the close all meet the faults of that link.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sim/redis/persistence/snapshot.h"
#include "sim/redis/replication/backlog.h"
#include "sim/redis/server/node_connection.h"
#include "sim/redis/store/propagation.h"

namespace holdfast::sim::redis {

class Instance;

// What a master sends to a replica after PSYNC.
struct ReplicationMessage : Payload {
  enum class Kind : std::uint8_t {
    effects,    // The writes of one command, script or transaction.
    resume,     // +CONTINUE and the commands that the replica missed.
    snapshot,   // +FULLRESYNC and the whole dataset.
    keepalive,  // A newline, while the replica waits for its snapshot.
  };
  explicit ReplicationMessage(Kind what) : kind(what) {}

  Kind kind;
  std::vector<Command> commands;   // For `snapshot`: those that open a cluster's migrations.
  std::string replid;              // Set for `resume`.
  std::unique_ptr<Snapshot> data;  // Set for `snapshot`.
};

class Replication : public EffectListener {
 public:
  using Message = std::shared_ptr<const ReplicationMessage>;

  Replication(Instance& server, ServerProcess& process, Backlog& backlog)
      : server_(server), process_(process), backlog_(backlog) {}
  Replication(const Replication&) = delete;
  Replication& operator=(const Replication&) = delete;

  // -- Both roles (replication.cc)
  void reset();  // The network must have dropped this server's connections.
  void crash();
  // Starts a new process. If it has loaded `rdb`, it can continue that file's stream.
  void restart(const Snapshot* rdb);
  void loaded();     // Called when the server has finished loading its dataset.
  void configure();  // Applies the repl-* and min-replicas-* settings.
  void pause();
  void resume();
  void catch_up();   // Does the input, output and periodic work that waited for a busy server.
  void change_id();  // Generates a new replication id, which rules out a partial resync.

  std::int64_t offset() const { return backlog_.offset(); }
  std::int64_t backlog() const { return backlog_.offset() - backlog_.begins_after(); }  // In bytes.
  const std::string& replid() const { return backlog_.replid; }
  std::string reported_replid() const;  // Like replid(), but never empty; used by INFO.
  const std::string& replid2() const { return replid2_; }
  std::int64_t second_offset() const { return second_offset_; }

  // -- Master side (replication_master.cc)
  struct ReplicaState {
    enum class Phase : std::uint8_t {
      waiting,       // For repl-diskless-sync-delay to pass.
      transferring,  // The master has not yet seen the exit of the child that sent the snapshot.
      awaiting_ack,  // The replica counts as online, but the stream starts at its next ACK.
      streaming,
    };
    struct Output {
      SimTime departure{};
      Message message = {};
      std::uint32_t log_id = 0;  // See MessageLog.
    };
    bool online() const { return phase >= Phase::awaiting_ack; }

    SessionId session = 0;
    history::NodeId node = 0;
    NodeAddress address = {};  // As the replica announced it.
    Phase phase = Phase::waiting;
    std::int64_t acked = 0;
    std::int64_t fsynced = -1;     // The offset fsynced to the replica's AOF, or -1 without AOF.
    std::int64_t last_second = 0;  // When the replica last sent PSYNC or an ACK, or came online.
    Ring<Output> output = {};      // The output buffer, which a crash loses.
  };
  struct Syncs {
    std::int64_t full = 0;
    std::int64_t partial = 0;
    std::int64_t partial_rejected = 0;
    std::int64_t bytes_received = 0;  // As a replica.
  };

  // Handles REPLCONF or PSYNC from another server. Returns false for any other request.
  bool handle_request(SessionId session, const Command& command);
  void drop_closed_replicas();  // Does nothing while the server is busy.
  void feed(std::span<const Effect> effects) override;
  void request_acks();
  const std::vector<ReplicaState>& replicas() const { return replicas_; }
  int online() const;
  std::int64_t acked(std::int64_t offset) const;    // Counts replicas that ACKed `offset`.
  std::int64_t fsynced(std::int64_t offset) const;  // Counts replicas that fsynced `offset`.
  // Returns the seconds since the replica's last ACK.
  std::int64_t lag(const ReplicaState& state) const { return second() - state.last_second; }
  // Counts the online replicas within min-replicas-max-lag. As in Redis, the count is refreshed
  // only once a second and when a replica connects or disconnects.
  std::int64_t good() const { return good_; }
  bool refuses_writes();  // Returns true if good() is below min-replicas-to-write.
  const Syncs& syncs() const { return syncs_; }
  void reset_syncs() { syncs_ = {}; }

  // -- Replica side (replication_replica.cc)
  void follow(const NodeAddress& master);  // The link stays down if no server has that address.
  void promote();
  // Like follow(), or promote() for nullopt, and also tells the observer.
  void change_role(const std::optional<NodeAddress>& master);
  void reconnect();      // Closes the link to the master and opens a new one.
  void read_stream();    // Applies what has arrived from the master, unless the server is busy.
  void schedule_read();  // Calls read_stream() after the current command.
  const std::optional<NodeAddress>& master() const { return master_; }
  bool connected() const { return link_ == LinkState::connected; }
  std::string_view link_state() const;  // Returns the name that ROLE shows.
  SimTime connected_since() const { return connected_since_; }
  std::int64_t silent_seconds() const { return second() - master_second_; }
  // Returns the seconds since the link was lost. Returns nullopt if it is up, or has not been up
  // since the process started or was last a master.
  std::optional<std::int64_t> down_seconds() const;

 private:
  using Phase = ReplicaState::Phase;
  enum class LinkState : std::uint8_t {
    down,
    connecting,
    sent_ping,
    sent_address,
    sent_psync,
    loading,
    connected,
  };

  // -- Both roles
  void clear_volatile_state();
  void shift_id(std::string replid);
  std::string new_id();
  std::int64_t second() const;  // Returns the wall clock in whole seconds, like server.unixtime.
  void arm_cron();
  void cron();

  // -- Master side
  void handle_psync(SessionId session, const Command& command);
  std::string_view sync_refusal(const Command& psync);
  void handle_ack(SessionId session, const Command& command);
  void start_feeding();
  void start_due_syncs();
  void end_transfers();
  void broadcast(const Message& message);
  std::uint32_t log_sent(const ReplicaState& state, const ReplicationMessage& message);
  void send_now(const ReplicaState& state, const Message& message);
  void write_output();
  void disconnect_replicas();
  void master_cron();
  void recount();
  void report_too_few_replicas(bool too_few);

  // -- Replica side
  void connect();
  void close_link();
  void handle_response(const Response& response);
  void continue_handshake(const Reply& reply);
  void apply_input();
  bool is_postponed(const ReplicationMessage& message);
  void apply(const Message& message);
  void load(const ReplicationMessage& message);
  void link_is_up();
  void send_ack();
  void replica_cron();

  Instance& server_;
  ServerProcess& process_;
  std::uint32_t ids_ = 0;  // The number of replication ids generated so far.
  Backlog& backlog_;       // The Disk also reads it.
  bool has_backlog_ = false;
  std::string replid2_;  // The previous replication id, valid up to second_offset_.
  std::int64_t second_offset_ = -1;
  SimTime cron_origin_{};  // cron() runs at whole seconds after this time.
  SimTime paused_at_{};
  bool cron_is_due_ = false;  // A run was missed while the server was busy.
  Timer cron_{process_.kernel(), kReplicationCron, [this] { cron(); }};

  std::vector<ReplicaState> replicas_;
  bool needs_select_ = true;      // A replica may not know the stream's database.
  bool child_is_slow_ = false;    // The child that sends the snapshot outlives the first ACK.
  std::int64_t alone_since_ = 0;  // The second at which the last replica left.
  Syncs syncs_;
  std::int64_t good_ = 0;
  bool too_few_replicas_ = false;  // The state last reported to the observer.
  Timer transfer_timer_{process_.kernel(), kTransferEnds, [this] { end_transfers(); }};
  Timer output_timer_{process_.kernel(), kStreamDeparts, [this] { write_output(); }};

  std::optional<NodeAddress> master_;
  NodeConnection connection_{process_, [this](const Response& one) { handle_response(one); }};
  LinkState link_ = LinkState::down;
  SimTime connected_since_{};
  std::int64_t master_second_ = 0;  // When the master last sent data, or connecting began.
  std::optional<std::int64_t> down_since_;
  Ring<Message> input_;  // The messages that wait for the end of CLIENT PAUSE or of a load.
  Message downloaded_;   // A snapshot that waits for cron(). See FullSync::load_in_cron.
  Timer input_timer_{process_.kernel(), kStreamResumes, [this] { read_stream(); }};
};

}  // namespace holdfast::sim::redis
