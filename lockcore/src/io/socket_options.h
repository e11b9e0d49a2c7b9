// TCP settings and dead-peer detection for Redis connections.
#pragma once

namespace holdfast::detail {

// Enables TCP_NODELAY and keepalive. A connection to a dead host fails after 5 s with
// unacknowledged data, or after 8 s when idle. A paused server is not detected, because its kernel
// still replies.
void set_socket_options(int fd) noexcept;

}  // namespace holdfast::detail
