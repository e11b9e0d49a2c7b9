// A RedisClient for a server that may be part of a Redis Cluster. It sends each call to the master
// of the call's key, over one connection per node. write() in scripts.h follows the redirects.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include <holdfast/detail/assert.h>
#include <holdfast/redis_client.h>

#include "lockcore/src/redis/slot_map.h"

namespace holdfast {

// Returns the key that selects the command's slot, or nullopt for a command without keys.
std::optional<std::string_view> routing_key(const Command& command);

class ClusterConnection final : public RedisClient {
 public:
  ClusterConnection(std::shared_ptr<SlotMap> slots, Role role);

  SlotMap& slots() const noexcept { return *slots_; }
  // Returns the node for `command`. A command without keys goes to the node selected last, because
  // WAIT and EXEC refer to the earlier commands of their connection.
  SlotMap::Server route(const Command& command) const;
  // Returns the connection to `server`, and opens it on first use.
  const std::shared_ptr<RedisClient>& select(SlotMap::Server server);

  void submit(Exchange& exchange) override;
  void abandon(Exchange& exchange) noexcept override { exchange.forwarded_to->abandon(exchange); }
  // Increases when any node reconnects, but not when a further node is used for the first time.
  std::uint64_t generation() const noexcept override;
  bool is_disconnected() const noexcept override {
    return clients_.empty() || clients_[selected_]->is_disconnected();
  }
  bool has_host_name() const noexcept override {
    return !clients_.empty() && clients_[selected_]->has_host_name();
  }
  void close() noexcept override;
  void rediscover_master() override;
  ClusterConnection* as_cluster() noexcept override { return this; }
  void watch_breaks(const std::weak_ptr<BreakListener>& listener) override;
  // A Subscriber connects directly to one node.
  void listen(PushListener* /*listener*/) noexcept override { HOLDFAST_UNREACHABLE(); }
  void send_pubsub(Command /*command*/) override { HOLDFAST_UNREACHABLE(); }

 private:
  const std::shared_ptr<SlotMap> slots_;
  const Role role_;
  std::vector<std::shared_ptr<RedisClient>> clients_;  // Indexed by server. Null until used.
  SlotMap::Server selected_ = 0;
  bool closed_ = false;
};

}  // namespace holdfast
