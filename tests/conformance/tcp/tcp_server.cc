#include "tests/conformance/tcp/tcp_server.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <map>
#include <string>
#include <system_error>
#include <vector>

#include "sim/core/kernel.h"
#include "sim/redis/server.h"
#include "sim/redis/text/reply_writer.h"
#include "sim/redis/text/request_parser.h"

namespace holdfast::tcp {

using sim::SessionId;

class TcpServer::Host final : sim::ServerHost {
 public:
  explicit Host(std::uint16_t wanted_port) {
    sockaddr_in address{AF_INET, htons(wanted_port), {htonl(INADDR_LOOPBACK)}, {}};
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t length = sizeof address;
    if (bind(listener_, generic, length) != 0 || listen(listener_, SOMAXCONN) != 0 ||
        getsockname(listener_, generic, &length) != 0) {
      const std::error_code error(errno, std::generic_category());
      close(listener_);
      throw std::system_error(error, "port " + std::to_string(wanted_port));
    }
    port = ntohs(address.sin_port);

    sim::ServerOptions options{.name = "n1"};
    options.node = 1;
    options.host = "127.0.0.1";
    options.version = sim::RedisVersion::redis_7_0;  // The tests compare it with this version.
    options.port = port;
    options.in_real_time = true;
    kernel_.reset(/*seed=*/1);
    server_.reset(options, sim::Clock(std::chrono::system_clock::now().time_since_epoch(), 0));
  }
  ~Host() override {
    for (const auto& [session, connection] : connections_) close(connection.socket);
    close(listener_);
  }
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  // Waits for input, and handles it. Returns after a millisecond at most, which is the resolution
  // of Redis's timers.
  void step() {
    std::vector<pollfd> sockets{{listener_, POLLIN, 0}};
    for (const auto& [session, one] : connections_) {
      const int events = (one.is_closing ? 0 : POLLIN) | (one.output.empty() ? 0 : POLLOUT);
      sockets.push_back({one.socket, static_cast<short>(events), 0});
    }
    poll(sockets.data(), sockets.size(), /*timeout=*/1);
    catch_up();

    auto polled = sockets.begin();
    for (auto& [session, connection] : connections_) {
      if (((++polled)->revents & ~POLLOUT) != 0) read_requests(session, connection);
    }
    for (auto next = connections_.begin(); next != connections_.end();) {
      const auto current = next++;
      if (flush(current->second)) continue;
      server_.close_session(current->first);
      close(current->second.socket);
      connections_.erase(current);
    }
    if (sockets.front().revents != 0) accept_connection();
  }

  std::uint16_t port = 0;

 private:
  struct Connection {
    int socket = -1;
    sim::redis::RequestParser parser = {};
    std::string output = {};
    bool is_closing = false;  // It ends once its output has been sent.
  };

  void catch_up() {
    kernel_.advance(sim::SimTime(std::chrono::steady_clock::now() - started_ + skipped_));
  }

  void accept_connection() {
    const int socket = accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (socket < 0) return;
    const int on = 1;
    setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    connections_[server_.open_session(1)].socket = socket;
  }

  // Executes the complete requests that have arrived. Like Redis, ends the connection after a
  // malformed one.
  void read_requests(SessionId session, Connection& connection) {
    const ssize_t count = read(connection.socket, buffer_.data(), buffer_.size());
    if (count > 0) connection.parser.append({buffer_.data(), static_cast<std::size_t>(count)});
    connection.is_closing |= count == 0 || (count < 0 && errno != EAGAIN);

    using Result = sim::redis::RequestParser::Result;
    for (Command command; !connection.is_closing;) {
      const Result result = connection.parser.next(command, server_.client_limits(session));
      if (result == Result::need_more) return;
      if (result == Result::malformed) send_reply(session, Reply::error(connection.parser.error()));
      connection.is_closing = result != Result::command;
      if (!connection.is_closing) execute(session, command);
    }
  }

  void execute(SessionId session, const Command& command) {
    if (command.size() != 2 || command[0] != "ADVANCE") {
      return server_.receive(session, command, kernel_.now());
    }
    skipped_ += std::chrono::seconds(std::stoi(std::string(command[1])));
    catch_up();
    send_reply(session, Reply::status("OK"));
  }

  // Sends as much output as the socket takes. Returns false if the connection has ended.
  static bool flush(Connection& connection) {
    std::string& output = connection.output;
    if (!output.empty()) {
      const ssize_t sent = send(connection.socket, output.data(), output.size(), MSG_NOSIGNAL);
      if (sent < 0) return errno == EAGAIN;
      output.erase(0, static_cast<std::size_t>(sent));
    }
    return !connection.is_closing || !output.empty();
  }

  // -- sim::ServerHost

  void send_reply(SessionId session, Reply reply) override {
    sim::redis::write_reply(connections_.at(session).output, reply);
  }
  void send_push(SessionId session, Reply message) override { send_reply(session, message); }
  void close_session(SessionId session) override { connections_.at(session).is_closing = true; }
  QueryBuffer query_buffer_of(SessionId session) const override {
    const sim::redis::RequestParser& parser = connections_.at(session).parser;
    return {parser.unread(), parser.reserved_size()};
  }

  int listener_ = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  std::map<SessionId, Connection> connections_;
  std::array<char, std::size_t{64} << 10> buffer_{};
  std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  Duration skipped_{};
  sim::Kernel kernel_;
  sim::ServerObserver unobserved_;
  sim::RedisServer server_{kernel_, *this, unobserved_};
};

TcpServer::TcpServer(std::uint16_t port)
    : host_(std::make_unique<Host>(port)), thread_([this](const std::stop_token& stop) {
        while (!stop.stop_requested()) host_->step();
      }) {}
TcpServer::~TcpServer() = default;

std::uint16_t TcpServer::port() const { return host_->port; }

}  // namespace holdfast::tcp
