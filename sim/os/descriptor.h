// An owned file descriptor.
#pragma once

#include <poll.h>
#include <unistd.h>

#include <memory>

namespace holdfast::os {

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

}  // namespace holdfast::os
