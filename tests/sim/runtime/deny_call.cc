// usage: deny_call CALL ERRNO COMMAND...
// Runs a command in which a system call fails, as it does in a container or on an old kernel.
#include <seccomp.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>

int main(int argc, char** argv) {
  if (argc < 4) return 125;
  scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
  const std::uint32_t action = SCMP_ACT_ERRNO(static_cast<std::uint32_t>(std::atoi(argv[2])));
  if (seccomp_rule_add(filter, action, seccomp_syscall_resolve_name(argv[1]), 0) != 0 ||
      seccomp_load(filter) != 0) {
    return 125;
  }
  seccomp_release(filter);
  execvp(argv[3], argv + 3);
  return 125;
}
