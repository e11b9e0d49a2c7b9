// What one incarnation of a scenario client needs in order to run.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <holdfast/env.h>

#include "scenarios/src/clients/recorder.h"
#include "scenarios/src/model/model.h"

namespace holdfast::clients {

class LockLibrary;

struct ClientSetup {
  const model::Scenario& scenario;
  const model::ClientSpec& client;
  Recorder& recorder;
  history::ActorId actor = 0;
  std::uint32_t incarnation = 1;
  std::vector<Endpoint> nodes;  // The lock's addresses, in the order of the scenario file.
  std::shared_ptr<LockLibrary> external_lock = nullptr;  // Set if the client uses a driver process.
  std::vector<history::ActorId> callers = {};            // The other clients of the process.
};

}  // namespace holdfast::clients
