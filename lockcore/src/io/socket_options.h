// What we ask of a connection's socket.
#pragma once

namespace holdfast::detail {

// No delay for small packets, and the connection to a host that vanished without a word is over
// when nothing sent was confirmed for 5 s, or 8 s after the last word when nothing was sent. A
// frozen server is not noticed: its kernel still answers. No effect on unix sockets.
void set_socket_options(int fd) noexcept;

// For whoever has waited in vain, and cannot wait for the 5 s: the system has sent something twice
// again, which takes it 0.6 s at least, and the other host has confirmed nothing. False for unix
// sockets.
bool is_unheard(int fd) noexcept;

}  // namespace holdfast::detail
