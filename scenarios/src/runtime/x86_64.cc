// Everything in the runtime that depends on the processor.
#include <elf.h>
#include <sys/prctl.h>
#include <sys/uio.h>

#include <array>

#include "scenarios/src/runtime/descriptor.h"
#include "scenarios/src/runtime/tracee.h"

// int clock_gettime(clockid_t clock, timespec* out). Every 32nd call is a real system call, so that
// the supervisor notices a loop that polls the clock.
asm(R"(
  .pushsection .rodata
holdfast_clock_begin:
  lea 0(%rip), %rcx
  or $4095, %rcx
  inc %rcx               # The ClockPage.
  incb 16(%rcx)
  testb $31, 16(%rcx)
  jnz 1f
  mov $228, %eax         # SYS_clock_gettime
  syscall
  ret
1:
  mov (%rcx), %rax
  cmp $0, %edi           # CLOCK_REALTIME
  cmove 8(%rcx), %rax
  cmp $5, %edi           # CLOCK_REALTIME_COARSE
  cmove 8(%rcx), %rax
  xor %edx, %edx
  mov $1000000000, %ecx
  div %rcx
  mov %rax, (%rsi)
  mov %rdx, 8(%rsi)
  xor %eax, %eax
  ret
holdfast_clock_end:
  .popsection
)");
extern "C" const char holdfast_clock_begin[], holdfast_clock_end[];

namespace holdfast::runtime {
namespace {

using Registers = user_regs_struct;
constexpr std::array kArgumentRegisters{&Registers::rdi, &Registers::rsi, &Registers::rdx,
                                        &Registers::r10, &Registers::r8,  &Registers::r9};

// Instructions, as little-endian numbers.
constexpr Word kSyscall = 0x050f, kRdtsc = 0x310f, kRdtscp = 0xf9010f;
constexpr Word kSyscallSize = 2;

}  // namespace

const std::uint16_t Tracee::kElfMachine = EM_X86_64;

std::string_view Tracee::clock_code() { return {holdfast_clock_begin, holdfast_clock_end}; }

long Tracee::call() const { return static_cast<long>(registers_.orig_rax); }
Word Tracee::argument(int index) const {
  return registers_.*kArgumentRegisters[static_cast<std::size_t>(index)];
}
Word Tracee::child_tid_argument() const { return argument(3); }
Word Tracee::stack_pointer() const { return registers_.rsp; }
std::int64_t Tracee::result() const { return static_cast<std::int64_t>(registers_.rax); }
void Tracee::set_result(std::int64_t value) { registers_.rax = static_cast<Word>(value); }

void Tracee::set_call(long number, Arguments arguments) {
  registers_.orig_rax = static_cast<Word>(number);
  std::size_t index = 0;
  for (const Word value : arguments) registers_.*kArgumentRegisters[index++] = value;
}

void Tracee::step_back() {
  registers_.rip -= kSyscallSize;
  set_result(call());
  set_call(-1);
}

// Replaces the first instruction of the program with a system call for a moment.
Word Tracee::inject_before_first_instruction(long number, Arguments arguments) {
  finish();
  const long first = ptrace(PTRACE_PEEKTEXT, tid, registers_.rip, 0);
  checked(ptrace(PTRACE_POKETEXT, tid, registers_.rip, kSyscall), "PTRACE_POKETEXT");
  Tracee behind = *this;
  behind.registers_.rip += kSyscallSize;
  const Word value = behind.inject(number, arguments);

  ptrace(PTRACE_POKETEXT, tid, registers_.rip, first);
  store();
  return value;
}

std::string Tracee::vector_registers() const {
  std::string bytes(16384, '\0');  // The largest state today, with AMX, has 11 KB.
  iovec area{bytes.data(), bytes.size()};
  checked(ptrace(PTRACE_GETREGSET, tid, NT_X86_XSTATE, &area), "PTRACE_GETREGSET");
  bytes.resize(area.iov_len);
  return bytes;
}

void Tracee::set_vector_registers(std::string bytes) const {
  iovec area{bytes.data(), bytes.size()};
  checked(ptrace(PTRACE_SETREGSET, tid, NT_X86_XSTATE, &area), "PTRACE_SETREGSET");
}

void Tracee::trap_cycle_counter() { prctl(PR_SET_TSC, PR_TSC_SIGSEGV); }

bool Tracee::emulate_cycle_counter(Word cycles) {
  const auto code = get<std::uint32_t>(registers_.rip);
  const bool with_processor = (code & 0xffffff) == kRdtscp;
  if (!with_processor && (code & 0xffff) != kRdtsc) return false;

  registers_.rax = cycles & 0xffffffff;
  registers_.rdx = cycles >> 32;
  if (with_processor) registers_.rcx = 0;
  registers_.rip += with_processor ? 3 : 2;
  store();
  return true;
}

}  // namespace holdfast::runtime
