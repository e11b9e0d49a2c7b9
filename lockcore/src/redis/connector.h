// Opens connections to a client's nodes, either directly or through Sentinel.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>

namespace holdfast {

class Sentinels;

class Connector {
 public:
  // `env` must outlive the connector.
  Connector(Env& env, const std::vector<Endpoint>& endpoints);

  Env& env() const noexcept { return *env_; }
  // Connects to `node` like Env::connect(). For a Sentinel endpoint, every call returns a new
  // connection that follows the master across failovers.
  std::shared_ptr<RedisClient> connect(std::size_t node, Role role);

 private:
  struct Node {
    Endpoint endpoint;
    std::shared_ptr<Sentinels> sentinels = nullptr;  // Null for a fixed address.
  };
  Env* env_;
  std::vector<Node> nodes_;
};

}  // namespace holdfast
