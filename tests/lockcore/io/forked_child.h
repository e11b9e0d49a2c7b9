// Runs part of a test in a forked child process.
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <functional>

namespace holdfast::test {

// Runs `body` in a forked child and returns its exit code; -1 when it hangs or is killed.
// Under GCC 12's ASan the child occasionally hangs, because fork() can copy the sanitizer's
// allocator while another thread has locked it.
inline int in_child(const std::function<int()>& body) {
  const pid_t child = fork();
  if (child == 0) {
    alarm(20);
    _exit(body());
  }
  int status = 0;
  waitpid(child, &status, 0);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

}  // namespace holdfast::test
