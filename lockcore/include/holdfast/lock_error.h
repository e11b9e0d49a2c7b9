// LockError: what Client and Lock throw.
#pragma once

#include <string>
#include <system_error>

namespace holdfast {

// The reasons of our own; programming mistakes that the standard has a word for are std::errc:
// resource_deadlock_would_occur (this thread holds the lock already), operation_not_permitted
// (this thread does not hold it).
enum class LockErrc {
  taken = 1,       // another owner holds it, or another thread is just taking it by the same Lock
  too_late,        // won, but too little validity was left: slow network or stopped process
  no_replica_ack,  // fewer replicas than asked for confirmed in time
  unreachable,     // too few nodes answered
  refused,         // nodes refused (READONLY, LOADING, OOM, ...)
  cancelled,
  invalid,      // options or key that cannot work; nothing was sent
  closed,       // the Client was destroyed
  forked,       // the Client is the parent process's
  unsupported,  // this build cannot do it (TLS without hiredis_ssl)
};

// Compares equal to the std::errc that comes nearest: taken to resource_unavailable_try_again,
// unreachable to host_unreachable, too_late and no_replica_ack to timed_out, invalid to
// invalid_argument, cancelled and closed to operation_canceled, forked to operation_not_permitted,
// unsupported to function_not_supported.
const std::error_category& lock_category() noexcept;
std::error_code make_error_code(LockErrc code) noexcept;

class LockError : public std::system_error {
 public:
  // `text` for people: the key, and what each node said.
  LockError(std::error_code code, const std::string& text) : std::system_error(code, text) {}
};

}  // namespace holdfast

template <>
struct std::is_error_code_enum<holdfast::LockErrc> : std::true_type {};
