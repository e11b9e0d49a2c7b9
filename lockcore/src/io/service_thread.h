// ServiceThread is a background thread that blocks all signals, so that handlers run on the
// application's threads. Unlike std::thread, it can be destroyed unjoined in a forked child.
#pragma once

#include <pthread.h>
#include <signal.h>

#include <functional>
#include <memory>
#include <system_error>

namespace holdfast::detail {

class ServiceThread {
 public:
  // `name` must be at most 15 characters long. Throws std::system_error.
  ServiceThread(const char* name, std::function<void()> body) {
    auto* const box = new std::function<void()>(std::move(body));  // Freed by run().
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const int error = pthread_create(&thread_, nullptr, run, box);
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
    if (error != 0) {
      delete box;
      throw std::system_error(error, std::generic_category(), "pthread_create");
    }
    pthread_setname_np(thread_, name);
  }
  ServiceThread(const ServiceThread&) = delete;
  ServiceThread& operator=(const ServiceThread&) = delete;

  bool is_current() const noexcept { return pthread_equal(pthread_self(), thread_) != 0; }
  // Call either join(), from another thread, or detach(), and only once.
  void join() { pthread_join(thread_, nullptr); }
  void detach() { pthread_detach(thread_); }

 private:
  static void* run(void* box) {
    const std::unique_ptr<std::function<void()>> body(static_cast<std::function<void()>*>(box));
    (*body)();
    return nullptr;
  }
  pthread_t thread_{};
};

}  // namespace holdfast::detail
