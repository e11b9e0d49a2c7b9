// Transport is one socket to Redis, optionally with TLS. hiredis encodes and parses RESP, and libuv
// polls the socket.
//
// It uses a non-blocking redisContext rather than redisAsyncContext. The async API aborts on an
// unsolicited reply, disconnects if one channel is denied, and mishandles a quick resubscription.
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

// Receives a transport's events. Any of these callbacks may close the transport.
class TransportListener {
 public:
  // Called when the socket is connected, before the TLS handshake.
  virtual void connected() = 0;
  // Called when commands can be sent.
  virtual void ready() = 0;
  virtual void received(const redisReply& reply) = 0;
  // Called after a server or network error has closed the transport.
  virtual void broken(const std::string& why) = 0;

 protected:
  ~TransportListener() = default;
};

class Transport : public std::enable_shared_from_this<Transport> {
 public:
  // Starts connecting to the IP address `address`, or to the endpoint's Unix socket. On failure,
  // returns null and sets `why`. `loop` must outlive the transport, and `listener` must stay valid
  // until close().
  static std::shared_ptr<Transport> open(LoopCore& loop, TransportListener& listener,
                                         const Endpoint& endpoint, const std::string& address,
                                         TlsContext* tls, std::string& why);
  ~Transport();
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  // Closes the socket and discards unwritten data. No further callbacks are made.
  void close() noexcept;
  // Buffers `command` for write(). Returns the stream offset just past its last byte.
  std::uint64_t append(const Command& command);
  // Writes as much as possible now, and the rest when the socket is writable. May report an error
  // to the listener.
  void write();
  // Returns the stream offset up to which the server may have received data.
  std::uint64_t written() const noexcept;
  // See socket_options.h.
  bool is_peer_unresponsive() const noexcept;

 private:
  Transport(LoopCore& loop, TransportListener& listener, redisContext* context, std::string host,
            TlsContext* tls);

  static void on_poll(uv_poll_t* poll, int status, int events);
  void handle_events(int events);
  void finish_connecting();
  void begin_tls();
  void continue_handshake();
  void read();
  void write_tls();
  void write_plain();
  void watch();
  void fail(const std::string& why);
  std::string reason() const;

  LoopCore& loop_;
  TransportListener& listener_;
  const std::string host_;  // The unresolved name, for certificate verification.
  TlsContext* const tls_;
  redisContext* context_;  // Null after close().
  std::unique_ptr<TlsSession> session_ = {};
  uv_poll_t* poll_ = nullptr;
  int watched_ = 0;
  int wanted_ = UV_WRITABLE;
  bool connected_ = false;
  bool ready_ = false;
  bool got_reply_ = false;
  std::uint64_t appended_ = 0;  // Total bytes buffered.
  std::uint64_t written_ = 0;   // The final value of written(), saved by close().
};

}  // namespace holdfast::detail
