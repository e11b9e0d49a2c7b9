// Switches stacks with ucontext and annotates each switch for the sanitizers. Debian's build of
// Boost.Context lacks these annotations, so exceptions on its fibers cause false ASan errors.
#include "sim/redis/scripting/script_stack.h"

#include <sys/mman.h>
#include <ucontext.h>

#include <cstddef>
#include <cstdint>
#include <new>

#include <holdfast/detail/assert.h>

#if defined(__has_feature)
#if __has_feature(address_sanitizer)
#define HOLDFAST_ASAN_STACKS
#endif
#if __has_feature(thread_sanitizer)
#define HOLDFAST_TSAN_STACKS
#endif
#elif defined(__SANITIZE_ADDRESS__)
#define HOLDFAST_ASAN_STACKS
#elif defined(__SANITIZE_THREAD__)
#define HOLDFAST_TSAN_STACKS
#endif
#ifdef HOLDFAST_ASAN_STACKS
#include <sanitizer/common_interface_defs.h>
#endif
#ifdef HOLDFAST_TSAN_STACKS
#include <sanitizer/tsan_interface.h>
#endif

namespace holdfast::sim::redis {

namespace {

// The stack has the usual size of a main thread's stack, with a guard region below it. Untouched
// pages use no memory.
constexpr std::size_t kStackSize = 8 << 20;
constexpr std::size_t kStackGuard = 1 << 16;

class StackMemory {
 public:
  StackMemory()
      : begin_(::mmap(nullptr, kStackGuard + kStackSize, PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0)) {
    if (begin_ == MAP_FAILED) throw std::bad_alloc();
    ::mprotect(begin_, kStackGuard, PROT_NONE);
  }
  ~StackMemory() { ::munmap(begin_, kStackGuard + kStackSize); }
  StackMemory(const StackMemory&) = delete;
  StackMemory& operator=(const StackMemory&) = delete;
  void* stack() const { return static_cast<std::byte*>(begin_) + kStackGuard; }

 private:
  void* begin_;
};

// An execution context and its sanitizer state.
struct Fiber {
  ucontext_t context{};
#ifdef HOLDFAST_ASAN_STACKS
  void* fake_stack = nullptr;
  const void* bottom = nullptr;
  std::size_t size = 0;
#endif
#ifdef HOLDFAST_TSAN_STACKS
  void* fiber = nullptr;
#endif
};

void leave_stack(Fiber& from, Fiber& to) {
#ifdef HOLDFAST_ASAN_STACKS
  __sanitizer_start_switch_fiber(&from.fake_stack, to.bottom, to.size);
#endif
#ifdef HOLDFAST_TSAN_STACKS
  __tsan_switch_to_fiber(to.fiber, 0);
#endif
  ::swapcontext(&from.context, &to.context);
}

// Completes a switch from `other` to `self`.
void arrive_at_stack([[maybe_unused]] Fiber& self, [[maybe_unused]] Fiber& other) {
#ifdef HOLDFAST_ASAN_STACKS
  __sanitizer_finish_switch_fiber(self.fake_stack, &other.bottom, &other.size);
#endif
}

}  // namespace

struct ScriptStack::Contexts {
  StackMemory memory;
  Fiber caller;
  Fiber worker;
  Work work = nullptr;
  void* argument = nullptr;
  bool running = false;
  bool finished = true;

  Contexts() {
    ::getcontext(&worker.context);
    worker.context.uc_stack.ss_sp = memory.stack();
    worker.context.uc_stack.ss_size = kStackSize;
    worker.context.uc_link = nullptr;
    // makecontext only passes int arguments, so split the pointer in two.
    const auto self = reinterpret_cast<std::uintptr_t>(this);
    ::makecontext(&worker.context, reinterpret_cast<void (*)()>(&Contexts::worker_main), 2,
                  static_cast<unsigned>(self >> 32), static_cast<unsigned>(self));
#ifdef HOLDFAST_ASAN_STACKS
    worker.bottom = memory.stack();
    worker.size = kStackSize;
#endif
#ifdef HOLDFAST_TSAN_STACKS
    worker.fiber = __tsan_create_fiber(0);
#endif
  }
  ~Contexts() {
#ifdef HOLDFAST_TSAN_STACKS
    __tsan_destroy_fiber(worker.fiber);
#endif
  }
  Contexts(const Contexts&) = delete;
  Contexts& operator=(const Contexts&) = delete;

  static void worker_main(unsigned high, unsigned low) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): makecontext only passes integers.
    auto& self = *reinterpret_cast<Contexts*>((std::uintptr_t{high} << 32) | low);
    arrive_at_stack(self.worker, self.caller);
    while (true) {
      self.work(self.argument);
      self.finished = true;
      self.to_caller();
    }
  }
  void to_caller() {
    leave_stack(worker, caller);
    arrive_at_stack(worker, caller);
  }
  bool to_worker() {
#ifdef HOLDFAST_TSAN_STACKS
    caller.fiber = __tsan_get_current_fiber();
#endif
    running = true;
    leave_stack(caller, worker);
    arrive_at_stack(caller, worker);
    running = false;
    return finished;
  }
};

ScriptStack::ScriptStack() = default;
ScriptStack::~ScriptStack() = default;

bool ScriptStack::start(Work work, void* argument) {
  if (!contexts_) contexts_ = std::make_unique<Contexts>();
  HOLDFAST_CHECK(contexts_->finished);
  contexts_->work = work;
  contexts_->argument = argument;
  contexts_->finished = false;
  return contexts_->to_worker();
}

bool ScriptStack::resume() {
  HOLDFAST_CHECK(contexts_ && !contexts_->finished);
  return contexts_->to_worker();
}
void ScriptStack::suspend() {
  HOLDFAST_CHECK(is_running());
  contexts_->to_caller();
}
bool ScriptStack::is_running() const { return contexts_ && contexts_->running; }

}  // namespace holdfast::sim::redis
