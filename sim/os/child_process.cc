#include "sim/os/child_process.h"

#include <fcntl.h>
#include <linux/close_range.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <fstream>
#include <string_view>
#include <thread>

#include "sim/os/environment_failure.h"

namespace holdfast::os {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSignalTimeout = 5s;
constexpr Duration kChildPollInterval = 100us;

// Polls `condition` until it is true. Returns false on timeout.
template <class Condition>
bool wait_until(Duration timeout, Condition&& condition) {
  const Instant end = host_now() + timeout;
  while (!condition()) {
    if (host_now() >= end) return false;
    std::this_thread::sleep_for(kChildPollInterval);
  }
  return true;
}

std::vector<char*> pointers(std::vector<std::string>& strings) {
  std::vector<char*> result;
  result.reserve(strings.size() + 1);
  for (auto& string : strings) result.push_back(string.data());
  result.push_back(nullptr);
  return result;
}

// Returns this process's environment as "NAME=value" strings. An addition replaces an inherited
// variable of the same name.
std::vector<std::string> environment_with(
    const std::vector<std::pair<std::string, std::string>>& additions) {
  std::vector<std::string> result;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view known(*entry);
    bool replaced = false;
    for (const auto& [name, value] : additions) replaced |= known.starts_with(name + "=");
    if (!replaced) result.emplace_back(known);
  }

  for (const auto& [name, value] : additions) result.push_back(name + "=" + value);
  return result;
}

// Duplicates `descriptor` to a high number, so that the child's dup2() calls cannot overwrite it.
int dup_high(int descriptor) {
  constexpr int kAboveAll = 64;  // Higher than any descriptor that a caller passes to a child.
  return fcntl(descriptor, F_DUPFD_CLOEXEC, kAboveAll);
}

// Everything that the child needs between fork and exec. The child must not allocate there, because
// another thread may have held the allocator's lock at the fork.
struct ExecArguments {
  const SpawnOptions& options;
  char* const* arguments;
  char* const* environment;
  const std::vector<std::pair<int, int>>* descriptors;
  pid_t parent;
  int report;  // The child writes errno to this pipe if exec fails.
};

// Sends errno to the parent and ends the child.
[[noreturn]] void fail_launch(const ExecArguments& launch) {
  const int error = errno;
  _exit(write(launch.report, &error, sizeof error) < 0 ? 126 : 127);
}

// Prepares the forked child and executes the program. Exits if any step fails.
[[noreturn]] void exec_child(const ExecArguments& launch) {
  // Undo the parent's signal settings, because blocked and ignored signals survive exec.
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  for (const int number : {SIGINT, SIGTERM, SIGPIPE, SIGHUP}) signal(number, SIG_DFL);

  if (launch.options.group != ProcessGroup::inherited) setpgid(0, 0);
  if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) fail_launch(launch);
  if (getppid() != launch.parent) _exit(125);  // The parent died before prctl() took effect.

  const int input = open("/dev/null", O_RDONLY);
  const char* path = launch.options.output.empty() ? "/dev/null" : launch.options.output.c_str();
  const int output = open(path, O_WRONLY | O_CREAT | O_APPEND, 0600);
  if (input < 0 || output < 0) fail_launch(launch);

  // Close all inherited descriptors at exec. The copies made by dup2() stay open.
  if (close_range(3, UINT_MAX, CLOSE_RANGE_CLOEXEC) != 0) fail_launch(launch);
  if (dup2(input, 0) < 0 || dup2(output, 1) < 0 || dup2(output, 2) < 0) fail_launch(launch);
  for (const auto& [ours, childs] : *launch.descriptors) {
    if (dup2(ours, childs) < 0) fail_launch(launch);
  }

  execve(launch.options.program.c_str(), launch.arguments, launch.environment);
  fail_launch(launch);
}

}  // namespace

ChildProcess::ChildProcess(const SpawnOptions& options)
    : signals_group_(options.group == ProcessGroup::signalled) {
  std::vector<std::string> arguments = options.arguments;
  std::vector<std::string> environment = environment_with(options.environment);
  const std::vector<char*> argv = pointers(arguments);
  const std::vector<char*> envp = pointers(environment);

  // A successful exec closes this pipe. Otherwise, the child writes its errno to it.
  int report[2];
  if (pipe2(report, O_CLOEXEC) != 0) fail_with_errno("pipe");
  const int report_end = dup_high(report[1]);
  close(report[1]);

  auto descriptors = options.descriptors;
  for (auto& entry : descriptors) entry.first = dup_high(entry.first);
  const ExecArguments launch{options, argv.data(), envp.data(), &descriptors, getpid(), report_end};
  pid_ = fork();
  if (pid_ == 0) exec_child(launch);

  // Close the parent's copy of the write end first, or the read would never see the end of the
  // pipe.
  const int fork_error = errno;
  close(report_end);
  for (const auto& entry : descriptors) close(entry.first);
  int error = 0;
  // NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): waits only until the exec.
  const ssize_t error_bytes = pid_ < 0 ? 0 : read(report[0], &error, sizeof error);
  close(report[0]);

  if (pid_ < 0) error = fork_error;
  if (pid_ < 0 || error_bytes > 0) {
    if (pid_ > 0) waitpid(pid_, nullptr, 0);
    pid_ = -1;
    errno = error;
    fail_with_errno("cannot run " + options.program);
  }
}

ChildProcess::~ChildProcess() {
  if (!running()) return;
  kill(signals_group_ ? -pid_ : pid_, SIGKILL);
  while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

bool ChildProcess::running() {
  if (status_.has_value() || pid_ <= 0) return false;
  int status = 0;
  if (waitpid(pid_, &status, WNOHANG) == pid_) status_ = status;
  if (status_ && signals_group_) kill(-pid_, SIGKILL);
  return !status_.has_value();
}

std::string ChildProcess::exit_description() {
  if (running()) return "running";
  const int status = status_.value_or(0);
  return WIFSIGNALED(status) ? "signal " + std::to_string(WTERMSIG(status))
                             : "exit " + std::to_string(WEXITSTATUS(status));
}

std::optional<int> ChildProcess::exit_code() {
  if (running() || !status_.has_value() || !WIFEXITED(*status_)) return std::nullopt;
  return WEXITSTATUS(*status_);
}

bool ChildProcess::wait_for_exit(Duration timeout) {
  return wait_until(timeout, [this] { return !running(); });
}

// Returns true if all threads are stopped or, without `want_stopped`, if none is. Returns false if
// the threads cannot be read.
bool ChildProcess::every_thread_is(bool want_stopped) const {
  std::error_code error;
  bool any = false;
  const std::filesystem::path tasks = "/proc/" + std::to_string(pid_) + "/task";
  for (std::filesystem::directory_iterator task(tasks, error), end; !error && task != end;
       task.increment(error)) {
    // In the stat file, the state follows the name, which may contain spaces: "123 (redis-server)
    // T".
    std::ifstream in(task->path() / "stat");
    std::string line;
    std::getline(in, line);
    const auto name_end = line.rfind(')');
    if (name_end == std::string::npos || name_end + 2 >= line.size()) return false;

    const char state = line[name_end + 2];
    if ((state == 'T' || state == 't') != want_stopped) return false;
    any = true;
  }
  return any && !error;
}

bool ChildProcess::stopped() const { return every_thread_is(true); }

bool ChildProcess::wait_for_stop(Duration timeout) const {
  return wait_until(timeout, [this] { return stopped(); });
}

void ChildProcess::send(int signal) {
  if (running() && kill(signals_group_ ? -pid_ : pid_, signal) == 0) return;
  throw ProcessDied("process " + std::to_string(pid_) +
                    " exited unexpectedly: " + exit_description());
}

FaultEvidence ChildProcess::stop() {
  const Instant begun = host_now();
  send(SIGSTOP);
  if (!wait_for_stop(kSignalTimeout)) {
    throw EnvironmentFailure("process " + std::to_string(pid_) + " did not stop after SIGSTOP");
  }
  return {begun, host_now(), "state T of pid " + std::to_string(pid_)};
}

FaultEvidence ChildProcess::cont() {
  const Instant begun = host_now();
  send(SIGCONT);
  if (!wait_until(kSignalTimeout, [this] { return every_thread_is(false); })) {
    throw EnvironmentFailure("process " + std::to_string(pid_) + " did not resume after SIGCONT");
  }
  return {begun, host_now(), "pid " + std::to_string(pid_) + " runs"};
}

FaultEvidence ChildProcess::kill_hard() {
  const Instant begun = host_now();
  if (running()) kill(signals_group_ ? -pid_ : pid_, SIGKILL);
  if (!wait_for_exit(kSignalTimeout)) {
    throw EnvironmentFailure("process " + std::to_string(pid_) + " did not exit after SIGKILL");
  }
  return {begun, host_now(), "pid " + std::to_string(pid_) + " ended by " + exit_description()};
}

}  // namespace holdfast::os
