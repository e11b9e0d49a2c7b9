// A blocking connection to one Redis server, used for setup and to verify faults. Lock clients do
// not use it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/time.h>

#include "scenarios/src/worlds/live/network/proxy_link.h"

struct redisContext;

namespace holdfast::live {

class CommandConnection {
 public:
  // If `port` is 0, `host` is the path of a Unix socket.
  CommandConnection(const std::string& host, std::uint16_t port)
      : CommandConnection(Endpoint{host, host, port}) {}
  // Uses the server's credentials, database and TLS setting.
  explicit CommandConnection(Endpoint server);

  // Sends `command`, connecting first if necessary, and returns the reply (possibly an error
  // reply). Returns nothing and disconnects if the server is unreachable or does not reply within
  // `timeout`.
  std::optional<Reply> try_call(const Command& command, Duration timeout);
  // Returns the reason for the last failure of try_call().
  const std::string& last_error() const noexcept { return last_error_; }
  // Returns true if the latest try_call() failed because the server closed or reset the connection.
  bool closed_by_server() const noexcept { return closed_by_server_; }
  void disconnect() { context_.reset(); }

  // Returns the hiredis context, for reading pushed messages, or null if there is no connection.
  redisContext* context() const noexcept { return context_.get(); }
  // Returns every connection that this object has opened, oldest first.
  const std::vector<ConnectionId>& opened() const noexcept { return opened_; }

 private:
  void note_failure();
  bool connect(Duration timeout);
  std::optional<Reply> exchange(const Command& command);

  Endpoint server_;
  std::unique_ptr<redisContext, void (*)(redisContext*)> context_;
  std::vector<ConnectionId> opened_;
  std::string last_error_;
  bool closed_by_server_ = false;
};

// Returns the value of `field` in an INFO reply, or an empty string if the field is missing.
std::string info_field(std::string_view info, std::string_view field);

}  // namespace holdfast::live
