// TCP settings and dead-peer detection for Redis connections.
#pragma once

namespace holdfast::detail {

// Enables TCP_NODELAY and keepalive. A connection to a dead host fails after 5 s with
// unacknowledged data, or after 8 s when idle. A paused server is not detected, because its kernel
// still replies.
void set_socket_options(int fd) noexcept;

// Returns true if the kernel has retransmitted twice without an ACK, which takes at least 0.6 s.
// This detects a dead host sooner than the 5 s timeout. Always false for Unix sockets.
bool is_peer_unresponsive(int fd) noexcept;

}  // namespace holdfast::detail
