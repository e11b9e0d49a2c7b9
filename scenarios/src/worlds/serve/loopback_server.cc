#include "scenarios/src/worlds/serve/loopback_server.h"

#include <exception>
#include <future>
#include <map>
#include <stdexcept>
#include <thread>
#include <utility>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/worlds/serve/service.h"
#include "sim/redis/text/split_words.h"

namespace holdfast::serve {
namespace {

model::Scenario one_master() {
  model::Scenario scenario;
  scenario.name = "one-master";
  scenario.servers.push_back({"n1"});
  scenario.lock.nodes.emplace_back("n1");
  return scenario;
}

model::Scenario parsed(std::string_view text) {
  auto result = model::parse_text(text, "scenario");
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&result)) {
    throw std::invalid_argument(errors->front().text());
  }
  return std::get<model::Scenario>(std::move(result));
}

}  // namespace

struct LoopbackServer::State {
  explicit State(const model::Scenario& scenario) {
    std::promise<void> started;
    auto ready = started.get_future();
    thread = std::jthread([&] { serve(scenario, std::move(started)); });
    ready.get();
  }
  ~State() { core.stop(); }

  // Runs the service on the calling thread until the destructor stops it. Sets `started` once the
  // ports are open, or to the exception that prevented it.
  void serve(const model::Scenario& scenario, std::promise<void> started) {
    try {
      service = std::make_unique<Service>(core, scenario, ServiceOptions(), [](const auto&) {});
      for (NodeId node = 1; node <= service->frontend().cluster().size(); ++node) {
        ports[service->frontend().cluster().name(node)] = service->frontend().listener(node).port();
      }
      started.set_value();
    } catch (...) {
      return started.set_exception(std::current_exception());
    }

    core.run([] { return false; });
    service.reset();
  }

  util::UvLoop core;
  std::unique_ptr<Service> service;  // Used only on the server thread.
  std::map<std::string, std::uint16_t, std::less<>> ports;
  std::jthread thread;
};

LoopbackServer::LoopbackServer() : LoopbackServer(one_master()) {}
LoopbackServer::LoopbackServer(std::string_view scenario) : LoopbackServer(parsed(scenario)) {}
LoopbackServer::LoopbackServer(const model::Scenario& scenario)
    : state_(std::make_unique<State>(scenario)) {}
LoopbackServer::~LoopbackServer() = default;

std::uint16_t LoopbackServer::port(std::string_view node) const {
  const auto found = state_->ports.find(node);
  if (found != state_->ports.end()) return found->second;
  throw std::invalid_argument("unknown node '" + std::string(node) + "'");
}

std::string LoopbackServer::fault(const std::string& text) {
  Command command;
  if (!sim::redis::split_words(text, command) || command.empty()) {
    throw std::invalid_argument("fault command is empty or has unbalanced quotes: '" + text + "'");
  }
  std::promise<Reply> result;
  state_->core.post([&] { result.set_value(state_->service->run_fault(command)); });
  const Reply reply = result.get_future().get();
  if (reply.is_error()) throw std::invalid_argument(reply.text);
  return reply.text;
}

void LoopbackServer::advance(Duration by) { fault("advance " + model::duration_literal(by)); }

}  // namespace holdfast::serve
