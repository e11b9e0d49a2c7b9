// Proxy is the TCP proxy through which a live run injects network faults. It runs on its own
// thread. Open a separate link for each pair of client and server, and for each replica.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "scenarios/src/worlds/live/network/proxy_link.h"
#include "scenarios/src/worlds/live/network/server_address.h"

namespace holdfast::live {

// Returns true if connecting to `address` fails with ECONNREFUSED. A timeout does not count: the
// server may be remote, or paused with a full backlog.
bool refuses(const SocketAddress& address, Duration timeout = std::chrono::milliseconds(20));

class Proxy {
 public:
  Proxy();
  ~Proxy();  // Closes all links.
  Proxy(const Proxy&) = delete;
  Proxy& operator=(const Proxy&) = delete;

  // Opens a link to `target` on a free port of 127.0.0.1. The proxy owns the link. While the target
  // refuses connections, so does the link. Not thread-safe.
  ProxyLink& open(std::string name, const SocketAddress& target, Framing carries);
  ProxyLink& open(std::string name, std::uint16_t target, Framing carries) {
    return open(std::move(name), SocketAddress::loopback(target), carries);
  }

  // Like open(), but the link listens on `port` of the alias.
  ProxyLink& open_alias(std::string name, const SocketAddress& target, Framing carries,
                        const HostAlias& alias, std::uint16_t port);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast::live
