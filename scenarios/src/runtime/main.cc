// usage: holdfast-runtime COMMAND...
//
// The simulation runtime. It speaks the protocol of scenarios/drivers/README.md with the driver
// COMMAND, and passes that on to Holdfast, with these additions.
//
// `hello` has `boot`, which differs between all processes of a run. Any number of runs follow, each
// from `start` to `stop`. Each line from Holdfast is then one step, and has the client's clocks in
// microseconds, as `now` and `wall`. A step takes no simulated time, and ends with `idle`, whose
// `next` is the time of the earliest timer. It has `localhost` once the program has connected to
// that. A paused client gets no steps.
//
//   From Holdfast: timer, connected {socket}, data {socket, bytes}, closed {socket, reason}, stop
//   To Holdfast:   connect {socket, host}, write {socket, bytes}, close {socket}, idle {next}
//
// Sockets are numbered from 1 in each run, and bytes are in base64.
#include <sched.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include <array>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "scenarios/src/runtime/launch.h"
#include "scenarios/src/runtime/machine.h"
#include "scenarios/src/runtime/spin.h"
#include "scenarios/src/runtime/warm_up.h"
#include "scenarios/src/util/base64.h"

namespace holdfast::runtime {
namespace {

using Json = nlohmann::json;

// The simulated time in which a driver must answer `hello`. It only ends a wait that cannot end.
constexpr Nanos kHandshakeLimit = 3600 * kSecond;

std::string line_of(const Json& message) {
  return message.dump(-1, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace) + '\n';
}

// Removes and returns the first line of `buffer`, if it is complete.
std::optional<std::string> take_line(std::string& buffer) {
  const std::size_t end = buffer.find('\n');
  if (end == std::string::npos) return std::nullopt;
  std::string line = buffer.substr(0, end + 1);
  buffer.erase(0, end + 1);
  return line;
}

bool has_type(const Json& message, const char* type) {
  return message.is_object() && message.value("type", Json()) == type;
}

std::string exit_text(int status) {
  return WIFEXITED(status) ? "exit " + std::to_string(WEXITSTATUS(status))
                           : "signal " + std::to_string(WTERMSIG(status));
}

// Keeps this thread and its new children on the current processor while it exists. The supervisor
// and the program take turns, and waking another processor for each turn costs 60% more.
class Pinned {
 public:
  Pinned() {
    sched_getaffinity(0, sizeof allowed_, &allowed_);
    cpu_set_t current{};
    CPU_SET(static_cast<std::size_t>(sched_getcpu()), &current);
    sched_setaffinity(0, sizeof current, &current);
  }
  Pinned(const Pinned&) = delete;
  Pinned& operator=(const Pinned&) = delete;
  ~Pinned() { sched_setaffinity(0, sizeof allowed_, &allowed_); }

 private:
  cpu_set_t allowed_{};
};

class Supervisor {
 public:
  explicit Supervisor(char* const* command) : command_(command) {}

  // Handles one message of Holdfast, and returns the lines of the reply.
  std::string handle(Json message) {
    const std::string type = message.at("type");
    if (type == "hello") return handshake(std::move(message));
    if (type == "stop") {
      machine_.reset();
      pinned_.reset();
      return line_of({{"type", "idle"}});
    }

    if (type == "start") start(message);
    step(type, std::move(message));
    return std::exchange(output_, {});
  }

 private:
  // Boots the driver for its description, and keeps it as a snapshot unless it objects.
  std::string handshake(Json hello) {
    const Pinned pinned;
    boot_ = hello.value("boot", std::uint32_t{0});
    hello.erase("boot");
    hello_ = hello;

    machine_.emplace(command_, host_name(), boot_);
    machine_->open_network();
    for (int node = 0; node < hello.value("node_count", 1); ++node) {
      const std::string address = machine_->network().add_host("warm-up-" + std::to_string(node));
      hello["warm_up"].push_back({{"host", address}, {"port", kRedisPort}});
    }
    std::string line = greet(hello);
    Json reply = Json::parse(line, nullptr, /*allow_exceptions=*/false);
    if (!has_type(reply, "hello")) return line;

    if (reply["snapshot"] != false) take_snapshot();
    machine_.reset();
    reply["simulated"] = true;
    return line_of(reply);
  }

  // A driver that has connected on import needs that connection, and what it has sent on it, in
  // each run. Its snapshot is therefore taken from a second boot, before the first socket.
  void take_snapshot() {
    if (machine_->network().has_used_localhost()) boot_without_network(boot_);
    machine_->network().sever_all();
    run(machine_->clocks());
    snapshot_ = machine_->freeze();
  }

  // Boots the driver until it has replied to `hello`, or needs the network for that.
  void boot_without_network(std::uint64_t seed) {
    machine_.emplace(command_, host_name(), seed);
    greet(hello_);
  }

  std::string host_name() const { return "client-" + std::to_string(boot_); }

  // Sends `hello` to a new process, and lets time pass until it replies. Returns the reply, or ""
  // if the process waits for the network instead.
  std::string greet(const Json& hello) {
    WarmUpServers servers;
    from_driver_.clear();
    machine_->channel().unsent = line_of(hello);
    ClockPage clocks = machine_->clocks();
    for (const Nanos limit = clocks.monotonic + kHandshakeLimit;;) {
      const std::vector<Traffic> traffic = run(clocks);
      if (auto reply = take_line(from_driver_)) return *reply;
      if (machine_->waits_for_network()) return "";
      if (const auto status = machine_->exit_status()) {
        throw std::runtime_error("the process ended with " + exit_text(*status) +
                                 " before it sent \"hello\"");
      }

      for (const Traffic& one : traffic) servers.serve(one, machine_->network());
      if (!traffic.empty()) continue;
      const Nanos next = machine_->next_timer();
      if (next > limit) throw std::runtime_error("it waits forever without replying to \"hello\"");
      clocks = {next, clocks.wall + (next - clocks.monotonic)};
    }
  }

  // Provides the process of a run, and replaces the host names in `message` with addresses.
  void start(Json& message) {
    pinned_.emplace();
    const std::uint64_t seed = std::uint64_t{boot_ + 1} << 32 | message.value("seed", 0U);
    if (snapshot_) {
      machine_.emplace(*snapshot_, seed);
    } else {
      boot_without_network(seed);
    }

    from_driver_.clear();
    has_started_ = false;
    origin_ = machine_->clocks().monotonic - message.at("now").get<Nanos>() * kMicrosecond;
    machine_->open_network();
    for (const Json& host : message["hosts"]) machine_->network().add_host(host);
    give_addresses(message["nodes"]);
    message.erase("hosts");

    // A live driver may need time, or a server, before it sends this itself.
    output_ = line_of({{"type", "started"}});
  }

  void give_addresses(Json& nodes) {
    if (!nodes.is_structured()) return;
    if (nodes.contains("host")) nodes["host"] = machine_->network().add_host(nodes["host"]);
    for (Json& part : nodes) give_addresses(part);
  }

  void step(const std::string& type, Json message) {
    // The odd nanoseconds keep two clients from seeding their generators with the same time.
    const ClockPage clocks{origin_ + message.at("now").get<Nanos>() * kMicrosecond,
                           message.at("wall").get<Nanos>() * kMicrosecond + boot_ % kMicrosecond};
    const int socket = message.value("socket", 0);
    Network& network = machine_->network();
    if (type == "connected") {
      network.establish(socket);
    } else if (type == "data") {
      network.deliver(socket, util::from_base64(message.at("bytes")));
    } else if (type == "closed") {
      network.sever(socket, message.at("reason") == "refused" ? ECONNREFUSED : ECONNRESET);
    } else if (type != "timer") {
      message.erase("now");
      message.erase("wall");
      machine_->channel().unsent += line_of(message);
    }

    // After a pause, a real process finds all its data at once. Holdfast sends `timer` after it.
    const bool is_resuming =
        socket != 0 && machine_->next_timer() < clocks.monotonic - kMicrosecond;
    if (!is_resuming) forward(run(clocks));

    Json idle = {{"type", "idle"}};
    if (const Nanos next = machine_->next_timer(); next != kNever) {
      idle["next"] = (next - origin_ + kMicrosecond - 1) / kMicrosecond;
    }
    if (network.has_used_localhost()) idle["localhost"] = true;
    output_ += line_of(idle);
  }

  // Runs the program until it is idle and all data has moved. Returns its network traffic.
  std::vector<Traffic> run(ClockPage clocks) {
    std::vector<Traffic> traffic;
    Stream& channel = machine_->channel();
    channel.flush();
    for (bool changed = true; changed;) {
      machine_->run(clocks);
      const std::string bytes = channel.receive();
      from_driver_ += bytes;
      changed = machine_->network().exchange(traffic) || channel.flush() || !bytes.empty();
    }
    return traffic;
  }

  // Passes on what the program has done in a step.
  void forward(const std::vector<Traffic>& traffic) {
    for (const auto& [kind, socket, text] : traffic) {
      Json message = {{"type", "close"}, {"socket", socket}};
      if (kind == Traffic::Kind::connect) {
        message.update({{"type", "connect"}, {"host", text}});
      } else if (kind == Traffic::Kind::write) {
        message.update({{"type", "write"}, {"bytes", util::to_base64(text)}});
      }
      output_ += line_of(message);
    }

    while (const auto line = take_line(from_driver_)) {
      // Holdfast already has these two replies.
      const Json message = has_started_ ? Json() : Json::parse(*line, nullptr, false);
      if (has_type(message, "error") && machine_->network().has_used_localhost()) {
        throw std::runtime_error(message.value("message", "") +
                                 "; if it needs a server on import, move that into connect(), "
                                 "which is called again after a fault");
      }
      has_started_ |= has_type(message, "started");
      if (!has_type(message, "started") && !has_type(message, "hello")) output_ += *line;
    }

    if (const auto status = machine_->exit_status()) {
      // As in a live run, only an exit after `started` is the library's fault.
      const bool is_crash = has_started_ && WIFEXITED(*status);
      output_ += line_of({{"type", is_crash ? "crash" : "error"},
                          {"message", "the process ended with " + exit_text(*status)}});
    }
  }

  char* const* command_;
  Json hello_;
  std::uint32_t boot_ = 0;  // Differs between all processes of a run.
  std::optional<Snapshot> snapshot_;

  std::optional<Pinned> pinned_;
  std::optional<Machine> machine_;
  Nanos origin_ = 0;  // The program's monotonic time when that of the client is zero.
  bool has_started_ = false;
  std::string from_driver_, output_;
};

void send_to_holdfast(std::string_view rest) {
  while (!rest.empty()) {
    const ssize_t count = write(kChannel, rest.data(), rest.size());
    if (count < 0) _exit(0);
    rest.remove_prefix(static_cast<std::size_t>(count));
  }
}

// Ends this process as soon as Holdfast has closed the channel or has died, even while the program
// hangs. The kernel then kills everything that this process traces.
void exit_with_holdfast() {
  // The default would be the end of one thread of Holdfast, but all its threads share a snapshot.
  prctl(PR_SET_PDEATHSIG, 0);
  std::thread([] {
    pollfd channel{kChannel, POLLRDHUP, 0};
    while (poll(&channel, 1, -1) < 0) {
    }
    _exit(0);
  }).detach();
}

void serve(Supervisor& supervisor) {
  std::string input;
  std::array<char, 65536> bytes{};
  for (ssize_t count = 0; (count = read(kChannel, bytes.data(), bytes.size())) > 0;) {
    input.append(bytes.data(), static_cast<std::size_t>(count));
    while (const auto line = take_line(input)) {
      send_to_holdfast(supervisor.handle(Json::parse(*line)));
    }
  }
}

}  // namespace
}  // namespace holdfast::runtime

int main(int argc, char** argv) {
  using namespace holdfast::runtime;
  if (argc < 2) {
    std::fputs("holdfast-runtime is an internal program; use holdfast run\n", stderr);
    return 2;
  }

  exit_with_holdfast();
  watch_for_spins();
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // Collects the children that the program leaves behind.
  Supervisor supervisor(argv + 1);
  try {
    serve(supervisor);
  } catch (const std::exception& error) {
    send_to_holdfast(line_of({{"type", "error"}, {"message", error.what()}}));
  }
  _exit(0);  // A failure may have left threads in a state that the destructors do not expect.
}
