// The parts of replication that both roles share: the lifecycle, the ids and the periodic timer.
#include "sim/redis/replication/replication.h"

#include <utility>

#include "sim/redis/server/instance.h"
#include "sim/redis/server/random_id.h"

namespace holdfast::sim::redis {

namespace {

constexpr std::uint32_t kReplicationIds = 0x10000;  // Keeps these ids distinct from run ids.

}  // namespace

// Clears the state that does not survive the end of the process.
void Replication::clear_volatile_state() {
  backlog_.restart(0);
  backlog_.replid.clear();
  backlog_.database = 0;
  replid2_.clear();
  second_offset_ = -1;
  has_backlog_ = cron_is_due_ = false;

  replicas_.clear();
  needs_select_ = true;
  syncs_ = {};
  good_ = 0;

  link_ = LinkState::down;
  down_since_.reset();
  input_.clear();
  downloaded_.reset();
}

void Replication::reset() {
  for (Timer* timer : {&cron_, &transfer_timer_, &output_timer_, &input_timer_}) timer->forget();
  connection_.forget();
  clear_volatile_state();
  ids_ = 0;
  master_.reset();
  too_few_replicas_ = false;
  cron_origin_ = process_.timer_origin();
}

void Replication::crash() {
  for (Timer* timer : {&cron_, &transfer_timer_, &output_timer_, &input_timer_}) timer->stop();
  connection_.close();
  report_too_few_replicas(false);
  clear_volatile_state();
}

// Follows loadDataFromDisk(). An AOF does not record the position in the stream.
void Replication::restart(const Snapshot* rdb) {
  cron_origin_ = process_.timer_origin();
  if (rdb == nullptr || rdb->replid.empty()) return;
  backlog_.restart(rdb->offset);
  backlog_.replid = rdb->replid;
  backlog_.database = rdb->database;
  has_backlog_ = true;
  if (master_) return;

  shift_id(new_id());
  alone_since_ = second();
  server_.data().propagation().set_replicas(this);

  // Send a DEL for each expired key that the load skipped, because the replicas still have it.
  rdb->keys.each([this](const Entry& entry) {
    if (server_.data().find_unexpired(entry.database, entry.name) != nullptr) return;
    const Effect removal{Command{"DEL", entry.name}, entry.database};
    feed({&removal, 1});
  });
}

void Replication::loaded() {
  if (master_ && link_ == LinkState::down) connect();
  if (link_ != LinkState::loading) return;
  link_is_up();
  if (!connection_.is_open()) return reconnect();
  send_ack();
  apply_input();
}

void Replication::configure() {
  backlog_.set_capacity(server_.config().number(Setting::repl_backlog_size));
  recount();
}

void Replication::pause() {
  paused_at_ = process_.kernel().now();
  cron_.stop();
}

// Redis counts the runs of serverCron() instead of reading a clock, so a pause shifts the phase.
void Replication::resume() {
  const SimTime now = process_.kernel().now();
  cron_origin_ += now - paused_at_;
  arm_cron();

  // The overdue serverCron() runs before any socket is read. If it is the run that sends an ACK,
  // that write fails on a link that was reset, and the replica closes the link without reading the
  // rest.
  const Duration tick = Duration(std::chrono::seconds(1)) / process_.options().hz;
  const bool acks_first = next_tick(cron_origin_, std::chrono::seconds(1), now) - now <= tick;
  if (connected() && connection_.is_reset() && acks_first) reconnect();
}

void Replication::catch_up() {
  drop_closed_replicas();
  write_output();
  if (!replicas_.empty()) server_.ack_waiters().check();
  read_stream();
  if (cron_is_due_) cron();
}

std::string Replication::reported_replid() const {
  std::string id = replid();
  const ServerOptions& options = process_.options();
  if (id.empty()) make_random_id(options.seed, options.node, kReplicationIds, id);
  return id;
}

std::string Replication::new_id() {
  std::string id;
  make_random_id(process_.options().seed, process_.options().node, kReplicationIds + ++ids_, id);
  return id;
}

void Replication::change_id() {
  backlog_.replid = new_id();
  replid2_.clear();
  second_offset_ = -1;
}

// Takes another id, and keeps the old one valid up to the current offset. The replicas learn the
// new id when they reconnect.
void Replication::shift_id(std::string replid) {
  replid2_ = std::exchange(backlog_.replid, std::move(replid));
  second_offset_ = offset() + 1;
  disconnect_replicas();
}

std::int64_t Replication::second() const { return process_.second_of(server_.data().wall_now()); }

void Replication::arm_cron() {
  if (process_.paused() || (!master_ && replicas_.empty())) return;
  cron_.arm(next_tick(cron_origin_, std::chrono::seconds(1), process_.kernel().now()));
}

// Runs once a second, like replicationCron().
void Replication::cron() {
  cron_is_due_ = process_.busy();
  if (cron_is_due_) return;
  if (master_ && !process_.loading()) replica_cron();
  master_cron();
  arm_cron();
}

}  // namespace holdfast::sim::redis
