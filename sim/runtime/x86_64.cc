// The parts of the runtime that depend on the processor, for x86-64.
#include <elf.h>

#include <array>

#include "sim/runtime/tracee.h"

// int clock_gettime(clockid_t clock, timespec* out). Every 256th call is a real system call, so
// that the supervisor notices a loop that polls the clock.
asm(R"(
  .pushsection .rodata
holdfast_clock_begin:
  lea 0(%rip), %rcx
  or $4095, %rcx
  inc %rcx               # The ClockPage.
  incb 16(%rcx)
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
holdfast_time_of_day:    # int gettimeofday(timeval* out, void* ignored)
  test %rdi, %rdi
  jz 2f
  mov %rdi, %rsi
  xor %edi, %edi         # CLOCK_REALTIME
  call holdfast_clock_begin
  mov 8(%rsi), %rax
  xor %edx, %edx
  mov $1000, %ecx
  div %rcx
  mov %rax, 8(%rsi)
2:
  xor %eax, %eax
  ret
holdfast_clock_end:
  .popsection
)");
extern "C" const char holdfast_clock_begin[], holdfast_time_of_day[], holdfast_clock_end[];

// unsigned random()
asm(R"(
  .pushsection .rodata
  .balign 8
holdfast_random_begin:
  endbr64
  push $0
  mov %rsp, %rdi
  mov $4, %esi
  xor %edx, %edx
  mov $318, %eax         # SYS_getrandom
  syscall
  pop %rax
  ret
  .balign 8
holdfast_random_end:
  .popsection
)");
extern "C" const char holdfast_random_begin[], holdfast_random_end[];

namespace holdfast::runtime {
namespace {

using Registers = user_regs_struct;
constexpr std::array kArgumentRegisters{&Registers::rdi, &Registers::rsi, &Registers::rdx,
                                        &Registers::r10, &Registers::r8,  &Registers::r9};

// Instructions, as little-endian numbers.
constexpr Word kRdtsc = 0x310f, kRdtscp = 0xf9010f;

}  // namespace

const Processor Tracee::kProcessor{.elf_machine = EM_X86_64,
                                   .call_code = "\x0f\x05",  // syscall
                                   .clock_code = {holdfast_clock_begin, holdfast_clock_end},
                                   .time_of_day = holdfast_time_of_day,
                                   .vdso_prefix = "__vdso_",
                                   .other_registers = {NT_X86_XSTATE},
                                   .random_code = {holdfast_random_begin, holdfast_random_end}};

void Tracee::load() { transfer(PTRACE_GETREGSET, NT_PRSTATUS, &registers_, sizeof registers_); }
void Tracee::store() const {
  transfer(PTRACE_SETREGSET, NT_PRSTATUS, &registers_, sizeof registers_);
}

long Tracee::call() const { return static_cast<long>(registers_.orig_rax); }
Word Tracee::argument(int index) const {
  return registers_.*kArgumentRegisters[static_cast<std::size_t>(index)];
}
Word Tracee::child_tid_argument() const { return argument(3); }
Word Tracee::stack_pointer() const { return registers_.rsp; }
Word Tracee::goroutine() const { return registers_.r14; }
unsigned long long& Tracee::program_counter() { return registers_.rip; }
std::int64_t Tracee::result() const { return static_cast<std::int64_t>(registers_.rax); }
void Tracee::set_result(std::int64_t value) { registers_.rax = static_cast<Word>(value); }

void Tracee::set_call(long number, Arguments arguments) {
  registers_.orig_rax = static_cast<Word>(number);
  std::size_t index = 0;
  for (const Word value : arguments) registers_.*kArgumentRegisters[index++] = value;
}

void Tracee::request_call_again() { set_result(call()); }

bool Tracee::can_step() const { return true; }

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
