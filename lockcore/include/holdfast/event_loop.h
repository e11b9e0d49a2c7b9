// EventLoop: the real world of one client process. Env on a libuv loop, connections on hiredis.
//
//   holdfast::EventLoop loop;
//   loop.name({"n1", "127.0.0.1", 6379});
//   loop.spawn(serve(loop), holdfast::Lane::caller);
//   loop.run();
//
// One thread runs the loop; all coroutines, observers and late listeners run on that thread. Only
// post() and stop() may be called from others.
//
// What uses the loop ends before it: LockClient, Lease, RedisClient. Of a Lease (or LeaseSet)
// that is still there the loop's end makes a lost one, if it was not: held() is false, release()
// does nothing, the key goes with its TTL.
//
// In a child of fork() the loop runs nothing any more, because connections and leases are the
// parent's: run() returns at once, and destroying the loop harms the parent's in no way. That needs
// a fork() by the thread that runs the loop, or while none does; after another the child leaves the
// loop alone until exec() or _exit().
#pragma once

#include <functional>
#include <memory>
#include <string>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/task.h>
#include <holdfast/tls_options.h>

namespace holdfast {

namespace detail {
class Driver;
class LoopCore;
}  // namespace detail

class EventLoop final : public Env {
 public:
  // Throws std::system_error when the system has no descriptors left.
  EventLoop();
  // Destroys what is still suspended (nothing is sent), then closes the connections.
  ~EventLoop() override;

  // CLOCK_BOOTTIME, read anew at each call.
  Instant now() override;
  WallInstant wall_now() override;
  void arm(Timer& timer, Instant at) override;
  void disarm(Timer& timer) noexcept override;
  // Lanes are a matter of the simulator: here both run on the loop's thread.
  void spawn(Task<void> task, Lane lane) override;
  // getrandom(2); ends the process when the kernel refuses it, because a predictable token would
  // break every lock quietly.
  void random(std::span<std::byte> out) override;
  // An endpoint without host and unix_path is looked up by its name (see name()); an unknown name
  // is taken for a host name, which is resolved anew for each connection.
  std::shared_ptr<RedisClient> connect(const Endpoint& endpoint, Role role) override;
  bool pass(Point point) override;

  // Where the node of that name is reached, for connections opened from now on.
  void name(Endpoint endpoint);
  // Connections opened from now on log in first: AUTH [user] password; both empty: no login.
  // Calls behind one that a server refuses are not executed, with the server's text (see
  // refused_for_good()); it is sent again four times a second, should the server change its mind.
  void log_in(std::string user, std::string password);
  // The same for connections to Sentinels (Endpoint::is_sentinel), which know other users.
  void log_in_to_sentinels(std::string user, std::string password);
  // What connections opened from now on to endpoints with `tls` keep to; never called: what
  // TlsOptions says when nothing is set. Throws LockError: invalid, when a file cannot be used;
  // unsupported, when TLS is not built in, as does connect() to such an endpoint.
  void use_tls(const TlsOptions& options);
  // Called at each named point, on the loop, before the coroutine goes on. False: it goes on as an
  // event of its own. Replaces the hook set before.
  void on_pass(std::function<bool(Point)> hook);

  // Runs until every spawned task has ended or stop() is called. No write raises SIGPIPE.
  void run();
  // Spawns `task` and runs until it has ended or stop() is called; other tasks stay suspended then.
  void run(Task<void> task);
  // Ends run() after the running coroutine has suspended. Any thread.
  void stop();

  // -- instead of run(), for a program that runs a loop of its own
  // For that loop (epoll, poll, asio, glib) to watch: readable when run_due() has something to do,
  // be it an answer, a timer or what was posted. The same for the EventLoop's life, which closes
  // it.
  int descriptor() const noexcept;
  // Does what is due and returns without waiting. Call it whenever descriptor() is readable, and
  // after spawn() outside of it.
  void run_due();

  // Runs `action` on the loop, as an event of its own. Any thread. Does not keep run() from ending.
  void post(std::function<void()> action);

 private:
  friend class detail::Driver;
  detail::LoopCore& core() noexcept;
  void destroy_tasks() noexcept;

  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast
