// The supervisor's own file descriptors.
#pragma once

#include <poll.h>
#include <unistd.h>

#include <memory>
#include <string>

#include "sim/os/environment_failure.h"

namespace holdfast::runtime {

// The descriptor of the driver protocol, both in the supervisor and in the program.
inline constexpr int kChannel = 3;

// Returns the result of the system call `what`. Throws EnvironmentFailure if it is negative.
template <class T>
T checked(T result, const char* what) {
  if (result < 0) os::fail_with_errno(what);
  return result;
}

// Closes a descriptor when its last copy is destroyed. A negative number means no descriptor.
class Descriptor {
 public:
  Descriptor() = default;
  explicit Descriptor(long number) : number_(static_cast<int>(number)) {
    if (number >= 0) closer_ = {nullptr, [open = number_](void*) { close(open); }};
  }

  int number() const { return number_; }
  bool is_open() const { return number_ >= 0; }
  // Returns true if one of the poll() events, a hang-up or an error is pending. Does not block.
  bool is_ready(short events) const {
    pollfd probe{number_, events, 0};
    return poll(&probe, 1, 0) > 0;
  }

 private:
  int number_ = -1;
  std::shared_ptr<void> closer_;
};

// The supervisor's end of a Unix socket. No method blocks, because the program may be stopped.
struct Stream {
  // Sends as much of `unsent` as fits. Returns true if that was anything.
  bool flush();
  // Returns the bytes of one recv(), or an empty string if there are none.
  std::string receive() const;

  Descriptor end;
  std::string unsent = {};
};

}  // namespace holdfast::runtime
