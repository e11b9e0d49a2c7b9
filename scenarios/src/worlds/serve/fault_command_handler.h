// Executes the commands of the control socket and of `holdfast fault`, such as "pause n1 5s".
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include <holdfast/redis_client.h>

#include "scenarios/src/faults/fault_scheduler.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/read/parse_fault_command.h"
#include "scenarios/src/worlds/serve/serve_injector.h"

namespace holdfast::serve {

class FaultCommandHandler {
 public:
  // `log` receives the commands that change the cluster without injecting a fault.
  FaultCommandHandler(const model::Scenario& scenario, TcpFrontend& frontend,
                      ServeInjector& injector, faults::FaultScheduler& scheduler,
                      std::function<void(const std::string&)> log)
      : scenario_(scenario),
        frontend_(frontend),
        injector_(injector),
        scheduler_(scheduler),
        log_(std::move(log)) {}

  // Executes a non-empty command. Replies with OK, with text, or with an error if nothing changed.
  Reply run(const Command& command);
  static std::string help();  // Lists all commands, one per line.

 private:
  using Self = FaultCommandHandler;
  struct ControlCommand;
  static const ControlCommand kControlCommands[];

  // These throw std::invalid_argument if the command cannot be executed.
  void dispatch(const Command& command);
  void apply(const model::FaultCommand& parsed, const Command& command);
  void inject(const model::FaultSpec& fault, const std::string& label);
  void inject_by_number(const Command& command);
  void resume(const Command& command);
  void fail_over(const Command& command);
  void replicate(const Command& command);
  void heal(const Command& command);
  void advance(const Command& command);
  NodeId find_node(std::string_view name) const;
  NodeId find_server(std::string_view name) const;
  NodeId only_server(std::string_view role, const sim::RedisServer* master) const;

  std::string status();
  std::string status_line(NodeId node);

  const model::Scenario& scenario_;
  TcpFrontend& frontend_;
  Cluster& cluster_ = frontend_.cluster();
  ServeInjector& injector_;
  faults::FaultScheduler& scheduler_;
  std::function<void(const std::string&)> log_;
};

}  // namespace holdfast::serve
