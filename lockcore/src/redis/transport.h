// The boundary between ServerConnection and a network. hiredis and the simulator implement it. A
// transport only moves commands and replies: it never times out, retries or interprets a reply.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>

#include <holdfast/credentials.h>
#include <holdfast/env.h>
#include <holdfast/redis_client.h>

namespace holdfast {

// Receives a transport's events from the event loop, never from inside a call to the transport. A
// callback may close and release the transport.
class TransportListener {
 public:
  // Called when commands can be sent.
  virtual void ready() = 0;
  virtual void received(Reply&& reply) = 0;
  // Called when connecting has failed, or the server or the network has closed the transport.
  virtual void broken(const std::string& why) = 0;
  // Returns the index of the address to connect to, if the host name has several.
  virtual std::size_t choose_address(std::span<const std::string> /*addresses*/) { return 0; }
  // Receives the answer to Transport::look_up_again(), which is empty if the lookup failed. This
  // one may be called from inside that call.
  virtual void looked_up(std::span<const std::string> /*addresses*/) {}

 protected:
  ~TransportListener() = default;
};

// One socket to a Redis server.
class Transport {
 public:
  virtual ~Transport() = default;
  // Sends the commands after all earlier ones, and may move from them. Requires ready().
  virtual void send(std::span<Command> commands) = 0;
  // Stops the callbacks. Commands that were written to the socket may still execute.
  virtual void close() noexcept = 0;
  // Returns how many of the latest commands were certainly not written in full.
  virtual std::size_t unwritten() const noexcept { return 0; }
  // Returns true while the address or the credentials are being looked up. The resolver and the
  // CredentialsCallback have their own timeouts.
  virtual bool is_resolving() const noexcept { return false; }
  // Returns the credentials that replace those of the Endpoint, or null. Requires ready().
  virtual const Credentials* credentials() const noexcept { return nullptr; }
  // Returns the address that the host name gave, or "" if no name was looked up.
  virtual std::string resolved_address() const { return {}; }
  // Looks up the host name, and calls TransportListener::looked_up(). Requires resolved_address().
  virtual void look_up_again() {}
  // Describes what delays ready(), for error messages.
  virtual const char* pending_step() const noexcept { return "connection timed out"; }
};

// What a ServerConnection needs from its event loop, in addition to Env.
class TransportHost {
 public:
  // Starts connecting. Never returns null. `listener` must stay valid until Transport::close().
  virtual std::shared_ptr<Transport> open_transport(const Endpoint& endpoint,
                                                    TransportListener& listener) = 0;
  // Like Env::arm(), but fires the timer as soon as the current event has ended.
  virtual void arm_next(Timer& timer) = 0;

 protected:
  ~TransportHost() = default;
};

}  // namespace holdfast
