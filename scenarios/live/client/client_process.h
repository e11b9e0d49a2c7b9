// ClientProcess: one scenario client as a process of its own (this program, started through
// /proc/self/exe), as the lab sees it: its orders, its lines, its stops and its end.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/live/client/client_protocol.h"
#include "scenarios/live/process/child_process.h"

namespace holdfast::live {

class ClientProcess {
 public:
  // Starts it and hands it its orders. Throws EnvironmentFailure.
  ClientProcess(const ClientConfig& config, const std::filesystem::path& log,
                std::vector<std::pair<std::string, std::string>> environment);
  ~ClientProcess();
  ClientProcess(const ClientProcess&) = delete;
  ClientProcess& operator=(const ClientProcess&) = delete;

  const std::string& name() const { return name_; }
  history::ActorId actor() const { return actor_; }
  std::uint32_t incarnation() const { return incarnation_; }

  // Descriptor to wait on for lines; -1 after the last line was read.
  int events() const { return events_; }
  // All lines that have come, without waiting.
  std::vector<ClientLine> lines();
  // Lets a client that waits at a named point go on.
  void acknowledge();

  ChildProcess& process() { return *child_; }
  // A fault kills it now.
  void expect_kill() { kill_expected_ = true; }
  // How it ended, when neither a fault nor the end of its steps ended it. Lines that it wrote last
  // may say that: none is unread then.
  std::optional<std::string> unexpected_exit();
  bool done() const { return done_at_.has_value(); }
  // Done, and no lock is left for its watchdog.
  bool over() const { return done() && !holds_locks_; }
  // When its steps were over, as seen from here. It goes on for a while, or, when it holds a lock
  // still, until it is ended.
  std::optional<Instant> done_at() const { return done_at_; }

 private:
  std::string name_;
  history::ActorId actor_;
  std::uint32_t incarnation_;
  int events_ = -1;
  int stdin_ = -1;
  bool kill_expected_ = false;
  std::optional<Instant> done_at_;
  bool holds_locks_ = false;
  std::string unread_;
  std::unique_ptr<ChildProcess> child_;
};

}  // namespace holdfast::live
