#include "sim/runtime/system.h"

#include <sys/syscall.h>

#include <algorithm>
#include <stdexcept>

#include "sim/runtime/environment.h"

namespace holdfast::runtime {

void reject(const std::string& feature) {
  throw std::runtime_error("it uses " + feature + kNotSimulated);
}

Nanos System::due(Deadline deadline) const {
  if (deadline.at == kNever || !deadline.on_wall_clock) return deadline.at;
  return deadline.at - clocks.wall + clocks.monotonic;
}

Deadline System::after(Nanos span) const {
  return {span < 0 || span > kNever / 2 ? kNever : clocks.monotonic + span};
}

void System::fill_random(const Thread& thread, Word address, std::size_t size) {
  std::vector<Word> words(size / sizeof(Word) + 1);
  std::ranges::generate(words, std::ref(entropy));
  thread.write(address, words.data(), size);
}

std::int64_t System::wake_futex(pid_t process, Word futex, std::uint32_t bits, std::int64_t limit) {
  std::map<std::uint64_t, Wait*> queue;
  for (Thread& thread : threads) {
    if ((process != 0 && thread.process.id != process) || !thread.wait_for) continue;
    Wait& wait = *thread.wait_for;
    if (wait.futex == futex && (wait.futex_bits & bits) != 0 && !wait.woken) {
      queue[wait.ticket] = &wait;
    }
  }

  std::int64_t count = 0;
  for (auto next = queue.begin(); next != queue.end() && count < limit; ++next, ++count) {
    next->second->woken = true;
  }
  return count;
}

std::int64_t System::signal(Thread& target, int number) {
  if (syscall(SYS_tgkill, target.process.pid, target.tid, number) != 0) return -errno;
  target.signalled = target.signalled || number != 0;
  return 0;
}

void System::note_change(const std::filesystem::path& file) {
  shares_files = shares_files || is_shared_file(file);
}

}  // namespace holdfast::runtime
