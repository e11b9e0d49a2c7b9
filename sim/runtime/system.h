// The part of an operating system that the supervisor implements instead of the kernel.
#pragma once

#include <list>
#include <map>
#include <random>
#include <set>
#include <utility>

#include "sim/runtime/network.h"
#include "sim/runtime/thread.h"

namespace holdfast::runtime {

// The end of each error about a feature that the program uses.
inline constexpr const char* kNotSimulated =
    R"(, which cannot be simulated; remove that, or set "worlds" to ["live"])";
// Throws an error that names `feature` and ends with kNotSimulated.
[[noreturn]] void reject(const std::string& feature);

// A shared file or folder that the program has tried to create exclusively.
struct ExclusivePath {
  bool is_foreign = true;  // It has existed at each attempt.
  bool was_awaited = false;
  // The time of the latest attempt, and Network::actions() at that time.
  Nanos tried_at = kNever;
  std::uint64_t actions = 0;
};

// A timer of the program.
struct Timer {
  Descriptor counter;  // The kernel knows a timerfd as this eventfd.
  Deadline deadline;
  Nanos interval = 0;
};

// A child process for which its parent has not waited yet.
struct Zombie {
  pid_t id, parent_id;
  int status;
};

struct System {
  // Returns the time of `deadline` on the monotonic clock.
  Nanos due(Deadline deadline) const;
  // Returns the deadline that is `span` from now. A negative span means no limit.
  Deadline after(Nanos span) const;
  // Writes random bytes into the thread's memory.
  void fill_random(const Thread& thread, Word address, std::size_t size);
  // Wakes up to `limit` threads of the process that wait on the futex. Returns their number.
  // A `process` of 0 stands for all processes.
  std::int64_t wake_futex(pid_t process, Word futex, std::uint32_t bits, std::int64_t limit);
  // Sends a signal, which the kernel delivers when the thread continues. Returns 0 or -errno.
  static std::int64_t signal(Thread& target, int number);
  // Records that the program writes to, creates or locks the file with this absolute path.
  void note_change(const std::filesystem::path& file);

  ClockPage clocks;
  std::mt19937_64 entropy;
  std::list<Thread> threads;                      // Oldest first.
  std::map<std::pair<pid_t, int>, Timer> timers;  // By process and descriptor number.
  std::map<pid_t, Timer> alarms;                  // The timer of SIGALRM, by process.
  std::map<pid_t, pid_t> groups;                  // The group of each process.
  // The shared memory that the program has created: files in /dev/shm, and System V segments.
  std::map<std::string, Descriptor> shared_memory_files;
  std::set<int> own_segments;
  // The program has changed a file that others can see, so the processes of a run may depend on
  // more than their messages.
  bool shares_files = false;
  std::vector<Zombie> zombies;
  Network network;
  Stream channel;  // Connected to the program's descriptor 3.
  std::string host_name;
  // Its locks on files exclude only its own processes, as if each machine had its own disk.
  bool has_own_file_locks = false;
  std::map<std::string, ExclusivePath> exclusive_paths;
  int sockets_left = 0;  // At 0, a thread waits when it creates an Internet socket.
  pid_t last_id = 0;
  std::uint64_t last_ticket = 0;
};

}  // namespace holdfast::runtime
