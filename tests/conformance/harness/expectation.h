// Expected replies and their timing.
//
// RESP2 replies are written as +OK, -ERR syntax error, :1, 'bulk', nil, ['a' :1 nil] and nil[] (the
// null array). RESP3 adds %['key' 'value'], ~[set], >[push], ,1.5, #t and _. In replies and
// commands, {n1} stands for the port of node n1.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <holdfast/redis_client.h>

#include "tests/conformance/harness/testbed.h"

namespace holdfast::conformance {

std::string reply_text(const Reply& reply);
std::string response_text(const Response& response);

// Returns how much later than `value` a real server may be. It may be at most 1 ms early.
inline Duration late_allowance(Duration value) { return std::max<Duration>(250ms, value / 4); }
inline constexpr Duration kClockResolution = 1ms;

// A failed expectation, or success if `text` is empty. `late` means that only a time limit was
// missed, which a busy host can cause.
struct Mismatch {
  std::string text = {};
  bool late = false;
  explicit operator bool() const { return !text.empty(); }
};

class Expectation {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): cases write expected replies as plain strings.
  Expectation(const char* text) : text_(text) {}
  friend Expectation starts_with(std::string_view text);
  friend Expectation contains(std::string_view text);
  friend Expectation remaining_ttl(std::int64_t milliseconds);
  friend Expectation number(std::int64_t least, std::int64_t greatest);
  friend Expectation any();
  friend Expectation closed();
  friend Expectation refused();
  friend Expectation no_reply();

  Mismatch check(const Response& response, bool exact) const;
  std::string text() const;
  // Returns a copy in which fill(text) has replaced the placeholders.
  template <class Fill>
  Expectation substitute(Fill fill) const {
    Expectation result = *this;
    result.text_ = fill(text_);
    return result;
  }

 private:
  enum class Kind : std::uint8_t {
    equal,
    starts_with,
    contains,
    remaining_ttl,
    number,
    any,
    closed,
    refused,
    no_reply
  };
  Expectation(Kind kind, std::string_view text, std::int64_t least, std::int64_t greatest)
      : kind_(kind), text_(text), least_(least), greatest_(greatest) {}

  Kind kind_ = Kind::equal;
  std::string text_;
  std::int64_t least_ = 0;
  std::int64_t greatest_ = 0;
};

Expectation starts_with(std::string_view text);
Expectation contains(std::string_view text);
// Expects a PTTL of exactly this value when simulated. A real server may reply with slightly less.
Expectation remaining_ttl(std::int64_t milliseconds);
Expectation number(std::int64_t least, std::int64_t greatest);
Expectation any();  // Accepts any reply.
Expectation closed();
Expectation refused();
Expectation no_reply();

// An expected time range, measured from the connection's last send or from mark().
struct Timing {
  Duration from{};
  Duration by = Duration::max();

  Mismatch check(Duration taken, bool exact) const;
};
inline constexpr Timing kAnyTime{};
inline Timing after(Duration value) { return {value, value}; }
inline Timing between(Duration from, Duration by) { return {from, by}; }

}  // namespace holdfast::conformance
