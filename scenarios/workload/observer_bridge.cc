#include "scenarios/workload/observer_bridge.h"

#include <algorithm>
#include <utility>

namespace holdfast::workload {

using history::Kind;

Duration request_timeout(const LockOptions& options) {
  using namespace std::chrono_literals;
  return options.request_timeout.value_or(std::clamp<Duration>(options.ttl / 20, 5ms, 250ms));
}

// The last try may start when the wait is all but over.
Duration ObserverBridge::acquire_bound(Duration wait) const {
  using namespace std::chrono_literals;
  return wait + answers_.acquire * request_timeout(options_) + 20ms;
}

Duration ObserverBridge::release_bound() const {
  using namespace std::chrono_literals;
  return options_.min_hold + answers_.release * request_timeout(options_) + 20ms;
}

void ObserverBridge::put(Kind kind, const LockEvent& event, std::int64_t a, std::int64_t b) {
  recorder_.record({kind, grant(event.acquisition), event.key, event.token, a, b});
}

// Each key can take one try, and those that were taken are released at the end.
void ObserverBridge::begin_all(Duration wait, std::size_t keys) {
  const Duration one_try = acquire_bound(Duration::zero());
  wait_ = wait + static_cast<int>(keys) * one_try + release_bound();
  all_ = true;
}

std::vector<ObserverBridge::Member> ObserverBridge::end_all() {
  all_ = false;
  return std::exchange(members_, {});
}

bool ObserverBridge::on_member_event(const LockEvent& event) {
  switch (event.kind) {
    case LockEvent::Kind::acquire_called:
      members_.push_back({event.acquisition, std::string(event.key)});
      return false;
    case LockEvent::Kind::acquire_failed:
      for (Member& member : members_) {
        if (member.acquisition == event.acquisition) member.outcome = event.acquire_outcome;
      }
      return true;
    default:
      break;
  }
  const bool ours = std::any_of(members_.begin(), members_.end(), [&](const Member& member) {
    return member.acquisition == event.acquisition;
  });
  if (!ours) return false;
  switch (event.kind) {
    case LockEvent::Kind::release_called:
      recorder_.forget_valid_until(grant(event.acquisition));
      return true;
    case LockEvent::Kind::release_sent:
      put(Kind::release_sent, event, 1);
      return true;
    case LockEvent::Kind::released:
      return true;
    default:
      return false;
  }
}

void ObserverBridge::on_event(const LockEvent& event) {
  if (all_ && on_member_event(event)) return;
  switch (event.kind) {
    case LockEvent::Kind::acquire_called:
    case LockEvent::Kind::attempt_sent:
    case LockEvent::Kind::quorum_counted:
    case LockEvent::Kind::validity_checked:
    case LockEvent::Kind::acquired:
      return on_acquire_event(event);
    case LockEvent::Kind::node_answered:  // the servers' own events say it better
    case LockEvent::Kind::node_unknown:
    case LockEvent::Kind::acquire_failed:  // acquire_returned says it
      return;
    default:
      return on_lease_event(event);
  }
}

void ObserverBridge::on_acquire_event(const LockEvent& event) {
  switch (event.kind) {
    case LockEvent::Kind::acquire_called:
      attempts_ = 0;
      return put(Kind::acquire_called, event, acquire_bound(wait_).count(), ttl_.count());
    case LockEvent::Kind::attempt_sent:
      return put(Kind::attempt_sent, event, ++attempts_);
    case LockEvent::Kind::quorum_counted:
      return put(Kind::quorum_counted, event);
    case LockEvent::Kind::validity_checked:
      return put(Kind::validity_checked, event, recorder_.true_time(event.valid_until),
                 event.renewal ? 1 : 0);
    default:  // acquired
      put(Kind::valid_until, event, recorder_.true_time(event.valid_until));
      return recorder_.watch_valid_until(grant(event.acquisition), event.key, event.valid_until);
  }
}

void ObserverBridge::on_lease_event(const LockEvent& event) {
  switch (event.kind) {
    case LockEvent::Kind::renewal_sent:
    case LockEvent::Kind::repair_sent:  // under a token of its own
      return put(Kind::renewal_sent, event);
    case LockEvent::Kind::renewed:
      put(Kind::renewed, event);
      [[fallthrough]];
    case LockEvent::Kind::valid_until_moved:
      put(Kind::valid_until, event, recorder_.true_time(event.valid_until));
      return recorder_.watch_valid_until(grant(event.acquisition), event.key, event.valid_until);
    case LockEvent::Kind::renewal_failed:
      return put(Kind::renewal_failed, event);
    case LockEvent::Kind::lost:
      recorder_.forget_valid_until(grant(event.acquisition));
      return put(Kind::loss_notified, event, static_cast<std::int64_t>(event.loss_reason));
    case LockEvent::Kind::release_called:
      recorder_.forget_valid_until(grant(event.acquisition));
      return put(Kind::release_called, event, release_bound().count());
    case LockEvent::Kind::release_sent:
      return put(Kind::release_sent, event, event.cleanup ? 1 : 0);
    case LockEvent::Kind::released:
      return put(Kind::release_returned, event, static_cast<std::int64_t>(event.release_outcome));
    default:
      return;
  }
}

}  // namespace holdfast::workload
