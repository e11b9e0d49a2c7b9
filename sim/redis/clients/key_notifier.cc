#include "sim/redis/clients/key_notifier.h"

namespace holdfast::sim::redis {

void KeyNotifier::update_subscriptions() {
  // These features depend on the exact time at which active expiry deletes a key.
  const bool needs_prompt_expiry =
      watches_.any() || tracking_.any() || keyspace_events_.is_enabled() || memory_.limited();
  active_ = needs_prompt_expiry || blocked_clients_.any();
  data_.set_listener(active_ ? this : nullptr);
  data_.set_expiry_consumer(ExpiryConsumer::listeners, needs_prompt_expiry);
}

void KeyNotifier::key_modified(const Entry& entry) {
  if (blocked_clients_.any()) blocked_clients_.key_modified(entry);
  key_replaced(entry);
}

void KeyNotifier::key_replaced(const Entry& entry) {
  const bool invalidates = !blocked_clients_.is_serving_key(entry);
  if (invalidates && watches_.any()) watches_.key_modified(entry);
  if (invalidates && tracking_.any()) {
    tracking_.key_modified(entry, sessions_.current().session);
  }
  if (memory_.limited()) memory_.key_modified(entry);
  send_invalidations_if_idle();
}

// Sends invalidations from expiry or replication now. Those of a command follow its reply.
void KeyNotifier::send_invalidations_if_idle() {
  if (sessions_.current().session != 0) return;
  tracking_.send_deferred();
  if (!sessions_.in_batch()) tracking_.send_broadcasts();
}

void KeyNotifier::key_event(const Entry& entry, EventClass kind, std::string_view event) {
  if (keyspace_events_.is_enabled()) keyspace_events_.publish(entry, kind, event);
}

void KeyNotifier::before_flush(int database) {
  watches_.before_flush(database);
  if (tracking_.any()) tracking_.before_flush(sessions_.current().session);
  memory_.forget();
  send_invalidations_if_idle();
}

}  // namespace holdfast::sim::redis
