// ReservedPort keeps the kernel from assigning a TCP port on 127.0.0.1 to other sockets, including
// outgoing connections. A server that sets SO_REUSEADDR, as Redis does, can still listen on it.
#pragma once

#include <cstdint>

#include "sim/os/descriptor.h"

namespace holdfast::live {

class ReservedPort {
 public:
  ReservedPort();  // Picks a free port. Throws EnvironmentFailure if there is none.

  std::uint16_t port() const { return port_; }

 private:
  os::Descriptor socket_;  // Bound, but not listening.
  std::uint16_t port_ = 0;
};

}  // namespace holdfast::live
