// SigpipeGuard suppresses SIGPIPE on the calling thread for one scope. hiredis writes without
// MSG_NOSIGNAL, and a library must not change the process-wide signal disposition.
#pragma once

#include <pthread.h>
#include <signal.h>
#include <time.h>

namespace holdfast::detail {

class SigpipeGuard {
 public:
  SigpipeGuard() {
    sigemptyset(&pipe_);
    sigaddset(&pipe_, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &pipe_, &before_);
  }
  ~SigpipeGuard() {
    if (sigismember(&before_, SIGPIPE) == 1) return;
    // Discard any SIGPIPE that was raised in this scope.
    const timespec at_once{};
    while (sigtimedwait(&pipe_, nullptr, &at_once) == SIGPIPE) {
    }
    pthread_sigmask(SIG_SETMASK, &before_, nullptr);
  }
  SigpipeGuard(const SigpipeGuard&) = delete;
  SigpipeGuard& operator=(const SigpipeGuard&) = delete;

 private:
  sigset_t pipe_{};
  sigset_t before_{};
};

}  // namespace holdfast::detail
