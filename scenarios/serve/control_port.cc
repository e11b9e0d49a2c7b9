#include "scenarios/serve/control_port.h"

#include <array>
#include <memory>
#include <utility>

#include "scenarios/serve/reply_writer.h"
#include "scenarios/serve/request_parser.h"

namespace holdfast::serve {

// One control connection. It deletes itself when its socket has closed.
class ControlPort::Session {
 public:
  Session(ControlPort& port, uv_stream_t* listener) : port_(&port) {
    uv_tcp_init(&port.loop_, &socket_);
    socket_.data = this;
    port.sessions_.insert(this);
    if (uv_accept(listener, stream()) != 0) {
      close();
    } else {
      uv_read_start(stream(), allocate_buffer, on_read);
    }
  }

  void detach() {
    port_ = nullptr;
    close();
  }

 private:
  uv_stream_t* stream() { return reinterpret_cast<uv_stream_t*>(&socket_); }

  static void allocate_buffer(uv_handle_t* handle, std::size_t, uv_buf_t* buffer) {
    auto& bytes = static_cast<Session*>(handle->data)->bytes_;
    *buffer = uv_buf_init(bytes.data(), static_cast<unsigned>(bytes.size()));
  }
  static void on_read(uv_stream_t* stream, ssize_t count, const uv_buf_t* buffer) {
    auto& session = *static_cast<Session*>(stream->data);
    if (count < 0) return session.close();
    session.parser_.append({buffer->base, static_cast<std::size_t>(count)});
    session.run();
  }
  void run() {
    Command command;
    for (;;) {
      switch (parser_.next(command)) {
        case RequestParser::Result::command:
          write(port_->handler_(command));
          break;
        case RequestParser::Result::need_more:
          return;
        case RequestParser::Result::malformed:
          write(Reply::error(parser_.error()));
          return close();
        case RequestParser::Result::too_large:
          return close();
      }
      if (uv_is_closing(reinterpret_cast<uv_handle_t*>(&socket_)) != 0) return;
    }
  }
  // Replies are short, so a full socket buffer means that the peer is not reading. Disconnect it.
  void write(const Reply& reply) {
    std::string text;
    write_reply(text, reply);
    uv_buf_t buffer = uv_buf_init(text.data(), static_cast<unsigned>(text.size()));
    const int sent = uv_try_write(stream(), &buffer, 1);
    if (sent < 0 || static_cast<std::size_t>(sent) < text.size()) close();
  }
  void close() {
    if (uv_is_closing(reinterpret_cast<uv_handle_t*>(&socket_)) != 0) return;
    if (port_ != nullptr) port_->sessions_.erase(this);
    uv_close(reinterpret_cast<uv_handle_t*>(&socket_), [](uv_handle_t* handle) {
      const std::unique_ptr<Session> freed(static_cast<Session*>(handle->data));
    });
  }

  ControlPort* port_;
  uv_tcp_t socket_{};
  RequestParser parser_;
  std::array<char, 4096> bytes_{};
};

ControlPort::ControlPort(uv_loop_t& loop, std::uint16_t port, Handler handler)
    : loop_(loop),
      handler_(std::move(handler)),
      listener_(loop, "control", 0, port,
                [this](uv_stream_t* listener) { on_connection(listener); }) {}

ControlPort::~ControlPort() {
  for (Session* session : std::exchange(sessions_, {})) session->detach();
}

void ControlPort::on_connection(uv_stream_t* listener) {
  new Session(*this, listener);  // Deletes itself.
}

}  // namespace holdfast::serve
