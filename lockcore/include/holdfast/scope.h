// Scope owns the spawned (root) coroutines of one client process. Only Env implementations need it.
//
// A root frees itself when it returns. Destroying the Scope destroys all remaining frames, which is
// how the simulator crashes a process. The Env and its connections must still exist at that point,
// because awaiters deregister from them. Never destroy a Scope from one of its coroutines.
#pragma once

#include <coroutine>
#include <cstddef>
#include <exception>
#include <utility>

#include <holdfast/detail/frame_pool.h>
#include <holdfast/env.h>
#include <holdfast/task.h>

namespace holdfast {

class Scope {
 public:
  explicit Scope(Env& env) noexcept : env_(env) {}
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;
  ~Scope() { clear(); }

  // Schedules `task` to start on `thread` after the current coroutine suspends.
  void spawn(Task<void> task, ThreadRole thread) {
    Promise& root = run(std::move(task)).promise();
    root.enter(*this);
    root.start.waiting = std::coroutine_handle<Promise>::from_promise(root);
    root.start.thread = thread;
    root.start.thread_is_fixed = true;
    env_.arm(root.start, env_.now());
  }

  // Destroys all root coroutines, newest first.
  void clear() noexcept {
    while (newest_ != nullptr) {
      std::coroutine_handle<Promise>::from_promise(*newest_).destroy();
    }
  }

  // Returns the number of unfinished root coroutines.
  std::size_t size() const noexcept { return size_; }

 private:
  struct Promise;
  struct Root {
    using promise_type = Promise;
    std::coroutine_handle<Promise> frame;
    Promise& promise() const noexcept { return frame.promise(); }
  };
  struct Promise {
    Scope* scope = nullptr;
    Promise* older = nullptr;
    Promise* newer = nullptr;
    Timer start;

    Promise() = default;
    Promise(const Promise&) = delete;
    Promise& operator=(const Promise&) = delete;
    ~Promise() {
      if (start.armed) scope->env_.disarm(start);
      leave();
    }
    static void* operator new(std::size_t bytes) { return detail::FramePool::allocate(bytes); }
    static void operator delete(void* frame, std::size_t bytes) noexcept {
      detail::FramePool::deallocate(frame, bytes);
    }

    Root get_return_object() noexcept {
      return {std::coroutine_handle<Promise>::from_promise(*this)};
    }
    std::suspend_always initial_suspend() const noexcept { return {}; }
    std::suspend_never final_suspend() const noexcept { return {}; }  // Frees the frame.
    void return_void() const noexcept {}
    void unhandled_exception() const noexcept { std::terminate(); }

    void enter(Scope& owner) noexcept {
      scope = &owner;
      older = owner.newest_;
      if (older != nullptr) older->newer = this;
      owner.newest_ = this;
      ++owner.size_;
    }
    void leave() noexcept {
      if (scope == nullptr) return;
      (newer != nullptr ? newer->older : scope->newest_) = older;
      if (older != nullptr) older->newer = newer;
      --scope->size_;
    }
  };

  static Root run(Task<void> task) { co_await std::move(task); }

  Env& env_;
  Promise* newest_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace holdfast
