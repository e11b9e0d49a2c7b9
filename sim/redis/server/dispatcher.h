// Decides when each client command runs, like Redis's event loop. It opens and closes sessions,
// queues input while the server is busy or the client is blocked, and replies in Redis's order.
#pragma once

#include "sim/redis/clients/blocked_clients.h"
#include "sim/redis/server/server_process.h"

namespace holdfast::sim::redis {

class Instance;

class Dispatcher {
 public:
  Dispatcher(Instance& server, ServerProcess& process, Sessions& sessions)
      : server_(server), process_(process), sessions_(sessions) {}
  void reset();

  // -- Sessions
  SessionId open_session(history::ActorId client);
  void close_session(SessionId session);  // Called when the client has closed the connection.
  // Closes the connection from the server's side. As on Linux, unread requests make that a reset.
  void disconnect(SessionId session, Closing how = Closing::orderly);
  void reset_connection(SessionId session);  // Implements RESET.
  void discard_transaction(SessionId session);

  // -- Commands. See RedisServer.
  void receive(SessionId session, const Command& command, SimTime sent);
  Reply administer(const Command& command);

  // -- Blocked clients
  // Blocks a client until a key is ready or the request times out.
  void block(SessionId session, const CommandSpec& spec, const Command& command,
             const BlockedClients::BlockRequest& request);
  // Sends `result` to a blocked client, then runs the commands that it sent while blocked.
  void unblock(SessionId session, Reply&& result);
  void release(SessionId session);  // Unblocks without a reply, after CLIENT PAUSE.
  // Unblocks a client with `result`, or as a timeout if it is nil. Returns false if not blocked.
  bool end_wait(SessionId session, const Reply& result);
  void end_overdue_waits();
  void disconnect_waiting_clients();  // Sends them UNBLOCKED, when the server becomes a replica.

  // -- Stalls
  void sleep(Duration time);  // Blocks the server for `time`, for DEBUG SLEEP.
  void wait_for_disk();       // Stalls for the fsync of changes that no client command made.
  static void on_expiry_cycle(void* self, std::uint64_t);
  void catch_up();              // Does the work that became due during a pause.
  void resume_active_expiry();  // Does nothing while the server is still busy.

 private:
  // The EVAL, FCALL or EXEC that runs on the stack of SlowScript.
  struct SlowCommand {
    SessionId session = 0;
    const CommandSpec* spec = nullptr;
    Command command;
    Reply reply;
    bool deferred = false;
  };

  void end_session(SessionId session);
  bool accepts_commands() const;
  const CommandSpec* look_up(const Command& command) const;
  void dispatch(SessionId session, const Command& command, SimTime sent);
  void reject_invalid(SessionId session, const CommandSpec* spec, const Command& command);
  void record_offsets(SessionId session);
  void complete_command(SessionId session, bool deferred, Reply&& result);
  void finish(SessionId session, Reply&& result);
  void after_command(SessionId session);
  void drain();

  bool stop_waiting_for_keys(SessionId session);
  static void on_block_timeout(void* self, std::uint64_t);
  void serve_blocked_clients();
  void serve_key(const KeyName& key);
  void process_unblocked_clients();

  void stall(Duration duration);
  static void on_stall_over(void* self, std::uint64_t generation);

  bool may_run_long(SessionId session, const CommandSpec& spec, const Command& command);
  void start_slow_command(SessionId session, const CommandSpec& spec, const Command& command);
  static void run_slow_command(void* self);
  static void on_script_step(void* self, std::uint64_t);
  void step_script();
  void end_slow_command();

  Instance& server_;
  ServerProcess& process_;
  Sessions& sessions_;
  std::vector<SessionId> unblocked_;  // Unblocked sessions whose queued commands have yet to run.
  Duration pending_sleep_{};          // The DEBUG SLEEP that begins when the command ends.
  bool sleeping_ = false;  // The stall is a DEBUG SLEEP; blocked clients are served afterwards.
  SlowCommand slow_;
  bool step_overdue_ = false;  // A step of the slow command ended while the server was paused.
};

}  // namespace holdfast::sim::redis
