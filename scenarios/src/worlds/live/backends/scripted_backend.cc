#include "scenarios/src/worlds/live/backends/scripted_backend.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <pwd.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/trim.hpp>
#include <map>
#include <thread>

#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/worlds/live/network/reserved_port.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {
namespace {

using namespace std::chrono_literals;

constexpr auto kServerTimeout = 90s;  // Three JVMs start slowly on a busy host.

// Polls `condition` until it is true. Throws EnvironmentFailure on timeout or interruption.
void await(const std::string& what, const std::atomic<bool>& interrupted, const auto& condition) {
  const Instant end = os::host_now() + kServerTimeout;
  while (!condition()) {
    if (interrupted || os::host_now() > end) {
      throw os::EnvironmentFailure("gave up waiting for " + what);
    }
    std::this_thread::sleep_for(100ms);
  }
}

class ScriptedServer final : public ServerProcess {
 public:
  ScriptedServer(const model::Scenario& scenario, std::filesystem::path data,
                 const std::atomic<bool>& interrupted)
      : scenario_(scenario), data_(std::move(data)), interrupted_(interrupted) {
    set("DATA", std::filesystem::absolute(data_));
    set("PORT", std::to_string(port()));
  }
  ~ScriptedServer() override { end_process_tree(); }

  std::uint16_t port() const override { return ports_[0].port(); }
  // The host shim cannot make etcd refuse other users, because Go bypasses the C library. So etcd
  // has no port, but a Unix socket in the private folder, whose own path may be too long for one.
  SocketAddress address() const {
    if (scenario_.backend != "etcd") return SocketAddress::loopback(port());
    return SocketAddress::unix_socket(
        fmt::format("/proc/self/fd/{}/localhost:{}", folder_.number(), port()));
  }
  std::string peer_ports() const {
    return fmt::format("{}:{}", ports_[1].port(), ports_[2].port());
  }
  void set(const std::string& name, const std::string& value) {
    variables_.emplace_back("SERVER_" + name, value);
  }

  void launch() {
    child_ = start_private_server(script("run"));
    killed_ = false;
  }
  // Runs an action of the script. Returns its output, or an empty string if it fails.
  std::string call(const std::string& action) const {
    const os::SpawnOptions options = script(action);
    std::filesystem::remove(options.output);
    os::ChildProcess tool(options);
    return tool.wait_for_exit(kServerTimeout) && tool.exit_code() == 0 ? output(action) : "";
  }
  // Returns "leader", "follower", or an empty string if the server is not ready.
  std::string role() { return listens() ? call("role") : ""; }

  os::FaultEvidence kill_hard() override {
    if (const auto how = unexpected_exit()) throw os::ProcessDied(*how);
    const Instant begun = os::host_now();
    killed_ = true;
    end_process_tree();
    const os::FaultEvidence exited = child_->kill_hard();
    return {begun, exited.verified, exited.observation};
  }
  os::FaultEvidence restart() override {
    const Instant begun = os::host_now();
    launch();
    await("a restart of " + scenario_.backend, interrupted_, [this] { return listens(); });
    return {begun, os::host_now(), "the new process accepts connections"};
  }
  os::FaultEvidence promote() override {
    const Instant begun = os::host_now();
    call("promote");
    if (role() != "leader") fail("was not promoted: " + output("promote"));
    return {begun, os::host_now(), "the standby has left recovery"};
  }

 private:
  os::SpawnOptions script(const std::string& action) const {
    const auto file = external::drivers_folder() / "servers" / (scenario_.backend + ".sh");
    return {"/bin/bash", {"bash", file, action}, variables_, data_.string() + "." + action};
  }
  std::string output(const std::string& action) const {
    return boost::trim_copy(model::read_text_file(script(action).output).value_or(""));
  }
  std::string describe(const std::string& problem) const override {
    constexpr std::size_t kLogBytes = 1000;
    const std::string log = "\n" + output("run");
    const std::size_t tail = log.rfind('\n', log.size() - std::min(log.size(), kLogBytes));
    return fmt::format("{} {} {}{}", scenario_.backend, data_.filename().string(), problem,
                       log.substr(tail));
  }
  bool listens() {
    if (const auto how = unexpected_exit()) throw os::ProcessDied(*how);
    return is_responsive() && !refuses(address());
  }
  // PostgreSQL has a process group for each session. SIGQUIT aborts them all without a checkpoint.
  void end_process_tree() {
    if (scenario_.elects_leader() || child_ == nullptr || !running()) return;
    kill(child_->pid(), SIGQUIT);
    child_->wait_for_exit(10s);
  }

  const model::Scenario& scenario_;
  std::filesystem::path data_;
  os::Descriptor folder_{open(data_.parent_path().c_str(), O_PATH | O_CLOEXEC)};
  const std::atomic<bool>& interrupted_;
  std::array<ReservedPort, 3> ports_;  // For clients, replication and elections.
  std::vector<std::pair<std::string, std::string>> variables_;
};

class ScriptedBackend final : public Backend {
 public:
  ScriptedBackend(const model::Scenario& scenario, history::Setup& setup,
                  const std::atomic<bool>& interrupted)
      : scenario_(scenario), interrupted_(interrupted) {
    configure_servers();
    setup.evidence.add_key_gap("the state of " + scenario.backend + " is not observed");

    setup.server = servers_.begin()->second.call("version");
    if (setup.server.empty()) {
      throw os::EnvironmentFailure(
          fmt::format("{0} is not installed; run {1}/servers/install.sh {0}", scenario.backend,
                      external::drivers_folder().string()));
    }

    // Launch all servers before waiting for any, because an election needs a majority of them.
    for (auto& [name, one] : servers_) one.launch();
    for (auto& entry : servers_) {
      await(scenario.backend + " " + entry.first + " to start", interrupted, [&] {
        if (const auto how = unexpected_exit()) throw os::ProcessDied(*how);
        return !entry.second.role().empty();
      });
    }

    prepare_host_names(scenario);
    for (const auto& client : scenario.clients) {
      for (const auto& name : reachable_servers(scenario)) {
        open_client_link(client.name, name, servers_.at(name).address(), Framing::bytes);
      }
    }
  }

  ScriptedServer& server(const std::string& name) override { return servers_.at(name); }

  // Returns the elected leader, waiting for an election if necessary. Without elections
  // (PostgreSQL), returns the server that the clients' address leads to.
  std::string leader() override {
    if (!scenario_.elects_leader()) return Backend::leader();

    auto found = servers_.end();
    await(scenario_.backend + " to elect a leader", interrupted_, [&] {
      // A majority of the three servers must be up.
      if (std::ranges::count_if(servers_, [](auto& one) { return one.second.is_responsive(); }) <
          2) {
        throw os::EnvironmentFailure(
            "two servers are down, so there is no \"leader\"; name a server");
      }
      found =
          std::ranges::find_if(servers_, [](auto& one) { return one.second.role() == "leader"; });
      return found != servers_.end();
    });
    return found->first;
  }

  std::optional<std::string> unexpected_exit() override {
    for (auto& [name, one] : servers_) {
      if (auto how = one.unexpected_exit()) return how;
    }
    return std::nullopt;
  }

 private:
  // Creates the servers and the environment variables of their scripts, without starting them.
  void configure_servers() {
    std::string peers;
    for (const auto& spec : scenario_.servers) {
      servers_.try_emplace(spec.name, scenario_, folder() / spec.name, interrupted_);
      server(spec.name).set("ID", std::to_string(servers_.size()));
      peers += server(spec.name).peer_ports() + " ";
    }

    // This needs a second pass, because each server must know the ports of all others.
    for (const auto& spec : scenario_.servers) {
      server(spec.name).set("PEERS", peers);
      if (spec.replica_of.empty()) continue;
      ProxyLink& stream = replication_link(spec.name, spec.replica_of);
      // Under root, the script runs PostgreSQL as "nobody".
      // NOLINTNEXTLINE(concurrency-mt-unsafe): it is called once.
      static const passwd* const nobody = getpwnam("nobody");
      if (geteuid() == 0 && nobody != nullptr) stream.admit(nobody->pw_uid);
      server(spec.name).set("PRIMARY_PORT", std::to_string(stream.port()));
      if (spec.synchronous) server(spec.replica_of).set("SYNCHRONOUS", "1");
    }
  }

  const model::Scenario& scenario_;
  const std::atomic<bool>& interrupted_;
  std::map<std::string, ScriptedServer> servers_;
};

}  // namespace

std::unique_ptr<Backend> start_scripted_backend(const model::Scenario& scenario,
                                                history::Setup& setup,
                                                const std::atomic<bool>& interrupted) {
  return std::make_unique<ScriptedBackend>(scenario, setup, interrupted);
}

}  // namespace holdfast::live
