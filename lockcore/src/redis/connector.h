// Connector: opens the connections of one lock client to its nodes, wherever they are by now.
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
  // `env` outlives it.
  Connector(Env& env, const std::vector<Endpoint>& endpoints);

  Env& env() const noexcept { return *env_; }
  // As Env::connect(), to the endpoint of that index. Where Sentinels look after a master: to
  // whoever is that by now, and each call opens a connection, whatever its role.
  std::shared_ptr<RedisClient> connect(std::size_t node, Role role);

 private:
  struct Node {
    Endpoint endpoint;
    std::shared_ptr<Sentinels> sentinels = nullptr;  // what this client knows by them
  };
  Env* env_;
  std::vector<Node> nodes_;
};

}  // namespace holdfast
