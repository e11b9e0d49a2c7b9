#include "scenarios/src/worlds/live/network/reserved_port.h"

#include <sys/socket.h>

#include "scenarios/src/worlds/live/network/server_address.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {

ReservedPort::ReservedPort() : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  const int on = 1;
  setsockopt(socket_.number(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);

  // Binding to port 0 lets the kernel choose the port.
  const SocketAddress any = SocketAddress::loopback(0);
  const bool is_bound = socket_.is_open() && bind(socket_.number(), any.get(), any.length) == 0;
  const auto chosen = is_bound ? local_port(socket_.number()) : std::nullopt;
  if (!chosen) os::fail_with_errno("no free port on 127.0.0.1");
  port_ = *chosen;
}

}  // namespace holdfast::live
