// The supervisor's own file descriptors.
#pragma once

#include <string>

#include "sim/os/descriptor.h"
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

using os::Descriptor;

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
