#include "scenarios/src/runtime/thread.h"

#include <sys/syscall.h>

namespace holdfast::runtime {

Descriptor Thread::borrow(int number) const {
  const long copy = syscall(SYS_pidfd_getfd, process.pidfd.number(), number, 0);
  if (copy < 0 && errno != EBADF && errno != ESRCH) util::fail_with_errno("pidfd_getfd");
  return Descriptor(copy);
}

void Thread::borrow_watched(Wait& of) const {
  of.copies.clear();
  for (const pollfd& entry : of.watched) of.copies.push_back(borrow(entry.fd));
}

Outcome Thread::wait_unless_ready(Wait pending) const {
  borrow_watched(pending);
  for (std::size_t i = 0; i < pending.copies.size(); ++i) {
    const Descriptor& copy = pending.copies[i];
    if (!copy.is_open() || copy.is_ready(pending.watched[i].events)) return Proceed{};
  }
  return pending;
}

}  // namespace holdfast::runtime
