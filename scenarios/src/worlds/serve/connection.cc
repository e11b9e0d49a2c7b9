#include "scenarios/src/worlds/serve/connection.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <utility>

#include "sim/redis/text/reply_writer.h"

namespace holdfast::serve {
namespace {

// The most commands that may queue behind a blocking command such as BLPOP or WAIT.
constexpr std::size_t kMaxQueuedCommands = 1024;
constexpr std::size_t kMaxIdleOutputCapacity = std::size_t{64} << 10;

// Each read is consumed before the next one starts, so all connections share one buffer.
void allocate_buffer(uv_handle_t*, std::size_t, uv_buf_t* buffer) {
  static thread_local std::array<char, std::size_t{64} << 10> bytes;
  *buffer = uv_buf_init(bytes.data(), bytes.size());
}

}  // namespace

Connection::Connection(ConnectionOwner& owner, Listener& listener, std::uint64_t number)
    : owner_(owner),
      listener_(listener),
      number_(number),
      delayed_input_(kernel(), {&Connection::on_request_due, this}),
      delayed_output_(kernel(), {&Connection::on_reply_due, this}) {
  socket_.data = this;
  write_.data = this;
}

bool Connection::accept(uv_stream_t* socket) {
  uv_tcp_init(socket->loop, &socket_);
  if (uv_accept(socket, stream()) != 0) {
    close();
    return false;
  }
  uv_tcp_nodelay(&socket_, 1);
  return true;
}

std::string Connection::peer() const {
  sockaddr_in address{};
  int length = sizeof address;
  uv_tcp_getpeername(&socket_, reinterpret_cast<sockaddr*>(&address), &length);
  return "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
}

// -- Input

void Connection::on_read(uv_stream_t* stream, ssize_t count, const uv_buf_t* buffer) {
  auto& connection = *static_cast<Connection*>(stream->data);
  if (count == 0) return;  // libuv reports EAGAIN as a read of zero bytes.

  // Catching up runs timers, which may close this connection.
  connection.owner_.catch_up();
  if (connection.state_ != State::open) return;
  if (count == UV_EOF) return connection.on_eof();
  if (count < 0) return connection.close();
  connection.received({buffer->base, static_cast<std::size_t>(count)});
}

// Executes the requests in `bytes`, or queues the bytes behind an injected delay.
void Connection::received(std::string_view bytes) {
  if (listener_.to_server.delay > Duration::zero() || !delayed_input_.empty()) {
    return delayed_input_.push(std::string(bytes), listener_.to_server.delay);
  }
  parser_.append(bytes);
  run_requests();
}

void Connection::on_request_due(void* self, std::uint64_t) {
  auto& connection = *static_cast<Connection*>(self);
  connection.parser_.append(connection.delayed_input_.take());
  connection.run_requests();
  if (connection.eof_ && connection.delayed_input_.empty()) connection.on_eof();
}

// Like Redis, executes the requests that arrived before EOF (conformance case X1).
void Connection::on_eof() {
  eof_ = true;
  update_reading();
  if (!delayed_input_.empty()) return;
  flush();
  close();
}

bool Connection::is_queue_full() const {
  return server().queued_commands(session) >= kMaxQueuedCommands;
}

bool Connection::may_run() const {
  return state_ == State::open && unsent() <= kBackPressure && server().running() &&
         !server().paused() && !listener_.to_server.held && !is_queue_full();
}

// Executes the buffered requests until the input runs out or may_run() forbids more. Closes the
// connection if a request is malformed or too large.
void Connection::run_requests() {
  Command command;
  while (may_run()) {
    switch (parser_.next(command, server().client_limits(session))) {
      case sim::redis::RequestParser::Result::command:
        owner_.execute(*this, command);
        break;
      case sim::redis::RequestParser::Result::need_more:
        return update_reading();
      case sim::redis::RequestParser::Result::malformed:
        reply(Reply::error(parser_.error()));
        return close_when_sent();
      case sim::redis::RequestParser::Result::too_large:
        return close();
    }
  }
  update_reading();
}

// Stops reading from a blocked client whose command queue is full, which also delays noticing a
// disconnect. Real Redis instead reads up to client-query-buffer-limit and then closes.
void Connection::update_reading() {
  if (state_ == State::open && is_queue_full()) owner_.resume_later(*this);
  const bool wanted = may_run() && !eof_;

  if (wanted == reading_) return;
  reading_ = wanted;
  if (wanted) uv_read_start(stream(), allocate_buffer, &Connection::on_read);
  if (!wanted) uv_read_stop(stream());
}

void Connection::resume() {
  if (state_ == State::open) run_requests();
}

void Connection::faults_changed() {
  resume();
  if (state_ != State::closing) write_ready();
}

// -- Output

void Connection::reply(const Reply& reply) {
  if (muted_ || state_ == State::closing) return;
  sim::redis::write_reply(out_, reply);
  queue_output();
}

void Connection::push(const Reply& message) {
  if (over_limit_) return;
  is_subscriber_ = true;
  reply(message);
  // Defer closing to flush(), because the server is still iterating over its subscribers.
  over_limit_ = exceeds_hard_limit();
  if (over_limit_) owner_.flush_later(*this);
}

const sim::OutputBufferLimit& Connection::output_limit() const {
  const sim::ClientLimits& limits = server().client_limits(session);
  return is_subscriber_ ? limits.pubsub_output : limits.normal_output;
}

bool Connection::exceeds_hard_limit() const {
  const std::int64_t limit = output_limit().hard;
  return limit > 0 && unsent() > static_cast<std::size_t>(limit);
}

// Starts a timer that closes the connection when the unsent output exceeds the soft limit, and
// cancels it when the output has shrunk. Like Redis, counts whole seconds and closes only once the
// count exceeds the limit.
void Connection::check_soft_limit() {
  const bool is_idle = unsent() == 0 && !soft_limit_timer_;
  if (is_idle || state_ == State::closing) return;

  const sim::OutputBufferLimit& limit = output_limit();
  const bool over_soft_limit = limit.soft > 0 && unsent() > static_cast<std::size_t>(limit.soft);
  if (!over_soft_limit) {
    kernel().cancel(soft_limit_timer_);
  } else if (!soft_limit_timer_) {
    const auto now = std::chrono::floor<std::chrono::seconds>(kernel().now());
    soft_limit_timer_ = kernel().at(now + std::chrono::seconds(limit.seconds + 1),
                                    {&Connection::on_soft_limit_timeout, this});
  }
}

void Connection::on_soft_limit_timeout(void* self, std::uint64_t) {
  auto& connection = *static_cast<Connection*>(self);
  connection.soft_limit_timer_ = {};
  if (!connection.server().paused()) return connection.close();
  // A paused server cannot enforce the limit, so check again later.
  connection.soft_limit_timer_ = connection.kernel().after(
      std::chrono::seconds(1), {&Connection::on_soft_limit_timeout, self});
}

void Connection::send(std::string_view bytes) {
  out_.append(bytes);
  queue_output();
}

// Schedules a flush of the new output, or queues the output behind an injected delay.
void Connection::queue_output() {
  const Duration delay = listener_.to_client.delay;
  if (delay == Duration::zero() && delayed_output_.empty()) return owner_.flush_later(*this);
  delayed_output_.push(std::exchange(out_, {}), delay);
}

void Connection::flush() {
  flush_scheduled = false;
  if (state_ == State::closing) return;
  if (over_limit_ || exceeds_hard_limit()) return close();

  if (ready_.empty()) {
    ready_.swap(out_);
  } else {
    ready_.append(out_);
    out_.clear();
  }

  write_ready();
  check_soft_limit();
}

void Connection::on_reply_due(void* self, std::uint64_t) {
  auto& connection = *static_cast<Connection*>(self);
  connection.ready_.append(connection.delayed_output_.take());
  connection.write_ready();
}

// Writes the ready output, unless a partition holds it or an earlier write is still in progress.
// Then closes a finishing connection that has sent everything, or resumes reading.
void Connection::write_ready() {
  if (state_ == State::closing || listener_.to_client.held || !writing_.empty()) return;

  // Write what the socket accepts now, and let libuv write the rest in the background.
  if (!ready_.empty()) {
    uv_buf_t buffer = uv_buf_init(ready_.data(), static_cast<unsigned>(ready_.size()));
    const int count = uv_try_write(stream(), &buffer, 1);
    if (count < 0 && count != UV_EAGAIN) return close();
    const auto written = static_cast<std::size_t>(count < 0 ? 0 : count);

    if (written < ready_.size()) {
      writing_.assign(ready_, written);
      buffer = uv_buf_init(writing_.data(), static_cast<unsigned>(writing_.size()));
      if (uv_write(&write_, stream(), &buffer, 1, &Connection::on_written) < 0) return close();
    }

    ready_.clear();
    if (ready_.capacity() > kMaxIdleOutputCapacity) ready_ = std::string();
  }

  if (state_ == State::finishing && unsent() == 0) return close();
  if (state_ == State::open && !reading_) run_requests();  // The output buffer has room again.
}

// Completes a background write, and continues with the output that became ready meanwhile.
void Connection::on_written(uv_write_t* write, int status) {
  auto& connection = *static_cast<Connection*>(write->data);
  connection.writing_ = std::string();
  if (connection.state_ == State::closing) return;
  if (status < 0) return connection.close();

  connection.owner_.catch_up();
  connection.write_ready();
  connection.check_soft_limit();
}

// -- Closing

void Connection::close_when_sent() {
  if (state_ != State::open) return;
  state_ = State::finishing;
  update_reading();
  owner_.end_session(*this);
  owner_.flush_later(*this);
}

// Ends the server session and closes the socket, with RST if requested. The owner destroys this
// object once libuv has finished closing.
void Connection::end(bool with_reset) {
  if (state_ == State::closing) return;
  if (state_ == State::open) owner_.end_session(*this);
  state_ = State::closing;
  kernel().cancel(soft_limit_timer_);

  const auto closed = [](uv_handle_t* handle) {
    auto& connection = *static_cast<Connection*>(handle->data);
    connection.owner_.destroy(connection);
  };
  if (with_reset && uv_tcp_close_reset(&socket_, closed) == 0) return;
  uv_close(reinterpret_cast<uv_handle_t*>(&socket_), closed);
}

}  // namespace holdfast::serve
