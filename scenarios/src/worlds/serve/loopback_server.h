// Serves a simulated cluster on TCP ports of 127.0.0.1 from a background thread. Use it to test C++
// code that has its own Redis client.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <holdfast/time.h>

#include "scenarios/src/model/model.h"

namespace holdfast::serve {

class LoopbackServer {
 public:
  LoopbackServer();  // Serves one master, "n1".
  // Parses the text of a scenario file. Throws std::invalid_argument if it is invalid.
  explicit LoopbackServer(std::string_view scenario);
  explicit LoopbackServer(const model::Scenario& scenario);
  ~LoopbackServer();
  LoopbackServer(const LoopbackServer&) = delete;
  LoopbackServer& operator=(const LoopbackServer&) = delete;

  // Returns the node's TCP port. Throws std::invalid_argument for an unknown node.
  std::uint16_t port(std::string_view node = "n1") const;

  // Executes a `holdfast fault` command, such as "pause n1" or "status", and returns its reply once
  // it has taken effect. Throws std::invalid_argument if the command fails.
  std::string fault(const std::string& text);
  // Skips ahead in time on all nodes. Time also passes normally.
  void advance(Duration by);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast::serve
