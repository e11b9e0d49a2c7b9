#include "sim/runtime/spin.h"

#include <sys/syscall.h>
#include <sys/wait.h>

#include <algorithm>
#include <boost/container_hash/hash.hpp>
#include <chrono>
#include <csignal>
#include <ctime>
#include <fstream>
#include <mutex>
#include <thread>
#include <utility>

namespace holdfast::runtime {
namespace {

// A thread is examined after this much CPU time without a stop. Ordinary code stops far more often.
constexpr Nanos kTimeSlice = 100 * kMillisecond;

// The longest loop that is recognized. The loops of lock-free queues have about ten instructions,
// or some hundred in an interpreter. Stepping through this many costs a tenth of a time slice.
constexpr int kMaxLoopInstructions = 1000;

constexpr Word kBytesPerRead = 1 << 20;  // Only limits the supervisor's memory.

// The time from a thread's continuation to its next stop.
struct Turn {
  pid_t pid = 0, tid = 0;         // Both are 0 while no thread runs.
  Nanos first_cpu_time = kNever;  // That of the process, when the watcher first saw this turn.
};
std::mutex turn_mutex;
Turn current_turn;

void set_turn(Turn turn) {
  const std::lock_guard lock(turn_mutex);
  current_turn = turn;
}

// Interrupts the running thread if it has used up its time slice.
void check_turn() {
  const std::lock_guard lock(turn_mutex);
  clockid_t clock = 0;
  timespec time{};
  if (current_turn.pid == 0 || clock_getcpuclockid(current_turn.pid, &clock) != 0 ||
      clock_gettime(clock, &time) != 0) {
    return;
  }

  const Nanos used = time.tv_sec * kSecond + time.tv_nsec;
  current_turn.first_cpu_time = std::min(current_turn.first_cpu_time, used);
  if (used - current_turn.first_cpu_time < kTimeSlice) return;

  // Use SIGSTOP, which a program cannot block. SI_QUEUE distinguishes it from a SIGSTOP that the
  // program sends.
  siginfo_t info{};
  info.si_code = SI_QUEUE;
  syscall(SYS_rt_tgsigqueueinfo, current_turn.pid, current_turn.tid, SIGSTOP, &info);
  current_turn = {};
}

bool is_interruption(const Thread& thread, int status) {
  siginfo_t info{};
  return WIFSTOPPED(status) && status >> 8 == SIGSTOP &&
         ptrace(PTRACE_GETSIGINFO, thread.tid, 0, &info) == 0 && info.si_code == SI_QUEUE;
}

// Returns a hash of everything that the thread can change, apart from its general registers.
std::size_t hash_of_state(const Thread& thread) {
  std::size_t hash = boost::hash_value(thread.other_registers());
  std::ifstream mappings(proc_folder(thread.tid) / "maps");
  std::string bytes;
  for (std::string range, access, rest; mappings >> range >> access && getline(mappings, rest);) {
    if (access[1] != 'w') continue;
    const Word end = std::stoull(range.substr(range.find('-') + 1), nullptr, 16);
    for (Word at = std::stoull(range, nullptr, 16); at < end; at += bytes.size()) {
      bytes.resize(std::min(end - at, kBytesPerRead));
      thread.read(at, bytes.data(), bytes.size());
      boost::hash_combine(hash, std::hash<std::string>()(bytes));
    }
  }
  return hash;
}

// Single-steps through a thread that has been interrupted.
class Examination {
 public:
  explicit Examination(Thread& thread) : thread_(thread) {}

  // Returns true if one round of the thread's loop changes nothing. The interruption may have come
  // anywhere in the loop, so for repeatability the thread is left at a fixed point: the one whose
  // registers compare lowest.
  bool spins() {
    if (!step() || !step_to(thread_.general_registers())) return false;
    const std::string least = least_;  // Further steps change least_ if the loop makes progress.
    if (!step_to(least)) return false;
    const std::size_t before = hash_of_state(thread_);  // A loop may count in memory.
    return step_to(least) && hash_of_state(thread_) == before;
  }

  // Returns the wait status if the thread has stopped for another reason than a step.
  std::optional<int> other_stop() const { return other_stop_; }

 private:
  bool step() {
    ptrace(PTRACE_SINGLESTEP, thread_.tid, 0, 0);
    if (const int status = thread_.wait(); !WIFSTOPPED(status) || status >> 8 != SIGTRAP) {
      other_stop_ = status;
      return false;
    }

    thread_.load();
    const std::string state = thread_.general_registers();
    if (least_.empty() || state < least_) least_ = state;
    return thread_.can_step();
  }

  // Steps at least once, until the thread has these registers. Returns false if it does not soon.
  bool step_to(const std::string& registers) {
    for (int count = 0; count < kMaxLoopInstructions && step(); ++count) {
      if (thread_.general_registers() == registers) return true;
    }
    return false;
  }

  Thread& thread_;
  std::string least_;  // The lowest value of the general registers seen after any step.
  std::optional<int> other_stop_;
};

}  // namespace

void watch_for_spins() {
  std::thread([] {
    for (;;) {
      std::this_thread::sleep_for(std::chrono::nanoseconds(kTimeSlice));
      check_turn();
    }
  }).detach();
}

std::optional<int> run_until_stop_or_spin(Thread& thread, int signal) {
  for (;;) {
    set_turn({thread.process.pid, thread.tid});
    ptrace(PTRACE_CONT, thread.tid, 0, std::exchange(signal, 0));
    const int status = thread.wait();
    set_turn({});
    if (!is_interruption(thread, status)) return status;

    Examination examination(thread);
    if (examination.spins()) return std::nullopt;
    if (const auto stop = examination.other_stop()) return stop;
  }
}

}  // namespace holdfast::runtime
