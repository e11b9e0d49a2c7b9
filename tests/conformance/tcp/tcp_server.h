// Puts one simulated Redis server on a TCP port of 127.0.0.1, so that real clients can check it.
//
// Simulated time follows real time. The extra command `ADVANCE seconds` skips ahead.
#pragma once

#include <cstdint>
#include <memory>
#include <thread>

namespace holdfast::tcp {

class TcpServer {
 public:
  // Listens on `port`, or on a free port if it is 0, and serves from a background thread. Throws
  // std::system_error if the port is in use.
  explicit TcpServer(std::uint16_t port = 0);
  ~TcpServer();
  TcpServer(const TcpServer&) = delete;
  TcpServer& operator=(const TcpServer&) = delete;

  std::uint16_t port() const;

 private:
  class Host;
  std::unique_ptr<Host> host_;
  std::jthread thread_;
};

}  // namespace holdfast::tcp
