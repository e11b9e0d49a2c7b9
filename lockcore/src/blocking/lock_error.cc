#include <array>
#include <cstddef>
#include <utility>

#include <holdfast/lock_error.h>

namespace holdfast {
namespace {

// The message and equivalent std::errc (if any) for each LockErrc, in order.
constexpr std::array<std::pair<const char*, std::errc>, 10> kCodes = {{
    {"the lock is held or being acquired by another owner",
     std::errc::resource_unavailable_try_again},
    {"too little of the lease is left", std::errc::timed_out},
    {"too few replicas acknowledged the lock", std::errc::timed_out},
    {"too few lock nodes replied", std::errc::host_unreachable},
    {"the lock nodes rejected the request", std::errc{}},
    {"the attempt was cancelled", std::errc::operation_canceled},
    {"invalid key or options", std::errc::invalid_argument},
    {"the client was destroyed", std::errc::operation_canceled},
    {"the client belongs to the parent process", std::errc::operation_not_permitted},
    {"not supported by this build", std::errc::function_not_supported},
}};

bool known(int code) { return code >= 1 && static_cast<std::size_t>(code) <= kCodes.size(); }

class LockCategory final : public std::error_category {
 public:
  const char* name() const noexcept override { return "holdfast"; }
  std::string message(int code) const override {
    return known(code) ? kCodes[static_cast<std::size_t>(code) - 1].first : "unknown error";
  }
  std::error_condition default_error_condition(int code) const noexcept override {
    if (known(code)) {
      const std::errc near = kCodes[static_cast<std::size_t>(code) - 1].second;
      if (near != std::errc{}) return std::make_error_condition(near);
    }
    return {code, *this};
  }
};

}  // namespace

const std::error_category& lock_category() noexcept {
  static const LockCategory category;
  return category;
}

std::error_code make_error_code(LockErrc code) noexcept {
  return {static_cast<int>(code), lock_category()};
}

}  // namespace holdfast
