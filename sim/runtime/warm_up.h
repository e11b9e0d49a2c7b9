// The servers on which a driver may take a lock before its snapshot, so that its code is loaded.
#pragma once

#include <memory>

#include "sim/runtime/network.h"

namespace holdfast::runtime {

// Each host is a simulated Redis that replies at once. Its time passes only while a command blocks.
class WarmUpServers {
 public:
  WarmUpServers();
  WarmUpServers(const WarmUpServers&) = delete;
  WarmUpServers& operator=(const WarmUpServers&) = delete;
  ~WarmUpServers();

  // Accepts a connection or executes commands, and passes the result to `network`.
  void serve(const Traffic& traffic, Network& network);

 private:
  struct Servers;
  std::unique_ptr<Servers> servers_;
};

}  // namespace holdfast::runtime
