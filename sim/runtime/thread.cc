#include "sim/runtime/thread.h"

#include <fcntl.h>
#include <sys/syscall.h>

#include <csignal>
#include <cstdlib>

#include <holdfast/detail/assert.h>

namespace holdfast::runtime {

Descriptor Thread::borrow(int number) const {
  const long copy = syscall(SYS_pidfd_getfd, process.pidfd.number(), number, 0);
  if (copy < 0 && errno != EBADF && errno != ESRCH) os::fail_with_errno("pidfd_getfd");
  return Descriptor(copy);
}

void Thread::borrow_watched(Wait& of) const {
  of.copies.clear();
  for (const pollfd& entry : of.watched) of.copies.push_back(borrow(entry.fd));
}

Word Thread::scratch() const {
  HOLDFAST_CHECK(process.vdso != 0);  // Only the supervisor's own code runs before execve().
  return process.vdso + 2 * kPageSize - kScratchSize;
}

std::filesystem::path Thread::resolve(const std::string& path, int folder) const {
  const std::string link = folder == AT_FDCWD ? "cwd" : "fd/" + std::to_string(folder);
  std::error_code is_closed;
  return (std::filesystem::read_symlink(proc_folder(tid) / link, is_closed) / path)
      .lexically_normal();
}

bool Thread::has_effective_signal() const {
  const auto set = [this](const char* label) {
    return std::strtoull(proc_field(tid, "status", label).c_str(), nullptr, 16);
  };
  Word harmless = 0;  // These have no effect without a handler.
  for (const int number : {SIGCHLD, SIGCONT, SIGURG, SIGWINCH}) harmless |= Word{1} << (number - 1);
  const Word ignored = set("SigIgn:") | (harmless & ~set("SigCgt:"));
  return ((set("SigPnd:") | set("ShdPnd:")) & ~set("SigBlk:") & ~ignored) != 0;
}

}  // namespace holdfast::runtime
