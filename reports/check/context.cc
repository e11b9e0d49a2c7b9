#include "reports/check/context.h"

#include <ranges>
#include <tuple>
#include <utility>

#include "reports/check/contract/leases.h"
#include "reports/check/index/contract_input.h"
#include "reports/check/record/application_harm.h"

namespace holdfast::check {
namespace {

// Makes the error of a `library-crash` the finding's last event, which gives the finding its name.
// In the same instant, the call that the error ends may return, and other processes may fail.
void add_uncaught_error(const history::History& history, const contract::Breach& breach,
                        Finding& finding) {
  for (const Event& one :
       std::ranges::equal_range(history.events, breach.time.end, {}, &Event::at)) {
    const bool is_of_process = breach.turn == nullptr || one.actor == breach.turn->process;
    if (!one.is_uncaught_error() || !is_of_process) continue;

    const auto error = static_cast<EventIndex>(&one - history.events.data());
    std::erase_if(finding.events, [&](EventIndex index) { return index > error; });
    add_event(finding, error);
    finding.first_actor = one.actor;
  }
}

}  // namespace

void CheckContext::apply_contract() {
  read_contract_input(history, timeline, workspace.calls);
  breaches_ = judge(workspace.calls);
}

// Records that `later` got a lock while `earlier` was in its critical section. If their locks
// differ, neither lock has failed its caller.
void CheckContext::add_overlap(const contract::Breach& breach, const Grant& earlier,
                               const Grant& later) {
  const bool knew_of_loss = later.section.empty() && !later.left_at_once();
  if (knew_of_loss && is_design_limit(breach.excuse)) return;

  Finding& finding = add_violation(earlier.index, later.index);
  finding.resource = common_resource(*earlier.setup, *later.setup);
  finding.first = earlier.section;
  finding.second = later.section;
  finding.overlap = breach.time;
  if (earlier.lock == later.lock) {
    finding.harmed = Property::mutual_exclusion;
    finding.excuse = breach.excuse;
    finding.leases_overlap = earlier.window_known && later.window_known &&
                             earlier.window.end > breach.time.begin &&
                             (!later.window.empty() || later.left_at_once());
  }

  // Add the latest other holders of a semaphore.
  for (const GrantIndex index : timeline.of_lock[later.lock].acquired | std::views::reverse) {
    if (finding.events.size() > later.setup->permits) break;
    const Grant& holder = grant(index);
    if (holder.returned.at > breach.time.begin || holder.section.end <= breach.time.begin) continue;
    add_event(finding, holder.returned.event);
    finding.overlap.end = std::min(finding.overlap.end, holder.section.end);
  }
  for (const EventIndex end : {earlier.window_end, earlier.section_end, later.section_end}) {
    add_event(finding, end);
  }
}

// Records a breach of the contract as a finding. If the current check has already reported the same
// two holders, completes that finding instead of adding another.
void CheckContext::add_breach(const contract::Breach& breach) {
  const Grant& harmed = grant(breach.turn == nullptr ? 0 : breach.turn->id);
  const Grant& rival = grant(breach.rival == nullptr ? 0 : breach.rival->id);
  if (breach.check == Check::mutual_exclusion) return add_overlap(breach, harmed, rival);

  std::vector<Finding>& findings = result[current_->id].findings;
  const auto known = std::ranges::find_if(findings, [&](const Finding& one) {
    return rival.id != 0 && one.harmed == Property::none && one.second_grant == rival.id &&
           one.first_grant == harmed.id;
  });
  const bool is_new = known == findings.end();

  // token-order knows the exact order of the grants. A design limit only excuses its result.
  if (is_new && rival.id != 0 && is_design_limit(breach.excuse)) return;
  Finding& finding = is_new ? add_violation(harmed.index, rival.index) : *known;
  finding.harmed = property_of(breach.check);
  finding.excuse = breach.excuse;
  if (!is_new) return;

  const contract::Call* const call = breach.call;
  finding.first = call == nullptr
                      ? harmed.section
                      : Interval{call->begin, workspace.calls.end_of(*breach.turn, *call)};
  finding.second = rival.section;
  finding.seen = breach.seen;
  if (call != nullptr) finding.harmed_call = breach.turn->kind_of(*call);
  finding.overlap = breach.time;

  // Add the events of the call, or else those at the time of the harm.
  if (harmed.returned.at > breach.time.end) finding.events.clear();
  if (breach.check == Check::library_crash) {
    add_uncaught_error(history, breach, finding);
    return;
  }
  for (const Nanos at : {call == nullptr ? breach.time.begin : call->begin, breach.time.end}) {
    for (const Event& one : std::ranges::equal_range(history.events, at, {}, &Event::at)) {
      using enum Kind;
      const bool is_crash = one.is_uncaught_error();
      const bool is_of_call = one.is(acquire_called, renewal_sent, renewed, renewal_failed,
                                     release_called, release_returned, loss_notified) ||
                              (one.is(held_returned) &&
                               (one.reentry_failed() || breach.seen == Cause::held_after_loss));
      if (!is_crash && !(is_of_call && one.grant == harmed.id)) continue;
      add_event(finding, static_cast<EventIndex>(&one - history.events.data()));
    }
  }
}

// Decides whether a finding that the contract did not report, such as wrong data, harmed a caller,
// and which fault excuses it.
void CheckContext::judge_damage(Finding& finding) const {
  const history::Setup& setup = history.setup;
  if (setup.is_application()) {
    finding.harmed = harm_to_application(report::Record(history), finding);
    return;
  }
  if (finding.harmed != Property::none || finding.check == Check::non_owner_write) return;

  // A scenario without locks tests a data store, which must reject an outdated write by itself.
  if (!setup.evidence.resource && setup.locks.empty()) {
    finding.harmed = property_of(finding.check);
    finding.seen = Cause::unchecked_write;
    finding.excuse = data_loss(workspace.calls, {0, finding.overlap.end});
  }

  // If the same two holders also violated mutual exclusion, copy the verdict of that finding. The
  // overlaps of a semaphore differ only in their last holder.
  const bool is_semaphore = finding.check == Check::lease_exclusion &&
                            lock(timeline.lock_of(finding.resource)).permits > 1;
  const auto holders = [&](const Finding& one) {
    return std::minmax({is_semaphore ? 0 : one.first_grant, one.second_grant});
  };
  const std::vector<Finding>& overlaps = result[Check::mutual_exclusion].findings;
  if (const auto same = std::ranges::find(overlaps, holders(finding), holders);
      same != overlaps.end()) {
    finding.harmed = same->harmed;
    finding.excuse = same->excuse;
  }
}

// Runs the check, unless the scenario does not declare the check or the history lacks the
// evidence that it needs. The first missing kind of evidence becomes the reason.
void CheckContext::run(const CheckInfo& check) {
  current_ = &check;
  const history::Setup& setup = history.setup;
  const auto declares = [this](const auto& workload) { return is_declared_by(workload); };
  const bool lacks_driver = setup.all_claim(std::not_fn(&history::LockClaims::records_crashes));
  const bool is_unwanted =
      check.needs(kApplication) || (check.id == Check::slow_handover && !setup.checks_handover) ||
      (check.needs(kDriver) && lacks_driver) ||
      (check.needs(kDeclaration) && std::ranges::none_of(setup.workloads, declares));

  if (setup.is_application() ? !setup.application.contains(check.name) : is_unwanted) {
    result[check.id] = {.why = "not declared", .applies = false};
    current_ = nullptr;
  } else if (setup.is_application() && result.jobs == 0 && check.id != Check::keeps_working) {
    finish(kNoJobRan);
  } else if (check.needs(kServerKeys) && !setup.evidence.server_keys) {
    finish(setup.evidence.key_gap);
  } else if (check.needs(kLeaseEvents) && !setup.evidence.handle) {
    finish("no record of the clients' leases");
  } else if (check.needs(kAccessLog) && !setup.evidence.resource) {
    finish("no record of what the resource accepted");
  } else {
    check.find(*this);
  }
  HOLDFAST_CHECK(current_ == nullptr);  // Every check function must call finish().
}

void CheckContext::keep_earliest(std::vector<Finding>& findings) {
  std::ranges::sort(findings, {}, [](const Finding& finding) {
    return std::tie(finding.overlap.begin, finding.events);
  });

  // Keep the earliest kMaxFindings, and also the earliest finding of each kind, so that a frequent
  // kind of violation cannot crowd out the others.
  for (std::size_t i = findings.size(); i-- > kMaxFindings;) {
    const auto late = findings.begin() + static_cast<std::ptrdiff_t>(i);
    const auto kind = [](const Finding& one) {
      return std::tuple(one.seen, one.harmed, one.harmed_call, one.excuse);
    };
    if (std::ranges::find(findings, kind(*late), kind) == late) continue;
    spare_.push_back(std::move(*late));
    findings.erase(late);
  }
}

// Appends an empty finding to the current status.
Finding& CheckContext::add_violation() {
  // The caller has filled in the previous finding by now. Count it, and trim the list in batches.
  auto& findings = result[current_->id].findings;
  if (!findings.empty()) violators_.push_back(findings.back().first_grant);
  if (findings.size() >= 2 * kMaxFindings) keep_earliest(findings);

  Finding& finding = findings.emplace_back();
  finding.check = current_->id;
  if (spare_.empty()) return finding;
  finding.events = std::move(spare_.back().events);
  finding.events.clear();
  spare_.pop_back();
  return finding;
}

// Appends a finding that names the clients, the lock and the acquire events of the grants.
Finding& CheckContext::add_violation(GrantIndex first, GrantIndex second) {
  Finding& finding = add_violation();
  const Grant& a = grant(first);
  finding.first_actor = a.actor;
  finding.first_grant = a.id;
  if (a.lock != kNoLock) finding.resource = lock(a.lock).resource;
  add_event(finding, a.returned.event);

  if (second == 0) return finding;
  const Grant& b = grant(second);
  finding.second_actor = b.actor;
  finding.second_grant = b.id;
  add_event(finding, b.returned.event);
  return finding;
}

Finding& CheckContext::add_violation_at(EventIndex index, GrantIndex first, GrantIndex second) {
  Finding& finding = first != 0 ? add_violation(first, second) : add_violation();
  finding.first_actor = event(index).actor;
  finding.overlap = {event(index).at, event(index).at};
  add_event(finding, index);
  return finding;
}

Finding& CheckContext::add_violation_of_call(GrantIndex caller, LockCall call, Moment called,
                                             Moment returned) {
  Finding& finding = add_violation(caller, 0);
  finding.first = {called.at, returned.at};
  finding.overlap = {returned.at, returned.at};
  add_event(finding, called.event);
  add_event(finding, returned.event);
  finding.harmed_call = call;
  return finding;
}

// Sets the state of the current check: violated if it has a finding, and otherwise held or, given
// a reason, not checked.
void CheckContext::finish(std::string_view reason) {
  for (const contract::Breach& breach : breaches_) {
    if (breach.check == current_->id) add_breach(breach);
  }

  Status& status = result[std::exchange(current_, nullptr)->id];
  status.applies = true;
  status.why.clear();
  status.violations = 0;

  if (!status.findings.empty()) {
    status.state = State::violated;

    // Violations with the same first grant count once. Those without a grant all count.
    violators_.push_back(status.findings.back().first_grant);
    std::ranges::sort(violators_);
    const auto repeats =
        std::ranges::unique(violators_, [](GrantId a, GrantId b) { return a == b && a != 0; });
    status.violations = violators_.size() - repeats.size();
    violators_.clear();
    keep_earliest(status.findings);
    for (Finding& finding : status.findings) judge_damage(finding);
    return;
  }

  status.state = reason.empty() ? State::held : State::not_checked;
  status.why = reason;
}

bool CheckContext::has(contract::Needs needs, const Grant& of, Interval time) const {
  const contract::Turn* const turn = find_turn(workspace.calls, of);
  return turn != nullptr && contract::Conditions(workspace.calls).of(*turn).hold(needs, time);
}

bool CheckContext::is_disturbed(const Grant& of, Interval time) const {
  const contract::Run& calls = workspace.calls;
  const contract::Turn* const turn = find_turn(calls, of);
  if (turn == nullptr) return true;
  return std::ranges::any_of(calls.faults, [&](const contract::Fault& fault) {
    // low_latency implies that there is no Sentinel or Cluster. Without those, a replication fault
    // cannot hinder a client.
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

void add_event(Finding& finding, EventIndex event) {
  if (event == kNoEvent) return;
  auto& events = finding.events;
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
  const Nanos seconds = length / kSecond + (length % kSecond > 0 ? 1 : 0);
  return with_commas(static_cast<std::uint64_t>(seconds)) + " s";
}

std::string with_commas(std::uint64_t number) {
  std::string digits = std::to_string(number);
  for (std::size_t at = digits.size(); at > 3;) digits.insert(at -= 3, ",");
  return digits;
}

}  // namespace holdfast::check
