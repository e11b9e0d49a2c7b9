#include "scenarios/src/worlds/live/network/proxy.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <functional>
#include <future>
#include <set>
#include <thread>

#include "lockcore/src/io/sigpipe_guard.h"
#include "scenarios/src/util/uv_loop.h"
#include "scenarios/src/worlds/live/network/proxy_pipe.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {
namespace {

using namespace std::chrono_literals;

// Implements ProxyLink. Its state belongs to the proxy thread. Loops over the pipes use a copy of
// the set, because a pipe that closes removes itself from it.
class Link final : public ProxyLink {
 public:
  Link(util::UvLoop& core, std::string name, const SocketAddress& target, Framing carries,
       HostAlias alias = {})
      : core_(core), name_(std::move(name)) {
    state_.core = &core;
    state_.target = target;
    state_.carries = carries;
    state_.alias = std::move(alias);
    state_.on_target_error = [this] { probe_target(); };
  }

  const std::string& name() const { return name_; }
  const std::string& host() const override { return state_.alias.host; }
  std::uint16_t port() const override { return port_; }

  os::FaultEvidence set_rules(const LinkRules& rules) override {
    os::FaultEvidence evidence = change("changed", [&] { apply(rules); });
    if (rules.partition.refuses) verify_refusal(evidence);
    return evidence;
  }
  os::FaultEvidence hold(Direction direction) override {
    return change("holds", [this, direction] {
      for (auto* flow : flows(direction)) flow->held = true;
    });
  }
  os::FaultEvidence release(Direction direction) override {
    return change("released", [this, direction] {
      for (auto* flow : flows(direction)) flow->held = false;
      for (ProxyPipe* pipe : std::set(state_.pipes)) pipe->pump();
    });
  }
  os::FaultEvidence stall(bool stalled) override {
    return change(stalled ? "stalls" : "resumed", [this, stalled] {
      for (ProxyPipe* pipe : std::set(state_.pipes)) pipe->stall(stalled);
    });
  }
  os::FaultEvidence refuse() override {
    os::FaultEvidence evidence = change("refuses", [this] {
      refusing_ = true;
      update_listeners();
      for (ProxyPipe* pipe : std::set(state_.pipes)) {
        if (!pipe->has_server_closed()) pipe->close(true);
      }
    });
    verify_refusal(evidence);
    return evidence;
  }
  os::FaultEvidence accept() override {
    return change("accepts", [this] {
      refusing_ = false;
      probe_target();
    });
  }
  os::FaultEvidence reset() override {
    return change("reset", [this] { reset_all(); });
  }
  os::FaultEvidence delay(Direction direction, Duration extra) override {
    return change("delays", [this, direction, extra] {
      for (auto* flow : flows(direction)) flow->delay = extra;
    });
  }
  void set_gate(std::shared_ptr<RequestGate> gate) override {
    on_thread([this, &gate] { state_.gate = std::move(gate); });
  }
  void admit(uid_t user) override {
    on_thread([this, user] { state_.guest = user; });
  }
  void accept_any_credentials() override {
    on_thread([this] { state_.accepts_any_credentials = true; });
  }
  void disable_commands(std::vector<std::string> names) override {
    on_thread([&] { state_.disabled_commands = std::move(names); });
  }
  void drop_replies(std::uint32_t count, bool then_reset) override {
    on_thread([this, count, then_reset] {
      state_.drop = count;
      state_.then_reset = then_reset;
    });
  }
  void lead_to(ProxyLink& other) override {
    on_thread([&] {
      std::erase(leads_to_->entrances_, this);
      leads_to_ = &static_cast<Link&>(other);
      leads_to_->entrances_.push_back(this);
      leads_to_->probe_target();
    });
  }
  RequestLog requests() override {
    RequestLog result;
    on_thread([&] { result = state_.requests; });
    return result;
  }
  std::vector<ReplyWait> reply_waits() const override {
    std::vector<ReplyWait> result;
    on_thread([&] { result = state_.reply_waits; });
    return result;
  }
  LinkCounters counters() const override {
    LinkCounters result;
    on_thread([this, &result] { result = count(); });
    return result;
  }

  // Runs `action` on the proxy thread and waits for it to finish.
  void on_thread(const std::function<void()>& action) const {
    std::promise<void> done;
    core_.post([&] {
      action();
      done.set_value();
    });
    done.get_future().wait();
  }
  // Binds `port`, or a free one if it is 0. Returns 0 or a libuv error. Must run on the proxy
  // thread.
  int start(std::uint16_t port) {
    const int result = bind(port);
    if (result != 0) return result;
    sockaddr_in address{};
    int length = sizeof address;
    // libuv reports only here that the port is in use.
    const int error = uv_tcp_getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &length);
    if (error != 0) return error;
    port_ = ntohs(address.sin_port);
    probe_target();
    return 0;
  }
  void close() {
    probe_.cancel();
    close_listener();
    std::erase(leads_to_->entrances_, this);
    state_.on_target_error = [] {};
    for (ProxyPipe* pipe : std::set(state_.pipes)) pipe->close(false);
  }

 private:
  LinkCounters count() const {
    LinkCounters result = state_.counters;
    result.open = state_.pipes.size();
    result.to_drop = state_.drop;
    for (const ProxyPipe* pipe : state_.pipes) pipe->count(result);
    return result;
  }

  void apply(const LinkRules& rules) {
    state_.to_server = {rules.partition.holds_to_server, rules.delay_to_server};
    state_.to_client = {rules.partition.holds_to_client, rules.delay_to_client};
    state_.holds_handshakes = rules.holds_handshakes;
    state_.loses_packets = rules.partition.loses_packets;

    const bool was_cut = std::exchange(cut_, rules.partition.refuses);
    if (cut_) {
      update_listeners();
      return reset_all();
    }

    if (was_cut) probe_target();
    for (ProxyPipe* pipe : std::set(state_.pipes)) {
      rules.partition.stalls ? pipe->pump() : pipe->stall(false);
    }
  }

  // Makes a test connection from the caller's thread. On a busy host that may time out, so retries.
  void verify_refusal(os::FaultEvidence& evidence) const {
    if (entrances_.empty()) return;
    const Link& entrance = *entrances_.front();
    const Instant timeout = os::host_now() + 2s;
    while (!refuses(entrance.own_address(entrance.port_), 200ms)) {
      if (os::host_now() > timeout) {
        throw os::EnvironmentFailure("link " + name_ +
                                     " still accepts connections after being partitioned");
      }
    }

    evidence.observation += ", connect: Connection refused";
    evidence.verified = os::host_now();
  }

  std::vector<LinkState::Flow*> flows(Direction direction) {
    std::vector<LinkState::Flow*> result;
    if (direction != Direction::to_client) result.push_back(&state_.to_server);
    if (direction != Direction::to_server) result.push_back(&state_.to_client);
    return result;
  }

  // Runs `action` on the proxy thread. Returns evidence that describes it as `what`, with the
  // number of connections that it reset and the bytes that are queued afterwards.
  os::FaultEvidence change(const std::string& what, const std::function<void()>& action) {
    const Instant begun = os::host_now();
    std::uint64_t resets = 0;
    LinkCounters now;
    on_thread([&] {
      resets = state_.counters.resets;
      action();
      now = count();
    });

    return {
        begun, os::host_now(),
        fmt::format("link {} {}, {} connections reset, {} bytes queued", name_, what,
                    now.resets - resets, now.to_server.queued_bytes + now.to_client.queued_bytes)};
  }

  void reset_all() {
    for (ProxyPipe* pipe : std::set(state_.pipes)) pipe->close(true);
  }

  SocketAddress own_address(std::uint16_t port) const {
    SocketAddress address = SocketAddress::loopback(port);
    uv_ip4_addr(host().c_str(), port, reinterpret_cast<sockaddr_in*>(&address.storage));
    return address;
  }

  // Creates a socket that is bound to `port` but does not listen yet. Returns 0 or a libuv error.
  int bind(std::uint16_t port) {
    listener_ = new uv_tcp_t;
    listening_ = false;
    uv_tcp_init(core_.uv(), listener_);
    listener_->data = this;
    return uv_tcp_bind(listener_, own_address(port).get(), 0);
  }
  void close_listener() {
    if (listener_ == nullptr) return;
    uv_close(reinterpret_cast<uv_handle_t*>(std::exchange(listener_, nullptr)),
             [](uv_handle_t* handle) { delete reinterpret_cast<uv_tcp_t*>(handle); });
  }

  bool is_open() const { return !refusing_ && !cut_ && !target_gone_; }
  void update_listeners() {
    for (Link* entrance : entrances_) entrance->set_listening(is_open());
  }

  // Starts or stops listening. A bound socket that does not listen refuses connections but keeps
  // its port.
  void set_listening(bool listen) {
    if (listen == listening_) return;

    if (!listen) {
      // A socket cannot stop listening, so replace it.
      close_listener();
      bind(port_);
      return;
    }

    constexpr int kBacklog = 511;  // Redis's default tcp-backlog.
    const auto arrived = [](uv_stream_t* listener, int status) {
      Link& link = *static_cast<Link*>(listener->data)->leads_to_;
      if (status == 0) ProxyPipe::accept(link.state_, listener);
    };
    listening_ = uv_listen(reinterpret_cast<uv_stream_t*>(listener_), kBacklog, arrived) == 0;
    if (listening_) return;

    close_listener();  // libuv reports a bind error only here. probe_target() retries.
    bind(port_);
  }

  // Makes the link refuse connections while the target does, and probes again until it is back.
  void probe_target() {
    probe_.cancel();
    target_gone_ = refuses(state_.target);
    update_listeners();
    if (target_gone_ || (is_open() && !std::ranges::all_of(entrances_, &Link::listening_))) {
      probe_.set(core_, os::host_now() + 2ms, [this] { probe_target(); });
    }
  }

  util::UvLoop& core_;
  std::string name_;
  std::uint16_t port_ = 0;
  LinkState state_;
  Link* leads_to_ = this;                  // The link that gets the connections to port_.
  std::vector<Link*> entrances_ = {this};  // The links whose ports lead to this one.
  uv_tcp_t* listener_ = nullptr;
  bool listening_ = false;
  bool refusing_ = false;  // Connections are refused because of refuse().
  bool cut_ = false;       // Connections are refused because of the rules.
  bool target_gone_ = false;
  detail::Alarm probe_;
};

}  // namespace

bool refuses(const SocketAddress& address, Duration timeout) {
  const int fd = socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return false;

  // The socket does not block, so wait for the outcome of the attempt and read it from SO_ERROR.
  int error = connect(fd, address.get(), address.length) == 0 ? 0 : errno;
  if (error == EINPROGRESS) {
    pollfd outcome{fd, POLLOUT, 0};
    socklen_t length = sizeof error;
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
    poll(&outcome, 1, static_cast<int>(left));
    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &length);
  }

  close(fd);
  return error == ECONNREFUSED || error == ENOENT;  // A Unix socket may not exist yet.
}

struct Proxy::State {
  util::UvLoop core;
  std::vector<std::unique_ptr<Link>> links;
  std::thread thread;

  ProxyLink& add(std::unique_ptr<Link> link, std::uint16_t port);
};

Proxy::Proxy() : state_(std::make_unique<State>()) {
  state_->thread = std::thread([core = &state_->core] {
    const holdfast::detail::SigpipeGuard no_sigpipe;
    core->run([] { return false; });
  });
}

Proxy::~Proxy() {
  for (const auto& link : state_->links) link->on_thread([&link] { link->close(); });
  state_->core.stop();
  state_->thread.join();
}

ProxyLink& Proxy::open(std::string name, const SocketAddress& target, Framing carries) {
  return state_->add(std::make_unique<Link>(state_->core, std::move(name), target, carries), 0);
}

ProxyLink& Proxy::open_alias(std::string name, const SocketAddress& target, Framing carries,
                             const HostAlias& alias, std::uint16_t port) {
  return state_->add(std::make_unique<Link>(state_->core, std::move(name), target, carries, alias),
                     port);
}

ProxyLink& Proxy::State::add(std::unique_ptr<Link> link, std::uint16_t port) {
  int result = 0;
  link->on_thread([&] {
    result = link->start(port);
    if (result != 0) link->close();
  });

  if (result != 0) {
    throw os::EnvironmentFailure("no port for link " + link->name() + ": " + uv_strerror(result));
  }

  links.push_back(std::move(link));
  return *links.back();
}

}  // namespace holdfast::live
