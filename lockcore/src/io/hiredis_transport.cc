#include "lockcore/src/io/hiredis_transport.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <system_error>
#include <utility>
#include <vector>

#include "lockcore/src/io/reply_conversion.h"
#include "lockcore/src/io/sigpipe_guard.h"
#include "lockcore/src/io/socket_options.h"

namespace holdfast::detail {
namespace {

std::size_t unsent(const redisContext& context) {
  return context.obuf == nullptr ? 0 : sdslen(context.obuf);
}

// Replaces sdsrange(), which hiredis does not declare with C linkage.
void drop_front(sds text, std::size_t bytes) {
  const std::size_t left = sdslen(text) - bytes;
  std::memmove(text, text + bytes, left);
  text[left] = '\0';
  sdssetlen(text, left);
}

std::string error_text(int error) { return std::generic_category().message(error); }

}  // namespace

void HiredisTransport::start(const Endpoint& endpoint, std::shared_ptr<TlsContext> tls) {
  const std::string& host = endpoint.host;
  tls_name_ = endpoint.tls_name.empty() ? host : endpoint.tls_name;
  tls_ = std::move(tls);
  const std::string& path = endpoint.unix_path;
  if (!path.empty()) return adopt(redisConnectUnixNonBlock(path.c_str()));
  if (is_ip_address(host)) return adopt(redisConnectNonBlock(host.c_str(), endpoint.port));
  const auto resolved = [this, port = endpoint.port](const auto& address, const auto& why) {
    lookup_ = nullptr;
    address.empty() ? fail_later(why) : adopt(redisConnectNonBlock(address.c_str(), port));
  };
  lookup_ = std::make_unique<DnsLookup>(loop_, host, resolved);
}

void HiredisTransport::adopt(redisContext* context) {
  context_ = context;
  if (context == nullptr) return fail_later("out of memory");
  if (context->err != 0) return fail_later(context->errstr);
  set_socket_options(context->fd);
  auto poll = std::make_unique<uv_poll_t>();
  if (uv_poll_init(loop_.uv(), poll.get(), context->fd) < 0) {
    return fail_later("cannot poll the socket");
  }
  poll->data = this;
  poll_ = poll.release();
  add_pending_io(1);
  watch();
}

void HiredisTransport::fail_later(const std::string& why) {
  failure_.set(loop_, Instant(), [this, why] { fail(why); });
}

void HiredisTransport::add_pending_io(std::ptrdiff_t more) noexcept {
  pending_io_ += more;
  loop_.add_pending_io(more);
}

void HiredisTransport::close() noexcept {
  lookup_ = nullptr;
  failure_.cancel();
  if (context_ == nullptr) return;
  loop_.cancel_hook(*this);
  add_pending_io(-pending_io_);
  if (poll_ != nullptr) {  // Stop polling first, because the descriptor can be reused immediately.
    uv_close(reinterpret_cast<uv_handle_t*>(std::exchange(poll_, nullptr)),
             [](uv_handle_t* handle) { delete reinterpret_cast<uv_poll_t*>(handle); });
  }
  session_ = nullptr;
  redisFree(std::exchange(context_, nullptr));
}

const char* HiredisTransport::pending_step() const noexcept {
  if (lookup_) return "the host name has not been resolved yet";
  if (session_) return "no reply to the TLS handshake; check that the port uses TLS";
  return Transport::pending_step();
}

void HiredisTransport::send(std::span<Command> commands) {
  for (const Command& command : commands) append(command);
  add_pending_io(std::ssize(commands));
  loop_.schedule_hook(*this);
}

void HiredisTransport::append(const Command& command) {
  constexpr std::size_t kInlineArguments = 16;
  std::array<const char*, kInlineArguments> few_arguments;
  std::array<std::size_t, kInlineArguments> few_lengths;
  std::vector<const char*> many_arguments(command.size() > kInlineArguments ? command.size() : 0);
  std::vector<std::size_t> many_lengths(many_arguments.size());
  const char** const arguments =
      many_arguments.empty() ? few_arguments.data() : many_arguments.data();
  std::size_t* const lengths = many_lengths.empty() ? few_lengths.data() : many_lengths.data();
  for (std::size_t i = 0; i < command.size(); ++i) {
    arguments[i] = command[i].data();
    lengths[i] = command[i].size();
  }
  const std::size_t before = unsent(*context_);
  redisAppendCommandArgv(context_, static_cast<int>(command.size()), arguments, lengths);
  appended_ += unsent(*context_) - before;
  // OpenSSL may send part of a buffer that hiredis still holds, so TLS counts it as written.
  if (session_ == nullptr) unwritten_.push_back(appended_);
}

void HiredisTransport::on_poll(uv_poll_t* poll, int status, int events) {
  const auto transport = static_cast<HiredisTransport*>(poll->data)->shared_from_this();
  if (status < 0) {
    // libuv stops polling on a socket error. Read and write anyway, to get any remaining replies
    // and then the actual error.
    events = UV_READABLE | UV_WRITABLE;
    transport->watched_ = 0;
  }
  transport->handle_events(events);
  transport->watch();
}

void HiredisTransport::handle_events(int events) {
  if (!connected_) return finish_connecting();
  if (!ready_) return continue_handshake();
  if ((events & UV_READABLE) != 0) read();
  if ((events & UV_WRITABLE) != 0) write();
}

void HiredisTransport::watch() {
  if (context_ == nullptr || watched_ == wanted_) return;
  watched_ = wanted_;
  loop_.poll_set_changed();
  uv_poll_start(poll_, wanted_, on_poll);
}

void HiredisTransport::finish_connecting() {
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(context_->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  if (error != 0) return fail(error_text(error));
  connected_ = true;
  tls_ != nullptr ? begin_tls() : become_ready();
}

void HiredisTransport::become_ready() {
  wanted_ = UV_READABLE;
  ready_ = true;
  add_pending_io(-1);
  listener_.ready();
}

void HiredisTransport::begin_tls() {
  std::string why;
  session_ = tls_->begin(*context_, tls_name_, why);
  if (session_ == nullptr) return fail(why);
  continue_handshake();
}

void HiredisTransport::continue_handshake() {
  Handshake state{};
  {
    const SigpipeGuard no_sigpipe;
    state = session_->handshake();
  }
  switch (state) {
    case Handshake::wants_to_read:
      wanted_ = UV_READABLE;
      break;
    case Handshake::wants_to_write:
      wanted_ = UV_READABLE | UV_WRITABLE;
      break;
    case Handshake::done:
      become_ready();
      break;
    case Handshake::failed:
      fail(reason());
      break;
  }
}

void HiredisTransport::read() {
  int result = REDIS_OK;
  if (session_ == nullptr) {
    result = redisBufferRead(context_);
  } else {
    const SigpipeGuard no_sigpipe;  // A TLS read may also write.
    session_->clear_errors();
    result = redisBufferRead(context_);
  }
  if (result != REDIS_OK) return fail(reason());
  while (context_ != nullptr) {
    void* next = nullptr;
    if (redisGetReplyFromReader(context_, &next) != REDIS_OK) return fail(reason());
    if (next == nullptr) return;
    const std::unique_ptr<void, void (*)(void*)> reply(next, freeReplyObject);
    got_reply_ = true;
    if (pending_io_ > 0) add_pending_io(-1);  // Pub/sub messages arrive without a command.
    listener_.received(convert(*static_cast<const redisReply*>(next)));
  }
}

void HiredisTransport::write() {
  if (context_ == nullptr || !ready_ || unsent(*context_) == 0) return;
  if (session_ != nullptr) {
    write_tls();
  } else {
    write_plain();
  }
  if (context_ == nullptr) return;
  wanted_ = unsent(*context_) > 0 ? UV_READABLE | UV_WRITABLE : UV_READABLE;
  watch();
}

void HiredisTransport::write_tls() {
  const SigpipeGuard no_sigpipe;
  session_->clear_errors();
  int done = 0;
  if (redisBufferWrite(context_, &done) != REDIS_OK) fail(reason());
}

// Uses send(2) instead of redisBufferWrite(), which can raise SIGPIPE and reallocates the buffer.
void HiredisTransport::write_plain() {
  const ssize_t sent = ::send(context_->fd, context_->obuf, unsent(*context_), MSG_NOSIGNAL);
  if (sent > 0) drop_front(context_->obuf, static_cast<std::size_t>(sent));
  if (sent < 0 && errno != EAGAIN && errno != EINTR) return fail(error_text(errno));
  const std::uint64_t written = appended_ - unsent(*context_);
  while (!unwritten_.empty() && unwritten_.front() <= written) unwritten_.pop_front();
}

std::string HiredisTransport::reason() const {
  if (session_ != nullptr) {
    std::string why = session_->failure(*context_);
    if (!why.empty()) return why;
    // In TLS 1.3 the server verifies the client certificate after the client finishes its
    // handshake. The server's alert is lost if it closes the socket with unread commands, so add a
    // hint.
    if (ready_ && !got_reply_) {
      return std::string(context_->errstr) +
             ", right after the TLS handshake; the server may require a client certificate";
    }
  }
  return context_->errstr;
}

void HiredisTransport::fail(const std::string& why) {
  close();
  listener_.broken(why);
}

}  // namespace holdfast::detail
