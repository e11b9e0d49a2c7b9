// A TCP port of 127.0.0.1 that nobody else takes while this object lives: not even a connection on
// its way out, whose ports the kernel chooses. A server that sets SO_REUSEADDR, as Redis does, can
// listen there all the same.
#pragma once

#include <cstdint>

namespace holdfast::live {

class ReservedPort {
 public:
  ReservedPort();  // the kernel's choice; throws EnvironmentFailure when there is none
  ~ReservedPort();
  ReservedPort(const ReservedPort&) = delete;
  ReservedPort& operator=(const ReservedPort&) = delete;

  std::uint16_t port() const { return port_; }

 private:
  int socket_ = -1;  // bound, not listening
  std::uint16_t port_ = 0;
};

}  // namespace holdfast::live
