#include "reports/check/context.h"

#include <tuple>
#include <utility>

#include "reports/check/contract/leases.h"
#include "reports/check/contract_input.h"

namespace holdfast::check {
namespace {

// Returns the invariant under which reports list a breach.
Invariant invariant_of(const contract::Breach& breach) {
  using enum contract::Clause;
  switch (breach.clause) {
    case two_holders:
      return Invariant::mutual_exclusion;
    case extended_after_loss:
    case loss_not_reported:
      return Invariant::loss_notification;
    case granted_after_expiry:
      return Invariant::validity;
    case unordered_tokens:
      return Invariant::token_order;
    case lost_undisturbed:
    case extend_failed:
    case reentry_failed:
    case release_failed:
      return Invariant::undisturbed_hold;
    case refused:
    case stalled_waiter:
    case gives_up_early:
      return breach.excuse == contract::Excuse::slow_handover ? Invariant::handover
                                                              : Invariant::progress;
    case unbounded_call:
      return Invariant::bounded_calls;
    case library_crash:
      return Invariant::library_crash;
    case none:
      break;
  }
  HOLDFAST_UNREACHABLE();
}

}  // namespace

void CheckContext::apply_contract() {
  read_contract_input(history, timeline, workspace.calls);
  breaches_ = judge(workspace.calls);
}

// Marks the invariant's own witness of the same two holders, or else adds one.
void CheckContext::add_breach(const contract::Breach& breach) {
  const Grant& harmed = grant(breach.turn == nullptr ? 0 : breach.turn->id);
  const Grant& rival = grant(breach.rival == nullptr ? 0 : breach.rival->id);
  std::vector<Witness>& witnesses = result[current_->id].witnesses;
  const auto known = std::ranges::find_if(witnesses, [&](const Witness& one) {
    return rival.id != 0 && one.clause == contract::Clause::none && one.second_grant == rival.id &&
           (one.first_grant == harmed.id || rival.setup->permits > 1);
  });
  const bool is_new = known == witnesses.end();
  Witness& witness = is_new ? add_violation(harmed.index, rival.index) : *known;
  witness.clause = breach.clause;
  witness.excuse = breach.excuse;
  if (!is_new) return;

  const contract::Call* const call = breach.call;
  witness.first = call == nullptr
                      ? harmed.section
                      : Interval{call->begin, workspace.calls.end_of(*breach.turn, *call)};
  witness.second = rival.section;
  witness.overlap = breach.time;

  if (breach.clause == contract::Clause::two_holders) {
    if (harmed.window_known && rival.window_known) witness.blame = Blame::lock_unsafe;
    for (const GrantIndex index : timeline.of_lock[rival.lock].acquired) {
      const Grant& holder = grant(index);
      if (witness.events.size() > rival.setup->permits || index == rival.index) break;
      if (holder.section.end > breach.time.begin) add_event(witness, holder.returned.event);
    }
    return;
  }

  // Add the events of the call, or else those at the time of the harm.
  if (harmed.returned.at > breach.time.end) witness.events.clear();
  for (const Nanos at : {call == nullptr ? breach.time.begin : call->begin, breach.time.end}) {
    for (const Event& one : std::ranges::equal_range(history.events, at, {}, &Event::at)) {
      using enum Kind;
      const bool is_crash = one.is(process_crashed) && one.uncaught_error();
      const bool is_of_call = one.is(acquire_called, renewal_sent, renewed, renewal_failed,
                                     release_called, release_returned, loss_notified) ||
                              (one.is(held_returned) && one.reentry_failed());
      if (!is_crash && !(is_of_call && one.grant == harmed.id)) continue;
      add_event(witness, static_cast<EventIndex>(&one - history.events.data()));
      if (breach.clause == contract::Clause::library_crash) witness.first_actor = one.actor;
    }
  }
}

// Runs the check, unless the scenario does not declare the invariant or the history lacks the
// evidence that it needs. The first missing kind of evidence becomes the reason.
void CheckContext::run(const InvariantInfo& invariant) {
  current_ = &invariant;
  const history::Setup& setup = history.setup;
  const auto declares = [this](const auto& workload) { return is_declared_by(workload); };
  const bool lacks_driver = setup.all_claim(std::not_fn(&history::LockClaims::records_crashes));
  const bool is_unwanted =
      invariant.needs(kApplication) ||
      (invariant.id == Invariant::handover && !setup.checks_handover) ||
      (invariant.needs(kDriver) && lacks_driver) ||
      (invariant.needs(kDeclaration) && std::ranges::none_of(setup.workloads, declares));

  if (setup.is_application() ? !setup.application.contains(invariant.name) : is_unwanted) {
    skip();
  } else if (setup.is_application() && result.jobs == 0 &&
             invariant.id != Invariant::keeps_working) {
    finish(kNoJobRan);
  } else if (invariant.needs(kServerKeys) && !setup.evidence.server_keys) {
    finish(setup.evidence.key_gap);
  } else if (invariant.needs(kLeaseEvents) && !setup.evidence.handle) {
    finish("no record of the clients' leases");
  } else if (invariant.needs(kAccessLog) && !setup.evidence.resource) {
    finish("no record of what the resource accepted");
  } else {
    invariant.check(*this);
  }
  HOLDFAST_CHECK(current_ == nullptr);  // Every check function must call finish().
}

void CheckContext::keep_earliest(std::vector<Witness>& witnesses) {
  std::ranges::sort(witnesses, {}, [](const Witness& witness) {
    return std::tie(witness.overlap.begin, witness.events);
  });

  // A rule that is violated all the time must not crowd out the others.
  for (std::size_t i = witnesses.size(); i-- > kMaxWitnesses;) {
    const auto late = witnesses.begin() + static_cast<std::ptrdiff_t>(i);
    const auto kind = [](const Witness& one) {
      return std::tuple(one.rule, one.clause, one.excuse);
    };
    if (std::ranges::find(witnesses, kind(*late), kind) == late) continue;
    spare_.push_back(std::move(*late));
    witnesses.erase(late);
  }
}

// Appends an empty witness to the current finding.
Witness& CheckContext::add_violation() {
  // The caller has filled in the previous witness by now. Count it, and trim the list in batches.
  auto& witnesses = result[current_->id].witnesses;
  if (!witnesses.empty()) violators_.push_back(witnesses.back().first_grant);
  if (witnesses.size() >= 2 * kMaxWitnesses) keep_earliest(witnesses);

  Witness& witness = witnesses.emplace_back();
  if (spare_.empty()) return witness;
  witness.events = std::move(spare_.back().events);
  witness.events.clear();
  spare_.pop_back();
  return witness;
}

// Appends a witness that names the clients, the lock and the acquire events of the grants.
Witness& CheckContext::add_violation(GrantIndex first, GrantIndex second) {
  Witness& witness = add_violation();
  const Grant& a = grant(first);
  witness.first_actor = a.actor;
  witness.first_grant = a.id;
  if (a.lock != kNoLock) witness.resource = lock(a.lock).resource;
  add_event(witness, a.returned.event);

  if (second == 0) return witness;
  const Grant& b = grant(second);
  witness.second_actor = b.actor;
  witness.second_grant = b.id;
  add_event(witness, b.returned.event);
  return witness;
}

Witness& CheckContext::add_violation_at(EventIndex index, GrantIndex first, GrantIndex second) {
  Witness& witness = first != 0 ? add_violation(first, second) : add_violation();
  witness.first_actor = event(index).actor;
  witness.overlap = {event(index).at, event(index).at};
  add_event(witness, index);
  return witness;
}

void CheckContext::add_false_result(GrantIndex caller, Moment called, Moment returned) {
  Witness& witness = add_violation(caller, 0);
  witness.first = {called.at, returned.at};
  witness.overlap = {returned.at, returned.at};
  add_event(witness, called.event);
  add_event(witness, returned.event);
}

// Sets the state of the current finding: violated if it has a witness, and otherwise held or, given
// a reason, not checked.
void CheckContext::finish(std::string_view reason) {
  for (const contract::Breach& breach : breaches_) {
    if (invariant_of(breach) == current_->id) add_breach(breach);
  }

  Finding& finding = result[std::exchange(current_, nullptr)->id];
  finding.applies = true;
  finding.why.clear();
  finding.violations = 0;

  if (!finding.witnesses.empty()) {
    finding.state = State::violated;

    // Violations with the same first grant count once. Those without a grant all count.
    violators_.push_back(finding.witnesses.back().first_grant);
    std::ranges::sort(violators_);
    const auto repeats =
        std::ranges::unique(violators_, [](GrantId a, GrantId b) { return a == b && a != 0; });
    finding.violations = violators_.size() - repeats.size();
    violators_.clear();
    keep_earliest(finding.witnesses);
    return;
  }

  finding.state = reason.empty() ? State::held : State::not_checked;
  finding.why = reason;
}

void CheckContext::skip() {
  Finding& finding = result[current_->id];
  std::erase_if(breaches_, [this](const auto& one) { return invariant_of(one) == current_->id; });
  finish("not declared");
  finding.applies = false;
}

bool CheckContext::is_disturbed(const Grant& of, Interval time) const {
  const contract::Run& calls = workspace.calls;
  const contract::Turn* const turn = find_turn(calls, of);
  if (turn == nullptr) return true;
  return std::ranges::any_of(calls.faults, [&](const contract::Fault& fault) {
    // low_latency rules out Sentinel and Cluster. A replica that lags then hinders no client.
    if (fault.is(contract::Fault::Type::replication) && history.setup.low_latency) return false;
    return hinders(fault, *turn) && fault.touches({time.begin - calls.reconnect, time.end});
  });
}

bool CheckContext::is_in_use(ActorId client, LockIndex index, Nanos at, Nanos grace) {
  const auto key = [this](ActorId actor, LockIndex of) {
    return OverlapIndex::key_of(history.setup.process_of(actor), of);
  };
  if (!uses_) {
    uses_.emplace();
    for (const GrantIndex call : timeline.calls) {
      const Grant& user = grant(call);
      uses_->add(key(user.actor, user.lock),
                 {user.called.at, user.time_of(user.finished(), timeline.end)});
    }
    uses_->build();
  }
  return uses_->latest_end(key(client, index), at + 1) >= at - grace;
}

void add_event(Witness& witness, EventIndex event) {
  if (event == kNoEvent) return;
  auto& events = witness.events;
  const auto place = std::lower_bound(events.begin(), events.end(), event);
  if (place == events.end() || *place != event) events.insert(place, event);
}

bool has_write_during_lease(const CheckContext& context) {
  return std::ranges::any_of(context.timeline.key_writes, [&](const KeyWrite& write) {
    return write.next != 0 && context.event(write.event).call() == history::Call::lease;
  });
}

std::string format_instant(history::Nanos at) {
  const history::Nanos ms = (at + 500'000) / 1'000'000;
  const std::string fraction = std::to_string(1000 + ms % 1000);
  return std::to_string(ms / 1000) + "." + fraction.substr(1) + " s";
}

std::string format_seconds(history::Nanos length) {
  // Rounds up without overflow, because a history file may contain any number.
  std::string digits = std::to_string(length / kSecond + (length % kSecond > 0 ? 1 : 0));
  for (std::size_t at = digits.size(); at > 3;) digits.insert(at -= 3, ",");
  return digits + " s";
}

}  // namespace holdfast::check
