// Interprets the steps of one scenario client. The same code runs in simulated and live runs.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/task.h>

#include "scenarios/src/clients/recorder.h"
#include "scenarios/src/model/model.h"

namespace holdfast::clients {

class LockDriver;

struct ClientSetup {
  const model::Scenario& scenario;
  const model::ClientSpec& client;
  Recorder& recorder;
  history::ActorId actor = 0;
  std::uint32_t incarnation = 1;
  std::vector<Endpoint> nodes;  // The lock's addresses, in the order of the scenario file.
  Endpoint guarded;             // The server that stores the guarded resources.
  std::shared_ptr<LockDriver> external_lock = nullptr;  // Set if the client uses a driver process.
};

class ClientProgram {
 public:
  // The objects that `setup` refers to must outlive the program. The program must outlive all tasks
  // of `env`, because late replies and cleanup still emit events after the last step.
  ClientProgram(Env& env, ClientSetup setup);
  ~ClientProgram();
  ClientProgram(const ClientProgram&) = delete;
  ClientProgram& operator=(const ClientProgram&) = delete;

  // Runs the client's steps. Call it only once.
  Task<void> run();
  // Returns true if the steps have acquired a lock that they have not released.
  bool holds_locks() const;

 private:
  class Interpreter;
  std::unique_ptr<Interpreter> interpreter_;
};

}  // namespace holdfast::clients
