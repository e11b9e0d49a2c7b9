// What a lock tells its holder about how long it holds the lock. Protocol files and drivers declare
// this as their "claim", and the checker holds them to it.
#pragma once

#include <cstdint>

namespace holdfast::history {

enum class Claim : std::uint8_t {
  none,        // Nothing, so there is no validity window.
  deadline,    // Until a time. A protocol counts one TTL from sending its acquire or renewal.
  until_lost,  // Until the release, or until the lock reports a loss.
  deadline_from_reply,  // A protocol counts one TTL from the last reply, which is a mistake.
  handle,               // The lease reports its own expiry or loss, as the lock core does.
};

}  // namespace holdfast::history
