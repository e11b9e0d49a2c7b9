// LockError is the exception that Client and Lock throw. Compare its code() with LockErrc.
#pragma once

#include <string>
#include <system_error>

namespace holdfast {

// Error codes of the lock library. Misuse is reported with std::errc instead:
// resource_deadlock_would_occur if the calling thread already holds the lock, and
// operation_not_permitted if it should hold the lock but does not.
enum class LockErrc {
  taken = 1,       // Another owner holds the lock, or another thread is acquiring this Lock.
  too_late,        // The lease was lost, or a delay left too little of it.
  no_replica_ack,  // Too few replicas acknowledged the write in time.
  unreachable,     // Too few nodes replied.
  refused,         // The nodes rejected the request (READONLY, LOADING, OOM, ...).
  cancelled,
  invalid,      // The key or options are invalid, or do not allow the call. Nothing was sent.
  closed,       // The Client was destroyed.
  forked,       // The Client was inherited through fork().
  unsupported,  // TLS was requested, but the library was built without it.
};

// Returns the category of LockErrc. Its codes also compare equal to these std::errc values:
//   taken                     resource_unavailable_try_again
//   too_late, no_replica_ack  timed_out
//   unreachable               host_unreachable
//   cancelled, closed         operation_canceled
//   invalid                   invalid_argument
//   forked                    operation_not_permitted
//   unsupported               function_not_supported
const std::error_category& lock_category() noexcept;
std::error_code make_error_code(LockErrc code) noexcept;

class LockError : public std::system_error {
 public:
  // `text` is the start of what(). It names the key and summarizes the node replies.
  LockError(std::error_code code, const std::string& text) : std::system_error(code, text) {}
};

}  // namespace holdfast

template <>
struct std::is_error_code_enum<holdfast::LockErrc> : std::true_type {};
