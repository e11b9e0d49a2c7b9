// An incremental parser for multibulk and inline requests. It has the limits and protocol errors of
// Redis 7.0's processMultibulkBuffer() and processInlineBuffer().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <holdfast/redis_client.h>

#include "sim/redis/clients/client_limits.h"

namespace holdfast::sim::redis {

// The end of the error about a client for which RequestParser::is_tls_handshake() is true.
inline constexpr const char* kUsesTls =
    "began a TLS handshake with Redis, and TLS is not simulated; turn it off for the test, for "
    "example with redis:// in place of rediss://";

class RequestParser {
 public:
  static constexpr std::size_t kMaxLineLength = std::size_t{64} << 10;  // PROTO_INLINE_MAX_SIZE

  enum class Result : std::uint8_t {
    command,    // A request was parsed, and more may follow.
    need_more,  // The request is incomplete.
    malformed,  // Reply with error() and close the connection.
    too_large,  // The request exceeds max_query_buffer. Close without a reply.
  };

  // Returns true if `bytes`, as the next input, would start a TLS handshake record instead of a
  // request (RFC 8446, section 5.1).
  bool is_tls_handshake(std::string_view bytes) const {
    return remaining_arguments_ == 0 && unread() == 0 && bytes.starts_with("\x16\x03");
  }
  void append(std::string_view bytes) { buffer_.append(bytes); }
  // Parses the next request into `command`, skipping empty requests. Errors are permanent.
  Result next(Command& command, const ClientLimits& limits = {});
  const std::string& error() const { return error_; }  // "ERR Protocol error: ..."
  std::int64_t unread() const { return static_cast<std::int64_t>(buffer_.size() - position_); }
  // Returns the buffer size that Redis would reserve for the latest request's largest argument.
  std::int64_t reserved_size() const { return reserved_size_; }

 private:
  enum class Step : std::uint8_t { done, need_more, malformed };

  Step read_count(const ClientLimits& limits);
  Step read_inline();
  Step read_bulk(const ClientLimits& limits);
  struct Number;
  Step read_number(const Number& what, std::int64_t& value);
  std::size_t find_line_end(char end) const;
  Step malformed(std::string_view reason);
  Result stop(Step step, const ClientLimits& limits);
  void compact();

  std::string buffer_;
  std::size_t position_ = 0;              // The offset of the first unparsed byte.
  std::int64_t remaining_arguments_ = 0;  // Arguments missing from the current request.
  std::int64_t bulk_length_ = -1;         // The length of the current argument, or -1 if unknown.
  std::int64_t reserved_size_ = 0;
  Command command_;
  std::size_t command_bytes_ = 0;
  std::string error_;
};

}  // namespace holdfast::sim::redis
