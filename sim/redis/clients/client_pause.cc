#include "sim/redis/clients/client_pause.h"

#include <algorithm>
#include <utility>

#include "sim/redis/clients/wall_timeout.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

void ClientPause::reset() {
  kind_ = Kind::none;
  held_.clear();
  timer_.forget();
}

void ClientPause::begin(Kind kind, std::int64_t for_ms) {
  constexpr std::int64_t kMaxMs = 7'000'000'000'000;  // Larger values would overflow Duration.
  const Duration until = timeout_deadline(server_.data().wall_now(), std::min(for_ms, kMaxMs));
  until_ = kind_ == Kind::none ? until : std::max(until_, until);
  kind_ = std::max(kind_, kind);
  server_.data().pause_expiry(true);
  arm();
}

void ClientPause::arm() {
  if (kind_ == Kind::none) return;
  timer_.stop();
  const auto end = server_.data().wall().when(until_, process_.kernel().now());
  if (end) timer_.arm(*end);
}

void ClientPause::check() {
  if (kind_ != Kind::none && !process_.busy() && server_.data().wall_now() >= until_) end();
}

void ClientPause::end() {
  if (kind_ == Kind::none) return;
  kind_ = Kind::none;
  timer_.stop();
  server_.data().pause_expiry(false);
  for (const SessionId session : std::exchange(held_, {})) server_.dispatcher().release(session);
  server_.replication().schedule_read();
}

void ClientPause::hold(SessionId session) {
  server_.sessions()[session].blocked = true;
  held_.push_back(session);
}

}  // namespace holdfast::sim::redis
