// Switches stacks with Boost.Context, which unlike swapcontext() makes no system call.
//
// Debian's build of its `fiber` class does not tell the sanitizers about a switch, so exceptions on
// a fiber cause false ASan errors. This file therefore annotates each switch itself.
#include "sim/redis/scripting/script_stack.h"

#include <sys/mman.h>

#include <boost/context/fiber.hpp>
#include <cstddef>
#include <new>
#include <utility>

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

namespace context = boost::context;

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

// The stack allocator of a fiber that borrows its memory.
struct BorrowedStack {
  context::stack_context allocate() const {
    context::stack_context stack;
    stack.size = kStackSize;
    stack.sp = static_cast<std::byte*>(bottom) + kStackSize;
    return stack;
  }
  void deallocate(context::stack_context&) const noexcept {}
  void* bottom;
};

// An execution context and its sanitizer state.
struct Fiber {
  Fiber() : suspended() {}
  // An idle worker owns nothing. Its destructor would unwind it, in a switch without annotations.
  ~Fiber() {}  // NOLINT(modernize-use-equals-default): the union would delete it.
  union {
    context::fiber suspended;  // Where it goes on.
  };
#ifdef HOLDFAST_ASAN_STACKS
  void* fake_stack = nullptr;
  const void* bottom = nullptr;
  std::size_t size = 0;
#endif
#ifdef HOLDFAST_TSAN_STACKS
  void* fiber = nullptr;
#endif
};

// Completes a switch from `other` to `self`.
void arrive_at_stack([[maybe_unused]] Fiber& self, Fiber& other, context::fiber&& left) {
#ifdef HOLDFAST_ASAN_STACKS
  __sanitizer_finish_switch_fiber(self.fake_stack, &other.bottom, &other.size);
#endif
  other.suspended = std::move(left);
}

// Goes on in `to`, and returns when that switches back.
void switch_stacks(Fiber& from, Fiber& to) {
#ifdef HOLDFAST_ASAN_STACKS
  __sanitizer_start_switch_fiber(&from.fake_stack, to.bottom, to.size);
#endif
#ifdef HOLDFAST_TSAN_STACKS
  __tsan_switch_to_fiber(to.fiber, 0);
#endif
  arrive_at_stack(from, to, std::move(to.suspended).resume());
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
#ifdef HOLDFAST_ASAN_STACKS
    worker.bottom = memory.stack();
    worker.size = kStackSize;
#endif
#ifdef HOLDFAST_TSAN_STACKS
    // The constructor below visits the new stack, and leaves a frame there.
    caller.fiber = __tsan_get_current_fiber();
    worker.fiber = __tsan_create_fiber(0);
    __tsan_switch_to_fiber(worker.fiber, 0);
#endif
    worker.suspended = context::fiber(
        std::allocator_arg, BorrowedStack{memory.stack()},
        [this](context::fiber&& left) -> context::fiber { worker_main(std::move(left)); });
#ifdef HOLDFAST_TSAN_STACKS
    __tsan_switch_to_fiber(caller.fiber, 0);
#endif
  }
  ~Contexts() {
#ifdef HOLDFAST_TSAN_STACKS
    __tsan_destroy_fiber(worker.fiber);
#endif
  }
  Contexts(const Contexts&) = delete;
  Contexts& operator=(const Contexts&) = delete;

  [[noreturn]] void worker_main(context::fiber&& left) {
    arrive_at_stack(worker, caller, std::move(left));
    while (true) {
      work(argument);
      finished = true;
      to_caller();
    }
  }
  void to_caller() { switch_stacks(worker, caller); }
  bool to_worker() {
#ifdef HOLDFAST_TSAN_STACKS
    caller.fiber = __tsan_get_current_fiber();
#endif
    running = true;
    switch_stacks(caller, worker);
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
