#include "reports/check/context.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

namespace holdfast::check {
namespace {

void clear(Witness& witness) {
  std::vector<std::uint32_t> events = std::move(witness.events);
  events.clear();
  witness = Witness();
  witness.events = std::move(events);
}

}  // namespace

// Runs the check, unless the scenario does not declare the invariant or the history lacks the
// evidence that it needs. The first missing kind of evidence becomes the reason.
void CheckContext::run(const InvariantInfo& invariant) {
  current_ = &invariant;
  const history::Setup& setup = history.setup;
  const auto declares = [this](const auto& workload) { return is_declared_by(workload); };
  // A history from `holdfast serve` has either two leases or two critical sections.
  const Invariant served =
      setup.evidence.handle ? Invariant::lease_exclusion : Invariant::mutual_exclusion;
  const bool lacks_driver = setup.all_claim(std::not_fn(&history::LockClaims::records_crashes));
  const bool is_unwanted =
      invariant.needs(kApplication) ||
      (invariant.id == Invariant::handover && !setup.checks_handover) ||
      (invariant.needs(kDriver) && lacks_driver) ||
      (invariant.needs(kDeclaration) && std::ranges::none_of(setup.workloads, declares));

  if (setup.is_application() ? !setup.application.contains(invariant.name) : is_unwanted) {
    skip();
  } else if (setup.is_application() && result.jobs == 0) {
    finish(kNoJobRan);
  } else if (setup.world == history::World::serve && invariant.id != served) {
    finish("the clients were not observed");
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
    if (std::ranges::find(witnesses, late->rule, &Witness::rule) == late) continue;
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

  if (spare_.empty()) return witnesses.emplace_back();
  witnesses.push_back(std::move(spare_.back()));
  spare_.pop_back();
  clear(witnesses.back());
  return witnesses.back();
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

// Sets the state of the current finding: violated if it has a witness, and otherwise held or, given
// a reason, not checked.
void CheckContext::finish(std::string_view reason) {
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
  finish("not declared");
  finding.applies = finding.state == State::violated;
}

const Calm& CheckContext::calm() {
  if (!calm_) calm_.emplace(history);
  return *calm_;
}

Nanos CheckContext::held_until(const Grant& asking, Nanos at) {
  if (!holds_) {
    holds_.emplace();
    std::map<LockIndex, std::multiset<Nanos>> longest;
    for (const GrantIndex index : timeline.acquired) {
      const Grant& holder = grant(index);
      const Nanos end =
          std::max(holder.time_of(holder.release_called, timeline.end), holder.section.end);

      // The lock is full until the earliest end among the `permits` holds that last longest.
      auto& ends = longest[holder.lock];
      ends.insert(end);
      if (ends.size() > holder.setup->permits) ends.erase(ends.begin());
      const bool may_be_full = !ends.empty() && ends.size() == holder.setup->permits;
      const Nanos at_start = holder.returned.at;
      holds_->add(group_of(holder.lock),
                  {at_start, may_be_full ? std::max(at_start, *ends.begin()) : at_start});
    }
    holds_->build();
  }
  return holds_->latest_end(group_of(asking.lock), at);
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
