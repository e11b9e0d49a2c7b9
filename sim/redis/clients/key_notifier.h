// Forwards key changes to WATCH, blocked clients, client tracking, keyspace notifications and
// memory accounting. It listens to the Dataset only while one of these is in use.
#pragma once

#include <string_view>

#include "sim/redis/store/key_listener.h"

namespace holdfast::sim::redis {

class Instance;

class KeyNotifier : public KeyListener {
 public:
  explicit KeyNotifier(Instance& server) : server_(server) {}
  void update_subscriptions();  // Must be called when one of these features starts or stops.
  bool is_active() const { return active_; }

  void key_modified(const Entry& entry) override;
  void key_replaced(const Entry& entry) override;
  void key_event(const Entry& entry, EventClass kind, std::string_view event) override;
  void before_flush(int database) override;

 private:
  void send_invalidations_if_idle();

  Instance& server_;
  bool active_ = false;
};

}  // namespace holdfast::sim::redis
