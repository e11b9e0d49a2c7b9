// Orders the early renewals that follow a reconnect. If thousands were sent at once, they would
// time out together and then retry together.
//
// The leases that end first go first. As in TCP's slow start, a window limits the renewals in
// flight, and each prompt reply widens it by one. The rate thus doubles with every round trip until
// the connection, the server or the client is saturated.
#pragma once

#include <cstddef>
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

  bool is_idle() const noexcept { return in_flight_ == 0; }
  void widen() noexcept { ++window_; }

 private:
  // The number of renewals that are admitted at once, in arrival order. Redis executes this many in
  // about a millisecond.
  static constexpr std::size_t kInitialWindow = 64;

  void admit();

  std::multimap<Instant, Ticket*> waiting_;  // By the end of the lease.
  std::size_t in_flight_ = 0;
  std::size_t window_ = kInitialWindow;
};

}  // namespace holdfast
