#include "sim/runtime/blocked_call.h"

#include <seccomp.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <utility>

#include "sim/runtime/system.h"

namespace holdfast::runtime {
namespace {

// Far longer than the kernel's own short sleeps, and short enough for a user to wait.
constexpr std::chrono::seconds kLongestKernelSleep{3};

std::string describe_blocked_call(pid_t tid) {
  const int number = std::atoi(proc_field(tid, "syscall").c_str());
  const std::unique_ptr<char, void (*)(void*)> name(
      seccomp_syscall_resolve_num_arch(SCMP_ARCH_NATIVE, number), std::free);
  const std::string call =
      name ? std::string(name.get()) + "()" : "system call " + std::to_string(number);

  std::error_code has_ended;
  const std::string program = std::filesystem::read_symlink(proc_folder(tid) / "exe", has_ended);
  const bool is_main = proc_field(tid, "status", "Tgid:\t") == std::to_string(tid);
  const std::string thread =
      is_main ? "the main thread" : "the thread \"" + proc_field(tid, "comm") + "\"";
  return thread + " of " + program + " blocks in " + call + kNotSimulated;
}

}  // namespace

std::optional<std::string> BlockedCallWatch::check() {
  const Tracee::Awaited before = std::exchange(awaited_, Tracee::awaited());
  // A wait for the disk has the state D, and ends by itself.
  const bool sleeps = awaited_.tid != 0 && awaited_ == before &&
                      proc_field(awaited_.tid, "status", "State:\t").starts_with('S');
  sleeping_checks_ = sleeps ? sleeping_checks_ + 1 : 0;
  if (sleeping_checks_ * kInterval < kLongestKernelSleep) return std::nullopt;
  return describe_blocked_call(awaited_.tid);
}

}  // namespace holdfast::runtime
