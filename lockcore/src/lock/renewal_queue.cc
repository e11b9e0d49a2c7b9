#include "lockcore/src/lock/renewal_queue.h"

namespace holdfast {

RenewalQueue::Ticket::Ticket(RenewalQueue& queue, Instant valid_until, Signal& changed)
    : queue_(queue), changed_(changed), position_(queue.waiting_.emplace(valid_until, this)) {
  queue_.admit();
}

RenewalQueue::Ticket::~Ticket() {
  if (admitted_) {
    --queue_.in_flight_;
  } else {
    queue_.waiting_.erase(position_);
  }
  queue_.admit();
}

void RenewalQueue::admit() {
  while (!waiting_.empty() && in_flight_ < window_) {
    Ticket& next = *waiting_.extract(waiting_.begin()).mapped();
    ++in_flight_;
    next.admitted_ = true;
    next.changed_.notify();
  }
  if (is_idle()) window_ = initial_window_;
}

}  // namespace holdfast
