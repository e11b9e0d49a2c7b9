#include "sim/redis/clients/key_notifier.h"

#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

void KeyNotifier::update_subscriptions() {
  // These features depend on the exact time at which active expiry deletes a key.
  const bool needs_prompt_expiry = server_.watches().any() || server_.tracking().any() ||
                                   server_.keyspace_events().is_enabled() ||
                                   server_.memory().limited();
  active_ = needs_prompt_expiry || server_.blocked_clients().any();
  server_.data().set_listener(active_ ? this : nullptr);
  server_.data().set_expiry_consumer(ExpiryConsumer::listeners, needs_prompt_expiry);
  server_.update_slow_path();
}

void KeyNotifier::key_modified(const Entry& entry) {
  if (server_.blocked_clients().any()) server_.blocked_clients().key_modified(entry);
  key_replaced(entry);
}

void KeyNotifier::key_replaced(const Entry& entry) {
  const bool invalidates = !server_.blocked_clients().is_serving_key(entry);
  if (invalidates && server_.watches().any()) server_.watches().key_modified(entry);
  if (invalidates && server_.tracking().any()) {
    server_.tracking().key_modified(entry, server_.running_session());
  }
  if (server_.memory().limited()) server_.memory().key_modified(entry);
  send_invalidations_if_idle();
}

// Sends invalidations from expiry or replication now. Those of a command follow its reply.
void KeyNotifier::send_invalidations_if_idle() {
  if (server_.running_session() != 0) return;
  server_.tracking().send_deferred();
  if (!server_.processing_unblocked()) server_.tracking().send_broadcasts();
}

void KeyNotifier::key_event(const Entry& entry, EventClass kind, std::string_view event) {
  if (server_.keyspace_events().is_enabled()) server_.keyspace_events().publish(entry, kind, event);
}

void KeyNotifier::before_flush(int database) {
  server_.watches().before_flush(database);
  if (server_.tracking().any()) server_.tracking().before_flush(server_.running_session());
  server_.memory().forget();
  send_invalidations_if_idle();
}

}  // namespace holdfast::sim::redis
