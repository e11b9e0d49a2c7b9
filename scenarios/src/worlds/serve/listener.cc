#include "scenarios/src/worlds/serve/listener.h"

#include <netinet/in.h>

#include <system_error>
#include <utility>

namespace holdfast::serve {
namespace {

constexpr int kBacklog = 511;  // Redis's default tcp-backlog.

}  // namespace

Listener::Listener(uv_loop_t& loop, std::string name, history::NodeId initial_node,
                   std::uint16_t port, std::function<void(uv_stream_t*)> on_connection)
    : node(initial_node),
      loop_(loop),
      name_(std::move(name)),
      port_(port),
      on_connection_(std::move(on_connection)) {
  bind();
  try {
    listen(true);
  } catch (...) {
    close();
    throw;
  }
}

Listener::~Listener() { close(); }

void Listener::bind() {
  sockaddr_in address{};
  uv_ip4_addr("127.0.0.1", port_, &address);
  socket_ = new uv_tcp_t;
  uv_tcp_init(&loop_, socket_);
  socket_->data = this;
  listening_ = false;
  uv_tcp_bind(socket_, reinterpret_cast<sockaddr*>(&address), 0);  // listen() reports errors.
}

void Listener::close() {
  uv_close(reinterpret_cast<uv_handle_t*>(std::exchange(socket_, nullptr)),
           [](uv_handle_t* handle) { delete reinterpret_cast<uv_tcp_t*>(handle); });
}

void Listener::listen(bool on) {
  if (on == listening_) return;
  if (!on) {
    // A socket cannot stop listening, so replace it with one that is only bound.
    close();
    return bind();
  }

  const auto on_pending = [](uv_stream_t* socket, int status) {
    if (status == 0) static_cast<Listener*>(socket->data)->on_connection_(socket);
  };
  const int result = uv_listen(reinterpret_cast<uv_stream_t*>(socket_), kBacklog, on_pending);
  if (result < 0) {
    throw std::system_error(-result, std::generic_category(),
                            "port " + std::to_string(port_) + " for " + name_);
  }
  listening_ = true;

  // Learn the port that the kernel chose, if port 0 was requested.
  sockaddr_in address{};
  int length = sizeof address;
  uv_tcp_getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &length);
  port_ = ntohs(address.sin_port);
}

}  // namespace holdfast::serve
