// The parts of the runtime that depend on the processor, for arm64.
//
// At the entry and exit stops of PTRACE_SYSCALL, the kernel shows a flag in x7 and ignores a new
// value. Registers must therefore move to another thread at a seccomp or signal stop.
#include <asm/hwcap.h>
#include <elf.h>

#include <algorithm>

#include "sim/runtime/tracee.h"

// int clock_gettime(clockid_t clock, timespec* out). Every 256th call is a real system call, so
// that the supervisor notices a loop that polls the clock.
asm(R"(
  .pushsection .rodata
  // The linker puts no local label into the GOT.
  .globl holdfast_clock_begin, holdfast_time_of_day, holdfast_clock_end
  .balign 4
holdfast_clock_begin:
0:
  adr x2, .
  orr x2, x2, #4095
  add x2, x2, #1         // The ClockPage.
  ldrb w3, [x2, #16]
  add w3, w3, #1
  strb w3, [x2, #16]
  tst w3, #255
  b.ne 1f
  mov x8, #113           // SYS_clock_gettime
  svc #0
  ret
1:
  ldp x3, x4, [x2]
  cmp w0, #0             // CLOCK_REALTIME
  ccmp w0, #5, #4, ne    // CLOCK_REALTIME_COARSE
  csel x3, x4, x3, eq
  ldr w2, 2f
  udiv x4, x3, x2
  msub x3, x4, x2, x3
  stp x4, x3, [x1]
  mov w0, #0
  ret
2:
  .word 1000000000
holdfast_time_of_day:    // int gettimeofday(timeval* out, void* ignored)
  cbz x0, 3f
  mov x1, x0
  mov w0, #0             // CLOCK_REALTIME
  mov x9, x30
  bl 0b
  mov x30, x9
  ldr x3, [x1, #8]
  mov x2, #1000
  udiv x3, x3, x2
  str x3, [x1, #8]
3:
  ret
holdfast_clock_end:
  .popsection
)");
extern "C" const char holdfast_clock_begin[], holdfast_time_of_day[], holdfast_clock_end[];

namespace holdfast::runtime {
namespace {

constexpr int kCallRegister = 8, kZeroRegister = 31;
constexpr Word kInstructionSize = 4;

// Reads of CNTFRQ_EL0, CNTVCT_EL0 and CNTVCTSS_EL0. The lowest five bits name the target register.
constexpr std::uint32_t kFrequency = 0xd53be000, kCount = 0xd53be040, kOrderedCount = 0xd53be0c0;

}  // namespace

const Processor Tracee::kProcessor{.elf_machine = EM_AARCH64,
                                   .call_code = {"\x01\0\0\xd4", kInstructionSize},  // svc #0
                                   .clock_code = {holdfast_clock_begin, holdfast_clock_end},
                                   .time_of_day = holdfast_time_of_day,
                                   .vdso_prefix = "__kernel_",
                                   .other_registers = {NT_PRFPREG, NT_ARM_TLS},
                                   .hidden_features = HWCAP2_RNG};

// The number of the current call is not in a register. x8 only requests it.
void Tracee::load() {
  transfer(PTRACE_GETREGSET, NT_PRSTATUS, &registers_, sizeof registers_);
  transfer(PTRACE_GETREGSET, NT_ARM_SYSTEM_CALL, &call_, sizeof call_);
}

void Tracee::store() const {
  transfer(PTRACE_SETREGSET, NT_PRSTATUS, &registers_, sizeof registers_);
  transfer(PTRACE_SETREGSET, NT_ARM_SYSTEM_CALL, &call_, sizeof call_);
}

long Tracee::call() const { return call_; }
Word Tracee::argument(int index) const { return registers_.regs[index]; }
Word Tracee::child_tid_argument() const { return argument(4); }
Word Tracee::stack_pointer() const { return registers_.sp; }
Word Tracee::goroutine() const { return registers_.regs[28]; }
unsigned long long& Tracee::program_counter() { return registers_.pc; }
std::int64_t Tracee::result() const { return static_cast<std::int64_t>(argument(0)); }
void Tracee::set_result(std::int64_t value) { registers_.regs[0] = static_cast<Word>(value); }

void Tracee::set_call(long number, Arguments arguments) {
  call_ = static_cast<int>(number);
  std::ranges::copy(arguments, registers_.regs);
}

void Tracee::request_call_again() { registers_.regs[kCallRegister] = static_cast<Word>(call_); }

// A step makes a store-exclusive (STXR and its variants) fail, so its retries would look like a
// spin.
bool Tracee::can_step() const {
  return (get<std::uint32_t>(registers_.pc) & 0x3fc00000) != 0x08000000;
}

bool Tracee::emulate_cycle_counter(Word cycles) {
  const auto code = get<std::uint32_t>(registers_.pc);
  const std::uint32_t target = code % 32, read = code - target;
  if (read != kFrequency && read != kCount && read != kOrderedCount) return false;

  // A cycle is a nanosecond.
  if (target != kZeroRegister) {
    registers_.regs[target] = read == kFrequency ? 1'000'000'000 : cycles;
  }
  registers_.pc += kInstructionSize;
  store();
  return true;
}

}  // namespace holdfast::runtime
