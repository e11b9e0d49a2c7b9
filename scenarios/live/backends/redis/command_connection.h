// CommandConnection: blocking commands to one server, for set-up and proofs. Never used by clients.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <holdfast/redis_client.h>
#include <holdfast/time.h>

namespace holdfast::live {

class CommandConnection {
 public:
  CommandConnection(std::string host, std::uint16_t port);
  ~CommandConnection();
  CommandConnection(const CommandConnection&) = delete;
  CommandConnection& operator=(const CommandConnection&) = delete;

  // The reply, which may be an error reply; nothing when the server cannot be reached or does not
  // answer within `timeout`. Connects when need be; after nothing, the next call connects anew.
  std::optional<Reply> try_call(const Command& command, Duration timeout);
  // Why the last try_call() had nothing.
  const std::string& last_error() const noexcept { return last_error_; }
  void disconnect();

 private:
  struct Context;
  std::string host_;
  std::uint16_t port_;
  std::unique_ptr<Context> context_;
  std::string last_error_;
};

// The value of "field:value" in a text as INFO answers it; empty when it is not there.
std::string info_field(std::string_view info, std::string_view field);

}  // namespace holdfast::live
