#include "lockcore/src/io/socket_options.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace holdfast::detail {
namespace {

void set(int fd, int level, int option, int value) noexcept {
  // Errors are ignored: these options affect latency and failure detection, but not correctness.
  static_cast<void>(setsockopt(fd, level, option, &value, sizeof value));
}

}  // namespace

void set_socket_options(int fd) noexcept {
  // Child processes must not keep the connection open.
  static_cast<void>(fcntl(fd, F_SETFD, FD_CLOEXEC));
  set(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  set(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  set(fd, IPPROTO_TCP, TCP_KEEPIDLE, 4);
  set(fd, IPPROTO_TCP, TCP_KEEPINTVL, 2);
  set(fd, IPPROTO_TCP, TCP_KEEPCNT, 2);
  set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, 5'000);
}

}  // namespace holdfast::detail
