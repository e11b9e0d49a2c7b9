// Bounds and Turn: how long a thread waits for a Lock that others share, and its place in their
// line. Internal to this folder.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>

#include <holdfast/lock.h>
#include <holdfast/time.h>

#include "lockcore/src/io/client_core.h"

namespace holdfast::detail {

// A wait of that length has no end.
inline constexpr Duration kForEver = std::chrono::days(365);

// Of one call, from now on: LockOptions::wait and patience, in the line and for the nodes together.
class Bounds final : public TryListener {
 public:
  Bounds(LockState& state, const LockOptions& options);

  // What is left of `wait`.
  Duration wait_left() const;
  // When the call is given up as things stand; Instant::max(): not yet known. The state's mutex is
  // held.
  Instant end() const;
  // By the thread whose turn it is. Those in the line hear of it, as their patience counts, too.
  bool on_failed_try(AcquireOutcome outcome, std::string text) override;

 private:
  Instant patience_ends() const;

  LockState& state_;
  const Instant called_;
  const Duration wait_;
  const std::optional<Duration> patience_;
};

// One thread's place in the line, which it takes and leaves while it holds the state's mutex. Who
// leaves before his turn has come to him, as a thread that is cancelled, hands on the call that has
// perhaps reached him.
class Turn {
 public:
  explicit Turn(LockState& state) : state_(state) { state_.line.push_back(&called_); }
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;
  ~Turn();

  // Until the turn has come or the client was closed. False: the call has reached its bounds.
  bool await(std::unique_lock<std::mutex>& lock, const Bounds& bounds);

 private:
  bool has_come() const;

  LockState& state_;
  std::condition_variable called_;
  bool over_ = false;
};

}  // namespace holdfast::detail
