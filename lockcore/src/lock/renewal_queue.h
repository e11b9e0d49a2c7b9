// Orders the early renewals that follow a reconnect. If thousands were sent at once, they would
// time out together and then retry together.
//
// The leases that end first go first. As in TCP's slow start, a window limits the renewals in
// flight, and each prompt reply widens it by one. The rate thus doubles with every round trip until
// the connection, the server or the client is saturated.
//
// A second queue limits the renewals that need a connection for WAIT. Its window widens only while
// they would otherwise take too long.
#pragma once

#include <cstddef>
#include <iterator>
#include <map>

#include <holdfast/time.h>

#include "lockcore/src/async/signal.h"

namespace holdfast {

class RenewalQueue {
 public:
  // One lease's place, first in the queue and then in the window. The destructor frees it.
  class Ticket {
   public:
    // Notifies `changed` when is_admitted() becomes true. `queue` and `changed` must outlive this.
    Ticket(RenewalQueue& queue, Instant valid_until, Signal& changed);
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;
    ~Ticket();

    bool is_admitted() const noexcept { return admitted_; }

   private:
    friend class RenewalQueue;
    RenewalQueue& queue_;
    Signal& changed_;
    std::multimap<Instant, Ticket*>::iterator position_;  // Valid until the ticket is admitted.
    bool admitted_ = false;
  };

  // The default `window` is what Redis executes in about a millisecond.
  explicit RenewalQueue(std::size_t window = 64) noexcept : initial_window_(window) {}

  bool is_idle() const noexcept { return in_flight_ == 0; }
  void widen() noexcept { ++window_; }
  std::size_t window() const noexcept { return window_; }
  // Returns how long the waiting renewals need if each takes `length`.
  Duration backlog(Duration length) const noexcept {
    return length * std::ssize(waiting_) / static_cast<std::ptrdiff_t>(window_);
  }

 private:
  void admit();

  std::multimap<Instant, Ticket*> waiting_;  // By the end of the lease.
  std::size_t in_flight_ = 0;
  const std::size_t initial_window_;  // This many renewals are admitted at once, in arrival order.
  std::size_t window_ = initial_window_;
};

}  // namespace holdfast
