// The option parsers of SET, GETEX, EXPIRE and their relatives (conformance cases E13, E16 and
// E18).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sim/redis/commands/command.h"

namespace holdfast::sim::redis {

struct SetOptions {
  enum : std::uint16_t {
    kNx = 1,
    kXx = 2,
    kGet = 4,
    kKeepTtl = 8,
    kEx = 16,
    kPx = 32,
    kExat = 64,
    kPxat = 128,
    kPersist = 256,
    kIfEq = 512,
    kIfNe = 1024,
    kFnx = 2048,
    kFxx = 4096,
    kIfDigestEq = 8192,
    kIfDigestNe = 16384,
    kDigests = kIfDigestEq | kIfDigestNe,
    kComparisons = kIfEq | kIfNe | kDigests,
    kTimes = kEx | kPx | kExat | kPxat,
  };
  std::string_view value = {};
  std::uint16_t flags = 0;
  std::size_t ttl_index = 0;         // Index of the expire time argument, or 0.
  std::size_t comparison_index = 0;  // Index of the value of one of kComparisons, or 0.

  bool is(std::uint16_t flag) const { return (flags & flag) != 0; }
  bool absolute() const { return is(kExat | kPxat); }
};

inline constexpr unsigned kGetexOptions = SetOptions::kTimes | SetOptions::kPersist;

// Parses the arguments in [first, end), which may be the options in the mask `accepted`. Throws
// CommandError on a syntax error.
SetOptions parse_options(const Execution& run, std::size_t first, std::size_t end,
                         unsigned accepted);

// Returns the XXH3 hash of a value, as DIGEST prints it.
std::string value_digest(std::string_view value);
// Returns true if the value meets the options' comparison. Throws CommandError for a bad digest.
bool meets_comparison(const Execution& run, const SetOptions& options, std::string_view value);

// Computes the deadline in Unix milliseconds. Returns kNoDeadline without an expire time. If
// `positive`, rejects times below 1.
std::int64_t expire_time(const Execution& run, const SetOptions& options, bool positive = true);

// The conditions of EXPIRE and HEXPIRE.
struct ExpireOptions {
  bool nx = false, xx = false, gt = false, lt = false;

  // Evaluates NX, XX, GT and LT. For GT and LT, a key without a TTL has an infinite TTL.
  bool allow(std::int64_t current, std::int64_t requested) const {
    if (nx && current != kNoDeadline) return false;
    if (xx && current == kNoDeadline) return false;
    if (gt && (current == kNoDeadline || requested <= current)) return false;
    return !(lt && current != kNoDeadline && requested >= current);
  }
};

// Parses the arguments from `begin` up to `end`. Throws CommandError if they are invalid.
ExpireOptions parse_expire_options(const Execution& run, std::size_t begin, std::size_t end);

}  // namespace holdfast::sim::redis
