#include "sim/runtime/descriptor.h"

#include <sys/socket.h>

#include <array>

namespace holdfast::runtime {

bool Stream::flush() {
  if (unsent.empty()) return false;
  const ssize_t count =
      send(end.number(), unsent.data(), unsent.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (count > 0) unsent.erase(0, static_cast<std::size_t>(count));
  return count > 0;
}

std::string Stream::receive() const {
  static std::array<char, 65536> buffer;
  const ssize_t count = recv(end.number(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  return {buffer.data(), count > 0 ? static_cast<std::size_t>(count) : 0};
}

}  // namespace holdfast::runtime
