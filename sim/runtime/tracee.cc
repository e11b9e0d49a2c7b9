#include "sim/runtime/tracee.h"

#include <sys/wait.h>

#include <array>
#include <atomic>
#include <climits>
#include <fstream>
#include <map>
#include <stdexcept>

#include <holdfast/detail/assert.h>

#include "sim/runtime/descriptor.h"

namespace holdfast::runtime {
namespace {

constexpr int kCallBoundary = SIGTRAP | 0x80;  // See PTRACE_O_TRACESYSGOOD.

// The statuses that arrived while the supervisor waited for another thread.
std::map<pid_t, int> early_statuses;

std::atomic<Tracee::Awaited> current_wait;

}  // namespace

iovec remote_buffer(Word address, std::size_t size) {
  return {reinterpret_cast<void*>(address), size};  // NOLINT(performance-no-int-to-ptr)
}

std::filesystem::path proc_folder(pid_t tid) { return "/proc/" + std::to_string(tid); }

std::string proc_field(pid_t tid, const char* file, std::string_view label) {
  std::ifstream lines(proc_folder(tid) / file);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(label)) return line.substr(label.size());
  }
  return "";
}

// Ignores that the thread was killed, which the next wait() reports.
std::size_t Tracee::transfer(__ptrace_request request, int set, const void* bytes,
                             std::size_t size) const {
  iovec area{const_cast<void*>(bytes), size};
  if (ptrace(request, tid, set, &area) != 0 && errno != ESRCH) os::fail_with_errno("ptrace");
  return area.iov_len;
}

std::string Tracee::general_registers() const {
  return {reinterpret_cast<const char*>(&registers_), sizeof registers_};
}

std::vector<std::string> Tracee::other_registers() const {
  std::vector<std::string> sets;
  for (const int set : kProcessor.other_registers) {
    std::string& bytes = sets.emplace_back(16384, '\0');  // The largest set, with AMX, has 11 KB.
    bytes.resize(transfer(PTRACE_GETREGSET, set, bytes.data(), bytes.size()));
  }
  return sets;
}

void Tracee::set_other_registers(const std::vector<std::string>& sets) const {
  HOLDFAST_CHECK(sets.size() == kProcessor.other_registers.size());
  for (std::size_t i = 0; i < sets.size(); ++i) {
    transfer(PTRACE_SETREGSET, kProcessor.other_registers[i], sets[i].data(), sets[i].size());
  }
}

void Tracee::answer(std::int64_t value) {
  set_call(-1);
  set_result(value);
  store();
}

void Tracee::rewind() {
  program_counter() -= kProcessor.call_code.size();
  request_call_again();
  set_call(-1);
  store();
}

std::int64_t Tracee::finish() {
  advance(PTRACE_SYSCALL, kCallBoundary);
  load();
  return result();
}

std::int64_t Tracee::substitute(long number, Arguments arguments) {
  Tracee other = *this;
  other.set_call(number, arguments);
  other.store();
  return other.finish();
}

Word Tracee::inject(long number, Arguments arguments) const {
  Tracee other = *this;
  other.set_call(number, arguments);
  other.rewind();
  other.advance(PTRACE_SYSCALL, kCallBoundary);
  const std::int64_t value = other.finish();
  if (value >= 0) return static_cast<Word>(value);
  errno = static_cast<int>(-value);
  os::fail_with_errno("system call " + std::to_string(number) + " in the driver");
}

// Replaces the first instruction of the program with a system call for a moment.
Word Tracee::inject_before_first_instruction(long number, Arguments arguments) {
  const auto first = get<std::array<char, sizeof(Word)>>(program_counter());
  write_code(program_counter(), kProcessor.call_code);
  Tracee behind = *this;
  behind.program_counter() += kProcessor.call_code.size();
  const Word value = behind.inject(number, arguments);

  write_code(program_counter(), {first.data(), first.size()});
  store();
  return value;
}

void Tracee::advance(__ptrace_request request, int wanted) const {
  for (int status = 0; status >> 8 != wanted;) {
    ptrace(request, tid, 0, 0);
    status = wait();
    if (!WIFSTOPPED(status)) throw std::runtime_error("the process was killed");
  }
}

// The kernel reports the death of a main thread only after the others have been collected. So that
// one needs a wait for any thread, for which the kernel looks at those of all snapshots.
int Tracee::wait() const {
  if (const auto early = early_statuses.extract(tid)) return early.mapped();
  static std::uint32_t waits = 0;
  current_wait = {tid, ++waits};
  int status = 0;
  const pid_t wanted = is_main ? -1 : tid;
  for (pid_t changed = 0;
       (changed = checked(waitpid(wanted, &status, __WALL), "waitpid")) != tid;) {
    early_statuses[changed] = status;
  }
  current_wait = Awaited();
  return status;
}

void Tracee::await_death() const {
  int status = wait();
  while (WIFSTOPPED(status)) status = wait();
  early_statuses[tid] = status;
}

Tracee::Awaited Tracee::awaited() { return current_wait; }

void Tracee::forget_dead() {
  while (waitpid(-1, nullptr, __WALL | WNOHANG) > 0) {
  }
  early_statuses.clear();
}

void Tracee::read(Word address, void* to, std::size_t size) const {
  const iovec here{to, size};
  const iovec there = remote_buffer(address, size);
  process_vm_readv(tid, &here, 1, &there, 1, 0);
}

void Tracee::write(Word address, const void* from, std::size_t size) const {
  const iovec here{const_cast<void*>(from), size};
  const iovec there = remote_buffer(address, size);
  if (address != 0) process_vm_writev(tid, &here, 1, &there, 1, 0);
}

std::string Tracee::text_at(Word address) const {
  std::array<char, PATH_MAX> text{};
  read(address, text.data(), text.size() - 1);
  return text.data();
}

void Tracee::write_code(Word address, std::string_view code) const {
  for (std::size_t at = 0; at < code.size(); at += sizeof(Word)) {
    Word word = 0;
    code.copy(reinterpret_cast<char*>(&word), sizeof word, at);
    checked(ptrace(PTRACE_POKETEXT, tid, address + at, word), "PTRACE_POKETEXT");
  }
}

}  // namespace holdfast::runtime
