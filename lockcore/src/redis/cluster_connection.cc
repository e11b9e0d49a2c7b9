#include "lockcore/src/redis/cluster_connection.h"

#include <algorithm>
#include <utility>

namespace holdfast {

std::optional<std::string_view> routing_key(const Command& command) {
  const auto starts_with = [&command](std::string_view lowercase) {
    return std::ranges::equal(command[0].substr(0, lowercase.size()), lowercase,
                              [](char ch, char lower) { return (ch | 0x20) == lower; });
  };
  if (command.size() < 2 || starts_with("wait") || starts_with("info")) return std::nullopt;
  if (!starts_with("eval") && !starts_with("fcall")) return command[1];
  if (command.size() < 4 || command[2] == "0") return std::nullopt;
  return command[3];
}

ClusterConnection::ClusterConnection(std::shared_ptr<SlotMap> slots, Role role)
    : slots_(std::move(slots)), role_(role) {
  if (!slots_->is_cluster()) select(0);
}

SlotMap::Server ClusterConnection::route(const Command& command) const {
  if (!slots_->is_cluster()) return 0;
  const std::optional<std::string_view> key = routing_key(command);
  return key ? slots_->owner(*key) : selected_;
}

const std::shared_ptr<RedisClient>& ClusterConnection::select(SlotMap::Server server) {
  selected_ = server;
  if (server >= clients_.size()) clients_.resize(server + 1);
  std::shared_ptr<RedisClient>& client = clients_[server];
  if (client == nullptr) {
    client = slots_->env().connect(slots_->endpoint(server), role_);
    for (const auto& listener : break_listeners_) client->watch_breaks(listener);
    if (closed_) client->close();
  }
  return client;
}

void ClusterConnection::submit(Exchange& exchange) {
  exchange.forwarded_to = select(route(exchange.commands.front()));
  exchange.forwarded_to->submit(exchange);
}

std::uint64_t ClusterConnection::generation() const noexcept {
  std::uint64_t total = 0;
  for (const auto& client : clients_) {
    const std::uint64_t connects = client ? client->generation() : 0;
    if (connects > 0) total += total == 0 ? connects : connects - 1;
  }
  return total;
}

void ClusterConnection::close() noexcept {
  closed_ = true;
  for (const auto& client : clients_) {
    if (client) client->close();
  }
}

void ClusterConnection::watch_breaks(const std::weak_ptr<BreakListener>& listener) {
  RedisClient::watch_breaks(listener);
  for (const auto& client : clients_) {
    if (client) client->watch_breaks(listener);
  }
}

void ClusterConnection::rediscover_master() {
  if (slots_->is_cluster()) slots_->refresh();
}

}  // namespace holdfast
