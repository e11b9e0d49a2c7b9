// ClientProcess is the runner's handle for one scenario client. The client is a child process that
// runs this same executable (`holdfast live-client`) and reports its events over a pipe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/worlds/live/client/client_protocol.h"
#include "scenarios/src/worlds/live/process/host_shim.h"
#include "sim/os/child_process.h"
#include "sim/os/descriptor.h"

namespace holdfast::live {

class ClientProcess {
 public:
  // Starts the process and sends it `config`. `resolver` may be null. Throws EnvironmentFailure.
  ClientProcess(const ClientConfig& config, const std::filesystem::path& log,
                const HostShim* resolver);

  const std::string& name() const { return name_; }
  history::ActorId actor() const { return actor_; }
  std::uint32_t incarnation() const { return incarnation_; }

  // Returns the descriptor to poll for events, or -1 after end of file.
  int events() const { return events_.number(); }
  // Returns the events received since the last call. Does not block.
  std::vector<ClientLine> lines();
  // Resumes a client that is waiting at a failpoint.
  void acknowledge();
  // Asks one of the process's clients to cancel its acquire. If it has one in progress, it reports
  // the fault with this number as verified.
  void cancel(history::ActorId client, std::size_t fault);
  // Sends the start time to a client whose configuration had none.
  void start_at(Instant start);

  os::ChildProcess& process() { return *child_; }
  // Records that a fault is about to kill the process, so that its exit is not an error.
  void expect_kill() { kill_expected_ = true; }
  // Returns an error message if the process exited without finishing its steps and no fault killed
  // it. Returns nothing until all of its events have been read.
  std::optional<std::string> unexpected_exit();
  bool done() const { return done_at_.has_value(); }
  // Returns true if every caller has finished its steps and holds no lock.
  bool over() const { return done() && !holds_locks_; }
  // Returns when the runner learned that the client had finished its steps.
  std::optional<Instant> done_at() const { return done_at_; }

 private:
  std::filesystem::path log_;
  std::string name_;
  history::ActorId actor_;
  std::uint32_t incarnation_;
  std::size_t unfinished_;  // The callers that have steps left.
  os::Descriptor events_;
  os::Descriptor stdin_;
  bool kill_expected_ = false;
  std::optional<Instant> done_at_;
  bool holds_locks_ = false;
  std::string unread_;
  std::unique_ptr<os::ChildProcess> child_;
};

}  // namespace holdfast::live
