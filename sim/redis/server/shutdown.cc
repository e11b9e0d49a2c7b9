#include "sim/redis/server/shutdown.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

void Shutdown::reset() {
  pending_ = false;
  session_ = 0;
  tick_.forget();
}

bool Shutdown::replicas_caught_up() const {
  const Replication& replication = server_.replication();
  const auto& replicas = replication.replicas();
  return std::all_of(replicas.begin(), replicas.end(),
                     [&](const auto& state) { return state.acked == replication.offset(); });
}

bool Shutdown::begin(SessionId session, const Plan& plan) {
  if (!process_.running()) return true;
  plan_ = plan;
  const std::int64_t timeout = server_.config().number(Setting::shutdown_timeout);
  if (plan.now || timeout == 0 || replicas_caught_up()) return finish();
  session_ = session;
  if (session != 0) server_.sessions()[session].blocked = true;
  if (std::exchange(pending_, true)) return true;
  until_ = server_.data().wall_now() + std::chrono::seconds(timeout);
  server_.client_pause().begin(ClientPause::Kind::writes, std::numeric_limits<std::int64_t>::max());
  arm();
  return true;
}

void Shutdown::arm() { tick_.arm(process_.next_cron_tick(process_.kernel().now())); }

void Shutdown::on_tick() {
  const bool over = server_.data().wall_now() >= until_;
  const bool ends = !process_.busy() && (over || replicas_caught_up());
  if (!ends) return arm();
  if (!finish()) cancel_wait();
}

bool Shutdown::finish() {
  Disk& disk = server_.disk();
  const bool saves = plan_.saves == Saves::yes ||
                     (plan_.saves == Saves::when_configured && disk.has_save_points());
  if (!disk.shut_down(saves && !process_.loading()) && !plan_.force) return false;
  server_.shut_down();
  return true;
}

// Abandons the shutdown, resumes writes and sends an error to the client that requested it.
void Shutdown::cancel_wait() {
  pending_ = false;
  tick_.stop();
  server_.client_pause().end();
  const SessionId session = std::exchange(session_, 0);
  if (session == 0) return;
  server_.dispatcher().unblock(session, Reply::error("ERR Errors trying to SHUTDOWN. Check logs."));
}

bool Shutdown::abort() {
  if (!pending_) return false;
  cancel_wait();
  return true;
}

void Shutdown::forget(SessionId session) {
  if (session_ == session) session_ = 0;
}

}  // namespace holdfast::sim::redis
