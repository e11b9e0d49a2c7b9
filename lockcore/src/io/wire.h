// Wire: one connected socket, from connect to its end: hiredis writes and parses the protocol,
// libuv waits, TLS lies between. Internal to this folder.
//
// Of hiredis it is the plain, non-blocking context: the asynchronous one ends the process when a
// server answers more than it was asked, drops a connection for one channel that is refused, and
// takes an unsubscription for the end of a later subscription.
#pragma once

#include <hiredis/hiredis.h>
#include <uv.h>

#include <cstdint>
#include <memory>
#include <string>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>

#include "lockcore/src/io/loop_core.h"
#include "lockcore/src/io/tls.h"

namespace holdfast::detail {

// Told by its wire, and may close it at any time.
class WireUser {
 public:
  // The socket is; TLS, if there is to be any, begins.
  virtual void connected() = 0;
  // The server can be spoken to.
  virtual void ready() = 0;
  virtual void received(const redisReply& reply) = 0;
  // By the server or the network. The wire is closed by then.
  virtual void broken(const std::string& why) = 0;

 protected:
  ~WireUser() = default;
};

class Wire : public std::enable_shared_from_this<Wire> {
 public:
  // Begins to connect to `address`, in numbers, or to a unix socket when `endpoint` has one. `loop`
  // outlives the wire, `user` its last close(). Null: it cannot, and `why` says why.
  static std::shared_ptr<Wire> open(LoopCore& loop, WireUser& user, const Endpoint& endpoint,
                                    const std::string& address, TlsContext* tls, std::string& why);
  ~Wire();
  Wire(const Wire&) = delete;
  Wire& operator=(const Wire&) = delete;

  // Nothing is told any more, and what has not been written will not be.
  void close() noexcept;
  // For write(), when it is ready. Returns the position of the command's end among all bytes.
  std::uint64_t append(const Command& command);
  // As much as the socket takes; the rest follows by itself. May end in broken().
  void write();
  // Up to here the server may have got what was appended.
  std::uint64_t written() const noexcept;
  // See is_unheard() of socket_options.h.
  bool is_unheard() const noexcept;

 private:
  Wire(LoopCore& loop, WireUser& user, redisContext* context, std::string host, TlsContext* tls);

  static void on_poll(uv_poll_t* poll, int status, int events);
  void act(int events);
  void finish_connecting();
  void begin_tls();
  void shake_hands();
  void read();
  void write_by_tls();
  void write_plainly();
  void watch();
  void fail(const std::string& why);
  std::string reason() const;

  LoopCore& loop_;
  WireUser& user_;
  const std::string host_;  // as it is written: for the certificate
  TlsContext* const tls_;
  redisContext* context_;  // null: closed
  std::unique_ptr<TlsSession> session_ = {};
  uv_poll_t* poll_ = nullptr;
  int watched_ = 0;
  int wanted_ = UV_WRITABLE;
  bool connected_ = false;
  bool ready_ = false;
  bool answered_ = false;
  std::uint64_t appended_ = 0;  // bytes
  std::uint64_t written_ = 0;   // once it is closed
};

}  // namespace holdfast::detail
