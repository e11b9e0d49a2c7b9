// Forwards key changes to WATCH, blocked clients, client tracking, keyspace notifications and
// memory accounting. It listens to the Dataset only while one of these is in use.
#pragma once

#include <string_view>

#include "sim/redis/clients/blocked_clients.h"
#include "sim/redis/clients/keyspace_events.h"
#include "sim/redis/clients/tracking.h"
#include "sim/redis/clients/watches.h"
#include "sim/redis/server/memory.h"

namespace holdfast::sim::redis {

class KeyNotifier : public KeyListener {
 public:
  KeyNotifier(Dataset& data, const Sessions& sessions, Watches& watches, Tracking& tracking,
              BlockedClients& blocked_clients, KeyspaceEvents& keyspace_events, Memory& memory)
      : data_(data),
        sessions_(sessions),
        watches_(watches),
        tracking_(tracking),
        blocked_clients_(blocked_clients),
        keyspace_events_(keyspace_events),
        memory_(memory) {}
  void update_subscriptions();  // Must be called when one of these features starts or stops.
  bool is_active() const { return active_; }

  void key_modified(const Entry& entry) override;
  void key_replaced(const Entry& entry) override;
  void key_event(const Entry& entry, EventClass kind, std::string_view event) override;
  void before_flush(int database) override;

 private:
  void send_invalidations_if_idle();

  Dataset& data_;
  const Sessions& sessions_;
  Watches& watches_;
  Tracking& tracking_;
  BlockedClients& blocked_clients_;
  KeyspaceEvents& keyspace_events_;
  Memory& memory_;
  bool active_ = false;
};

}  // namespace holdfast::sim::redis
