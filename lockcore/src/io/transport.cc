#include "lockcore/src/io/transport.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <system_error>
#include <utility>
#include <vector>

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

std::shared_ptr<Transport> Transport::open(LoopCore& loop, TransportListener& listener,
                                           const Endpoint& endpoint, const std::string& address,
                                           TlsContext* tls, std::string& why) {
  redisContext* const context = endpoint.unix_path.empty()
                                    ? redisConnectNonBlock(address.c_str(), endpoint.port)
                                    : redisConnectUnixNonBlock(endpoint.unix_path.c_str());
  if (context == nullptr) {
    why = "out of memory";
    return nullptr;
  }
  if (context->err != 0) {
    why = context->errstr;
    redisFree(context);
    return nullptr;
  }
  set_socket_options(context->fd);
  std::shared_ptr<Transport> transport(new Transport(loop, listener, context, endpoint.host, tls));
  auto poll = std::make_unique<uv_poll_t>();
  if (uv_poll_init(loop.uv(), poll.get(), context->fd) < 0) {
    why = "cannot poll the socket";
    return nullptr;
  }
  poll->data = transport.get();
  transport->poll_ = poll.release();
  transport->watch();
  return transport;
}

Transport::Transport(LoopCore& loop, TransportListener& listener, redisContext* context,
                     std::string host, TlsContext* tls)
    : loop_(loop), listener_(listener), host_(std::move(host)), tls_(tls), context_(context) {}

Transport::~Transport() { close(); }

void Transport::close() noexcept {
  if (context_ == nullptr) return;
  written_ = written();
  if (poll_ != nullptr) {  // Stop polling first, because the descriptor can be reused immediately.
    uv_close(reinterpret_cast<uv_handle_t*>(std::exchange(poll_, nullptr)),
             [](uv_handle_t* handle) { delete reinterpret_cast<uv_poll_t*>(handle); });
  }
  session_ = nullptr;
  redisFree(std::exchange(context_, nullptr));
}

// OpenSSL may have sent part of a buffer that hiredis still holds, so with TLS count all of it.
std::uint64_t Transport::written() const noexcept {
  if (context_ == nullptr) return written_;
  return session_ != nullptr ? appended_ : appended_ - unsent(*context_);
}

bool Transport::is_peer_unresponsive() const noexcept {
  return context_ != nullptr && detail::is_peer_unresponsive(context_->fd);
}

std::uint64_t Transport::append(const Command& command) {
  if (context_ == nullptr) return appended_;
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
  return appended_;
}

void Transport::on_poll(uv_poll_t* poll, int status, int events) {
  const auto transport = static_cast<Transport*>(poll->data)->shared_from_this();
  if (status < 0) {
    // libuv stops polling on a socket error. Read and write anyway, to get any remaining replies
    // and then the actual error.
    events = UV_READABLE | UV_WRITABLE;
    transport->watched_ = 0;
  }
  transport->handle_events(events);
  transport->watch();
}

void Transport::handle_events(int events) {
  if (!connected_) return finish_connecting();
  if (!ready_) return continue_handshake();
  if ((events & UV_READABLE) != 0) read();
  if ((events & UV_WRITABLE) != 0) write();
}

void Transport::watch() {
  if (context_ == nullptr || watched_ == wanted_) return;
  watched_ = wanted_;
  loop_.poll_set_changed();
  uv_poll_start(poll_, wanted_, on_poll);
}

void Transport::finish_connecting() {
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(context_->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  if (error != 0) return fail(error_text(error));
  connected_ = true;
  wanted_ = UV_READABLE;
  listener_.connected();
  if (context_ == nullptr) return;
  if (tls_ != nullptr) return begin_tls();
  ready_ = true;
  listener_.ready();
}

void Transport::begin_tls() {
  std::string why;
  session_ = tls_->begin(*context_, host_, why);
  if (session_ == nullptr) return fail(why);
  continue_handshake();
}

void Transport::continue_handshake() {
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
      wanted_ = UV_READABLE;
      ready_ = true;
      listener_.ready();
      break;
    case Handshake::failed:
      fail(reason());
      break;
  }
}

void Transport::read() {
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
    listener_.received(*static_cast<const redisReply*>(next));
  }
}

void Transport::write() {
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

void Transport::write_tls() {
  const SigpipeGuard no_sigpipe;
  session_->clear_errors();
  int done = 0;
  if (redisBufferWrite(context_, &done) != REDIS_OK) fail(reason());
}

// Uses send(2) instead of redisBufferWrite(), which can raise SIGPIPE and reallocates the buffer.
void Transport::write_plain() {
  const ssize_t sent = send(context_->fd, context_->obuf, unsent(*context_), MSG_NOSIGNAL);
  if (sent > 0) drop_front(context_->obuf, static_cast<std::size_t>(sent));
  if (sent < 0 && errno != EAGAIN && errno != EINTR) fail(error_text(errno));
}

std::string Transport::reason() const {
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

void Transport::fail(const std::string& why) {
  if (context_ == nullptr) return;
  close();
  listener_.broken(why);
}

}  // namespace holdfast::detail
