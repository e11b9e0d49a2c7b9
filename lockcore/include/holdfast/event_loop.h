// EventLoop is the production implementation of Env, built on epoll and hiredis. It runs the
// coroutine API (AsyncClient in <holdfast/async_client.h>).
//
//   holdfast::EventLoop loop;
//   loop.add_endpoint({"n1", "127.0.0.1", 6379});
//   loop.run(work(loop));  // work() is a coroutine that returns Task<void>.
//
// To keep an event loop of your own, watch descriptor() there:
//
//   // `epoll` may also watch the other descriptors of the application.
//   void serve(int epoll, holdfast::EventLoop& loop, const std::function<bool()>& finished) {
//     epoll_event event{};
//     event.events = EPOLLIN;
//     event.data.fd = loop.descriptor();
//     epoll_ctl(epoll, EPOLL_CTL_ADD, loop.descriptor(), &event);
//     loop.run_due();  // Start the tasks spawned so far.
//     while (!finished()) {
//       epoll_wait(epoll, &event, 1, -1);
//       if (event.data.fd == loop.descriptor()) loop.run_due();
//     }
//   }
//
// A Task can await your own awaitables, and your coroutines can await a Task. Resume both on the
// loop's thread, for example through post().
//
// Thread safety: coroutines, observers and listeners all run on the thread that runs the loop.
// Other threads may call only post() and stop(). If a coroutine goes on with a lock on another
// thread during run(), the process aborts.
//
// Lifetime: destroy every AsyncClient, Lease and RedisClient before the loop. A Lease or LeaseSet
// that does outlive the loop is lost: held() is false, release() does nothing, and the key expires.
//
// After fork(), the connections and leases belong to the parent. In the child, run() returns
// immediately and the loop can be destroyed safely. The library neither uses nor closes an
// inherited descriptor, so the child may close or reuse them all. If another thread was running the
// loop during the fork, the child must not touch the loop at all.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include <holdfast/credentials.h>
#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/task.h>
#include <holdfast/tls_options.h>

namespace holdfast {

namespace detail {
class SharedLoop;
class LoopCore;
}  // namespace detail

class EventLoop final : public Env {
 public:
  // Throws std::system_error if a file descriptor cannot be created.
  EventLoop();
  // Destroys suspended tasks without sending anything, then closes the connections.
  ~EventLoop() override;

  // Reads CLOCK_BOOTTIME, which keeps counting while the host is suspended.
  Instant now() override;
  WallInstant wall_now() override;
  void arm(Timer& timer, Instant at) override;
  void disarm(Timer& timer) noexcept override;
  // Starts `task` on the loop's thread. The second argument matters only in the simulator.
  void spawn(Task<void> task, ThreadRole thread) override;
  // Fills `out` with getrandom(2). Aborts on failure, because predictable lock tokens are unsafe.
  void random(std::span<std::byte> out) override;
  // Returns a connection that connects in the background. An endpoint with neither host nor
  // unix_path is looked up by name (see add_endpoint()). An unknown name is used as a host name.
  std::shared_ptr<RedisClient> connect(const Endpoint& endpoint, Role role) override;
  bool hit_failpoint(Failpoint point) override;

  // Registers the address for `endpoint.name`. Affects only connections opened later.
  void add_endpoint(Endpoint endpoint);
  // Makes connections opened later send AUTH first, unless both arguments are empty. If a server
  // rejects the credentials, requests fail as not executed with its error text, and AUTH is retried
  // every 250 ms.
  void log_in(std::string user, std::string password);
  // Like log_in(), for connections to Sentinels (Endpoint::is_sentinel).
  void log_in_to_sentinels(std::string user, std::string password);
  // Makes connections opened later get their credentials from `callback`, in place of any others.
  // An empty function undoes that.
  void log_in_with(CredentialsCallback callback);
  // Replaces the default TlsOptions for later connections to endpoints that have `tls` set. Throws
  // LockError: `invalid` if a file cannot be loaded, or `unsupported` if TLS is not built in.
  void use_tls(const TlsOptions& options);
  // For tests: sets the hook that runs whenever a coroutine hits a failpoint. If the hook returns
  // false, the coroutine yields to the loop before it continues.
  void on_failpoint(std::function<bool(Failpoint)> hook);

  // Runs until all spawned tasks have finished or stop() is called. A coroutine of another type
  // counts only if a spawned task awaits it. Never raises SIGPIPE.
  void run();
  // Spawns `task` and runs until it has finished or stop() is called. Other tasks stay suspended.
  void run(Task<void> task);
  // Makes run() return once the running coroutine suspends. Thread-safe.
  void stop();

  // Returns a descriptor that is readable when run_due() has work. To embed this loop in another
  // (epoll, Asio, GLib), watch the descriptor there instead of calling run(). The EventLoop owns
  // the descriptor, and it never changes. Returns -1 in a forked child.
  int descriptor() const noexcept;
  // Handles ready replies, timers and posted actions without blocking. Call it whenever
  // descriptor() is readable, and after calling spawn() from outside the loop.
  void run_due();

  // Queues `action` to run on the loop. Thread-safe. run() may return before the action has run.
  void post(std::function<void()> action);

 private:
  friend class detail::SharedLoop;
  detail::LoopCore& core() noexcept;
  void destroy_tasks() noexcept;

  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast
