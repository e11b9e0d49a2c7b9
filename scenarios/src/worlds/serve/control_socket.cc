#include "scenarios/src/worlds/serve/control_socket.h"

#include <sys/stat.h>
#include <sys/un.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "sim/redis/text/reply_writer.h"
#include "sim/redis/text/request_parser.h"

namespace holdfast::serve {
namespace {

// Closes and deletes a listening socket. libuv also removes its file.
void close_pipe(uv_pipe_t* pipe) {
  uv_close(reinterpret_cast<uv_handle_t*>(pipe),
           [](uv_handle_t* handle) { delete reinterpret_cast<uv_pipe_t*>(handle); });
}

}  // namespace

// One control connection. It deletes itself when its socket has closed.
class ControlSocket::Session {
 public:
  Session(ControlSocket& owner, uv_stream_t* listener) : owner_(owner) {
    uv_pipe_init(&owner.loop_, &socket_, 0);
    socket_.data = this;
    owner.sessions_.insert(this);
    if (uv_accept(listener, stream()) != 0) {
      close();
    } else {
      uv_read_start(stream(), allocate_buffer, on_read);
    }
  }

  void close() {
    if (uv_is_closing(reinterpret_cast<uv_handle_t*>(&socket_)) != 0) return;
    owner_.sessions_.erase(this);
    uv_close(reinterpret_cast<uv_handle_t*>(&socket_), [](uv_handle_t* handle) {
      const std::unique_ptr<Session> freed(static_cast<Session*>(handle->data));
    });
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

  // Executes and answers the complete commands in the buffer. Closes the connection on invalid
  // input.
  void run() {
    Command command;
    for (;;) {
      switch (parser_.next(command)) {
        case sim::redis::RequestParser::Result::command:
          // Do not execute the body of an HTTP request as inline commands.
          if (command.size() == 3 && command[2].starts_with("HTTP/")) return close();
          write(owner_.handler_(command));
          break;
        case sim::redis::RequestParser::Result::need_more:
          return;
        case sim::redis::RequestParser::Result::malformed:
          write(Reply::error(parser_.error()));
          return close();
        case sim::redis::RequestParser::Result::too_large:
          return close();
      }

      // write() may have closed the connection.
      if (uv_is_closing(reinterpret_cast<uv_handle_t*>(&socket_)) != 0) return;
    }
  }
  // Replies are short, so a full socket buffer means that the peer is not reading. Disconnect it.
  void write(const Reply& reply) {
    std::string text;
    sim::redis::write_reply(text, reply);
    uv_buf_t buffer = uv_buf_init(text.data(), static_cast<unsigned>(text.size()));
    const int sent = uv_try_write(stream(), &buffer, 1);
    if (sent < 0 || static_cast<std::size_t>(sent) < text.size()) close();
  }

  ControlSocket& owner_;  // Not used after close(), because it may be gone.
  uv_pipe_t socket_{};
  sim::redis::RequestParser parser_;
  std::array<char, 4096> bytes_{};
};

ControlSocket::ControlSocket(uv_loop_t& loop, std::string path, Handler handler)
    : loop_(loop),
      handler_(std::move(handler)),
      path_(std::move(path)),
      listener_(new uv_pipe_t, close_pipe) {
  uv_pipe_init(&loop_, listener_.get(), 0);
  listener_->data = this;
  const auto on_connection = [](uv_stream_t* listener, int status) {
    if (status == 0) new Session(*static_cast<ControlSocket*>(listener->data), listener);
  };

  // No client can connect between bind and listen, so the mode is set in time.
  const bool fits = path_.size() < sizeof(sockaddr_un::sun_path);
  int status = fits ? uv_pipe_bind(listener_.get(), path_.c_str()) : UV_ENAMETOOLONG;
  if (status == 0 && chmod(path_.c_str(), S_IRUSR | S_IWUSR) != 0) status = -errno;
  if (status == 0) {
    status = uv_listen(reinterpret_cast<uv_stream_t*>(listener_.get()), SOMAXCONN, on_connection);
  }

  if (status != 0) {
    throw std::system_error(-status, std::generic_category(),
                            "cannot create the control socket " + path_);
  }
}

ControlSocket::~ControlSocket() {
  for (Session* session : std::exchange(sessions_, {})) session->close();
}

}  // namespace holdfast::serve
