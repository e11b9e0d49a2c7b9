#include "sim/redis/clients/idle_clients.h"

#include "sim/redis/server/event_kinds.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

// Like Redis, a full server accepts the connection, sends an error and then closes it.
void IdleClients::opened(SessionId session) {
  const std::int64_t limit = server_.config().number(Setting::maxclients);
  if (server_.sessions().open_count() > limit) {
    server_.sessions()[session].blocked = true;
    const std::uint64_t packed = process_.generation() << 32 | session;
    process_.kernel().after({}, {&IdleClients::on_too_many, this, packed, kTooManyClients});
  }
  schedule_check();
}

void IdleClients::on_too_many(void* self, std::uint64_t packed) {
  auto& clients = *static_cast<IdleClients*>(self);
  if (packed >> 32 != (clients.process_.generation() & 0xffffffff)) return;
  const auto session = static_cast<SessionId>(packed);
  clients.server_.replies().send(session, Reply::error("ERR max number of clients reached"));
  clients.server_.dispatcher().disconnect(session);
}

void IdleClients::schedule_check() {
  if (server_.config().number(Setting::timeout) == 0 || server_.sessions().open_count() == 0) {
    return;
  }
  timer_.arm(process_.next_cron_tick(process_.kernel().now()));
}

void IdleClients::on_check() {
  if (!process_.busy()) close_idle();
  schedule_check();
}

// Measures idle time in whole wall clock seconds. Exempts replicas and clients that wait.
void IdleClients::close_idle() {
  constexpr Duration kSecond = std::chrono::seconds(1);
  const std::int64_t timeout = server_.config().number(Setting::timeout);
  if (timeout == 0) return;  // CONFIG SET has turned it off since the check was scheduled.
  const SimTime now = process_.kernel().now();
  const std::int64_t second = server_.data().wall_now() / kSecond;
  server_.sessions().each([&](const Session& session) {
    if (session.blocked || session.is(kSubscribed | kReplica)) return;
    const std::int64_t active = (server_.data().wall_now() - (now - session.active)) / kSecond;
    if (second - active > timeout) server_.dispatcher().disconnect(session.id);
  });
}

}  // namespace holdfast::sim::redis
