// A TCP connection to a real server. It stays usable after a receive times out.
#pragma once

#include <cstdint>
#include <string_view>

#include <holdfast/redis_client.h>

#include "tests/conformance/harness/resp_reader.h"
#include "tests/conformance/harness/testbed.h"

namespace holdfast::conformance {

class RealConnection {
 public:
  explicit RealConnection(std::uint16_t port);  // Connects to 127.0.0.1. Check connected().
  ~RealConnection();
  RealConnection(const RealConnection&) = delete;
  RealConnection& operator=(const RealConnection&) = delete;

  bool connected() const { return socket_ >= 0; }
  // Returns false if not all bytes could be sent.
  bool send(std::string_view bytes);
  Response receive(Duration timeout);
  void reset();  // Makes the destructor send RST instead of FIN.

 private:
  int socket_ = -1;
  RespReader reader_;
};

}  // namespace holdfast::conformance
