// Interprets the steps of the clients of one process. The same code runs in simulated and live
// runs.
#pragma once

#include <memory>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/task.h>

#include "lockcore/src/async/signal.h"
#include "scenarios/src/clients/client_setup.h"

namespace holdfast::clients {

class ClientProgram {
 public:
  // The objects that `setup` refers to must outlive the program. The program must outlive all tasks
  // of `env`, because late replies and cleanup still emit events after the last step.
  ClientProgram(Env& env, ClientSetup setup);
  ~ClientProgram();
  ClientProgram(const ClientProgram&) = delete;
  ClientProgram& operator=(const ClientProgram&) = delete;

  // Runs the steps of all callers concurrently, until the last has finished. Call it only once.
  Task<void> run();
  // Cancels the acquire of one of the process's clients. Returns false if it has none in progress,
  // or if that one is already cancelled.
  bool cancel(history::ActorId client);

 private:
  class Interpreter;
  Task<void> run_caller(Interpreter& caller);

  Env& env_;
  std::shared_ptr<LockLibrary> library_;
  std::vector<std::unique_ptr<Interpreter>> callers_;
  std::size_t finished_ = 0;
  Signal caller_finished_{env_};
};

}  // namespace holdfast::clients
