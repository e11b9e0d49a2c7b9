// EnvironmentFailure reports that a live run could not be carried out, for example because
// redis-server is missing. It says nothing about the correctness of the lock.
#pragma once

#include <cerrno>
#include <stdexcept>
#include <string>
#include <system_error>

namespace holdfast::os {

class EnvironmentFailure : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// A server or client process exited although no fault killed it. Unlike other environment failures,
// which a busy host can cause, this one is not retried.
class ProcessDied : public EnvironmentFailure {
 public:
  using EnvironmentFailure::EnvironmentFailure;
};

// Throws EnvironmentFailure with `what` followed by the description of errno.
[[noreturn]] inline void fail_with_errno(const std::string& what) {
  throw EnvironmentFailure(what + ": " + std::generic_category().message(errno));
}

}  // namespace holdfast::os
