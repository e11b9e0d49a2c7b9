// ServiceThread: a thread of the library's own, with every signal blocked: handlers run on the
// program's threads. Unlike std::thread it may be forgotten in a forked child, where the thread
// does not exist. Internal to this folder.
#pragma once

#include <pthread.h>
#include <signal.h>

#include <functional>
#include <memory>
#include <system_error>

namespace holdfast::detail {

class ServiceThread {
 public:
  // `name`: at most 15 characters. Throws std::system_error.
  ServiceThread(const char* name, std::function<void()> body) {
    auto* const box = new std::function<void()>(std::move(body));  // run() owns it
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

  bool is_this_one() const noexcept { return pthread_equal(pthread_self(), thread_) != 0; }
  // Once, by another thread; or detach().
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
