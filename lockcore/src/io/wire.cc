#include "lockcore/src/io/wire.h"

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

// sdsrange(), which hiredis does not declare for C++.
void drop_front(sds text, std::size_t bytes) {
  const std::size_t left = sdslen(text) - bytes;
  std::memmove(text, text + bytes, left);
  text[left] = '\0';
  sdssetlen(text, left);
}

std::string said(int error) { return std::generic_category().message(error); }

}  // namespace

std::shared_ptr<Wire> Wire::open(LoopCore& loop, WireUser& user, const Endpoint& endpoint,
                                 const std::string& address, TlsContext* tls, std::string& why) {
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
  std::shared_ptr<Wire> wire(new Wire(loop, user, context, endpoint.host, tls));
  auto poll = std::make_unique<uv_poll_t>();
  if (uv_poll_init(loop.uv(), poll.get(), context->fd) < 0) {
    why = "the socket cannot be watched";
    return nullptr;
  }
  poll->data = wire.get();
  wire->poll_ = poll.release();
  wire->watch();
  return wire;
}

Wire::Wire(LoopCore& loop, WireUser& user, redisContext* context, std::string host, TlsContext* tls)
    : loop_(loop), user_(user), host_(std::move(host)), tls_(tls), context_(context) {}

Wire::~Wire() { close(); }

void Wire::close() noexcept {
  if (context_ == nullptr) return;
  written_ = written();
  if (poll_ != nullptr) {  // libuv first: the descriptor may have a new owner at once
    uv_close(reinterpret_cast<uv_handle_t*>(std::exchange(poll_, nullptr)),
             [](uv_handle_t* handle) { delete reinterpret_cast<uv_poll_t*>(handle); });
  }
  session_ = nullptr;
  redisFree(std::exchange(context_, nullptr));
}

// Of what TLS has taken, parts may be out although it takes the whole again.
std::uint64_t Wire::written() const noexcept {
  if (context_ == nullptr) return written_;
  return session_ != nullptr ? appended_ : appended_ - unsent(*context_);
}

bool Wire::is_unheard() const noexcept {
  return context_ != nullptr && detail::is_unheard(context_->fd);
}

std::uint64_t Wire::append(const Command& command) {
  if (context_ == nullptr) return appended_;
  constexpr std::size_t kUsual = 16;
  std::array<const char*, kUsual> few_arguments;
  std::array<std::size_t, kUsual> few_lengths;
  std::vector<const char*> many_arguments(command.size() > kUsual ? command.size() : 0);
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

void Wire::on_poll(uv_poll_t* poll, int status, int events) {
  const auto wire = static_cast<Wire*>(poll->data)->shared_from_this();
  if (status < 0) {
    // libuv has stopped watching: the socket has an error, which is found by using it. There may be
    // replies to read before it.
    events = UV_READABLE | UV_WRITABLE;
    wire->watched_ = 0;
  }
  wire->act(events);
  wire->watch();
}

void Wire::act(int events) {
  if (!connected_) return finish_connecting();
  if (!ready_) return shake_hands();
  if ((events & UV_READABLE) != 0) read();
  if ((events & UV_WRITABLE) != 0) write();
}

void Wire::watch() {
  if (context_ == nullptr || watched_ == wanted_) return;
  watched_ = wanted_;
  loop_.watched_otherwise();
  uv_poll_start(poll_, wanted_, on_poll);
}

void Wire::finish_connecting() {
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(context_->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  if (error != 0) return fail(said(error));
  connected_ = true;
  wanted_ = UV_READABLE;
  user_.connected();
  if (context_ == nullptr) return;
  if (tls_ != nullptr) return begin_tls();
  ready_ = true;
  user_.ready();
}

void Wire::begin_tls() {
  std::string why;
  session_ = tls_->begin(*context_, host_, why);
  if (session_ == nullptr) return fail(why);
  shake_hands();
}

void Wire::shake_hands() {
  Handshake state{};
  {
    const SigpipeGuard no_sigpipe;
    state = session_->shake();
  }
  switch (state) {
    case Handshake::wants_to_read:
      wanted_ = UV_READABLE;
      break;
    case Handshake::wants_to_write:
      wanted_ = UV_READABLE | UV_WRITABLE;
      break;
    case Handshake::over:
      wanted_ = UV_READABLE;
      ready_ = true;
      user_.ready();
      break;
    case Handshake::failed:
      fail(reason());
      break;
  }
}

void Wire::read() {
  int result = REDIS_OK;
  if (session_ == nullptr) {
    result = redisBufferRead(context_);
  } else {
    const SigpipeGuard no_sigpipe;  // TLS writes when it reads, too
    session_->forget_errors();
    result = redisBufferRead(context_);
  }
  if (result != REDIS_OK) return fail(reason());
  while (context_ != nullptr) {
    void* next = nullptr;
    if (redisGetReplyFromReader(context_, &next) != REDIS_OK) return fail(reason());
    if (next == nullptr) return;
    const std::unique_ptr<void, void (*)(void*)> reply(next, freeReplyObject);
    answered_ = true;
    user_.received(*static_cast<const redisReply*>(next));
  }
}

void Wire::write() {
  if (context_ == nullptr || !ready_ || unsent(*context_) == 0) return;
  if (session_ != nullptr) {
    write_by_tls();
  } else {
    write_plainly();
  }
  if (context_ == nullptr) return;
  wanted_ = unsent(*context_) > 0 ? UV_READABLE | UV_WRITABLE : UV_READABLE;
  watch();
}

void Wire::write_by_tls() {
  const SigpipeGuard no_sigpipe;
  session_->forget_errors();
  int done = 0;
  if (redisBufferWrite(context_, &done) != REDIS_OK) fail(reason());
}

// By send(2), because write(2) may raise SIGPIPE, and from a buffer that is kept.
void Wire::write_plainly() {
  const ssize_t sent = send(context_->fd, context_->obuf, unsent(*context_), MSG_NOSIGNAL);
  if (sent > 0) drop_front(context_->obuf, static_cast<std::size_t>(sent));
  if (sent < 0 && errno != EAGAIN && errno != EINTR) fail(said(errno));
}

std::string Wire::reason() const {
  if (session_ != nullptr) {
    std::string why = session_->failure(*context_);
    if (!why.empty()) return why;
    // The server judges ours after the end of the handshake (TLS 1.3), and its word is lost when it
    // has not read what we sent at once.
    if (ready_ && !answered_) {
      return std::string(context_->errstr) +
             ", right after the TLS handshake: does the server want a certificate?";
    }
  }
  return context_->errstr;
}

void Wire::fail(const std::string& why) {
  if (context_ == nullptr) return;
  close();
  user_.broken(why);
}

}  // namespace holdfast::detail
