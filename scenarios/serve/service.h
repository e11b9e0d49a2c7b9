// Service: a scenario's cluster as it is served: ports, faults, control port, the watch for
// possible overlaps of its clients' locks, the record.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/serve/control_port.h"
#include "scenarios/serve/fault_command_handler.h"
#include "scenarios/serve/lock_monitor.h"
#include "scenarios/serve/tcp_frontend.h"
#include "scenarios/serve/traffic_record.h"

namespace holdfast::serve {

struct ServiceOptions {
  FrontendOptions frontend;
  std::optional<std::uint16_t> control = {};  // 0: a free port
  double scale = 1.0;                         // of the durations in the scenario's file
  std::string out = {};                       // folder of the record; empty: none
};

class Service final : TrafficObserver, faults::FaultHost {
 public:
  // `say` gets a line about each fault and each possible overlap when it happens. Throws
  // std::system_error when a port is taken or the record cannot be written.
  Service(detail::LoopCore& core, const scenario::Scenario& scenario, const ServiceOptions& options,
          std::function<void(const std::string&)> say);
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  TcpFrontend& frontend() { return frontend_; }
  std::uint16_t control_port() const { return control_ ? control_->port() : std::uint16_t{0}; }
  // One of the words of fault_help(), as on the control port.
  Reply run_fault(const Command& words);
  // "n1 127.0.0.1:40001", then which of the file's faults are not struck and why.
  std::vector<std::string> startup_lines();
  // What is worth saying at the end.
  std::vector<std::string> summary() const;
  bool flush_record() const { return !record_ || record_->flush(); }  // so far; or none
  const std::vector<PossibleOverlap>& overlaps() const { return overlaps_; }
  std::uint64_t acquisitions() const { return locks_.acquisitions(); }

 private:
  // -- TrafficObserver
  void opened(const Connection& client, NodeId node) override;
  void commanded(const Connection& client, NodeId node, const Command& command) override;
  void answered(const Connection& client, NodeId node, const Reply& reply, Delivery told) override;
  void told_late(const Connection& client, NodeId node) override;
  void left(const Connection& client, NodeId node) override;
  // -- faults::FaultHost
  Instant now() override { return Instant(frontend_.kernel().now().time_since_epoch()); }
  void set_timer(Instant at, sim::Action action) override {
    frontend_.kernel().after(at - now(), action);
  }
  void record(const history::Event& event, Instant at, std::string_view note) override;
  void log(const faults::ResolvedFault& fault, std::string_view status) override;

  void log_fault(const std::string& text);
  void say_at_its_time(const std::string& words);
  void changed(history::Kind kind, NodeId node, NodeId other);
  void overlapped(const PossibleOverlap& overlap);

  scenario::Scenario scenario_;
  std::function<void(const std::string&)> say_;
  LockMonitor locks_;
  std::map<NodeId, NodeId> named_;  // by a set's first master: whom sentinels name
  std::vector<PossibleOverlap> overlaps_;
  std::unique_ptr<TrafficRecord> record_;
  TcpFrontend frontend_;
  history::History names_;
  ServeInjector injector_;
  faults::FaultScheduler scheduler_;
  FaultCommandHandler commands_;
  std::unique_ptr<ControlPort> control_;
};

}  // namespace holdfast::serve
