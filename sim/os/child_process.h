// ChildProcess starts a process and sends it the signals that implement pause and crash faults. The
// effect of each signal is verified against the process state that the kernel reports.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/time.h>

#include "sim/os/fault_evidence.h"

namespace holdfast::os {

enum class ProcessGroup : std::uint8_t {
  own,
  signalled,  // Like `own`, but every signal goes to the whole group, which ends with its leader.
  inherited,
};

struct SpawnOptions {
  std::string program;                 // Path of the executable.
  std::vector<std::string> arguments;  // Includes argv[0].
  // Added to the parent's environment.
  std::vector<std::pair<std::string, std::string>> environment;
  // File to which stdout and stderr are appended. If empty, both are discarded.
  std::filesystem::path output = {};
  // Descriptors to pass on, as {number in the parent, number in the child}.
  std::vector<std::pair<int, int>> descriptors = {};
  ProcessGroup group = ProcessGroup::own;
};

class ChildProcess {
 public:
  // Starts the process in its own process group, so that Ctrl-C does not reach it. The kernel kills
  // the process when the calling *thread* exits (PR_SET_PDEATHSIG). The process inherits only the
  // listed descriptors. Throws EnvironmentFailure if the program cannot be executed.
  explicit ChildProcess(const SpawnOptions& options);
  ~ChildProcess();  // Kills the process.
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  pid_t pid() const noexcept { return pid_; }
  bool running();
  std::string exit_description();  // For example "exit 1", "signal 9" or "running".
  std::optional<int> exit_code();  // Empty if the process is running or was killed by a signal.
  // Returns false if the process is still running after `timeout`.
  bool wait_for_exit(Duration timeout);

  // Sends SIGSTOP and waits until every thread has stopped.
  FaultEvidence stop();
  // Returns true if every thread of the process is stopped.
  bool stopped() const;
  // Waits for a child that sends SIGSTOP to itself. Returns false on timeout.
  bool wait_for_stop(Duration timeout) const;
  // Sends SIGCONT and waits until every thread has resumed.
  FaultEvidence cont();
  // Sends SIGKILL, unless the process has already exited, and waits for the exit.
  FaultEvidence kill_hard();

 private:
  bool every_thread_is(bool want_stopped) const;
  void send(int signal);

  pid_t pid_ = -1;
  bool signals_group_;
  std::optional<int> status_;  // The waitpid() status, once the process has exited.
};

}  // namespace holdfast::os
