#include "reports/explain/chain.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>

#include "reports/check/record/effects.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

// Returns " until 17.100 s" or " and never resumed" for a pause, and "" for any other event.
std::string pause_end_text(const Record& record, EventIndex index) {
  if (!record.event(index).is(Kind::process_paused, Kind::node_paused)) return "";
  const EventIndex end = end_of_effect(record, index);
  return end == kNoEvent ? " and never resumed" : " until " + seconds(record.event(end).at);
}

// Says that the effect of a partition outlasted the partition itself, if that ended before the
// event `before`. Returns "" for any other effect.
std::string retransmission_text(const Record& record, EventIndex effect, EventIndex before) {
  if (!record.event(effect).is(Kind::link_down, Kind::replication_held)) return "";
  const std::uint32_t fault = fault_behind(record, effect);
  const auto end = std::min<std::size_t>(before, record.history.events.size());
  for (EventIndex i = effect; i < end; ++i) {
    const Event& e = record.event(i);
    if (!e.is(Kind::fault_ended) || e.fault_number() != fault) continue;
    if (e.drain_time() <= 0) break;
    return fmt::format("; the link healed at {}, but TCP's next retransmission was due only at {}",
                       seconds(e.at), seconds(e.at + e.drain_time()));
  }
  return "";
}

// Returns when a pause ended, rounded to the milliseconds that reports show, or -1 if it never did.
Nanos pause_end_ms(const Record& record, EventIndex pause) {
  const EventIndex end = end_of_effect(record, pause);
  return end == kNoEvent ? -1 : (record.event(end).at + 500'000) / 1'000'000;
}

// Returns true if one sentence can describe both events, because they differ only in their target
// and are so close in time that a reader sees them as one.
bool can_merge(const Record& record, EventIndex first, EventIndex second) {
  const std::uint32_t split = split_behind(record, first);
  if (split != split_behind(record, second)) return false;
  if (split != 0) return true;

  constexpr Nanos kMergeWindow = 100'000'000;
  const Event& a = record.event(first);
  const Event& b = record.event(second);
  if (a.kind != b.kind || b.at - a.at >= kMergeWindow) return false;

  if (a.is(Kind::replication_held)) return true;
  if (a.changes_clock()) return a.node != 0 && b.node != 0 && a.clock_change() == b.clock_change();
  if (a.is(Kind::fault_fired)) return a.symptom() == b.symptom();
  if (a.is(Kind::link_down)) return a.link_failure() == b.link_failure();

  // The note of a crash is the library's error.
  if (record.history.notes.at(a.note) != record.history.notes.at(b.note)) return false;
  if (a.is(Kind::process_crashed, Kind::node_crashed)) return true;
  if (a.is(Kind::process_paused) && a.pause_scope() != b.pause_scope()) return false;
  return a.is(Kind::process_paused, Kind::node_paused) &&
         pause_end_ms(record, first) == pause_end_ms(record, second);
}

// Formats fault numbers as "F1, F2 and F5".
std::string numbered(const std::set<std::uint32_t>& faults) {
  constexpr std::size_t kMaxListed = 12;
  std::vector<std::string> names;
  for (const std::uint32_t fault : faults) {
    if (names.size() < kMaxListed) names.push_back(fmt::format("F{}", fault));
  }
  if (faults.size() > kMaxListed) names.push_back(grouped(faults.size() - kMaxListed) + " more");
  return listed(names);
}

// Lists faults after a label. Descriptions are included for up to two faults. Returns "" for an
// empty list.
std::string labelled_faults(const Record& record, const std::string& what,
                            const std::set<std::uint32_t>& faults) {
  if (faults.empty()) return "";
  if (faults.size() > 2) return what + numbered(faults);
  std::string text = what + fault_name(record.history, *faults.begin());
  if (faults.size() > 1) text += "; " + fault_name(record.history, *faults.rbegin());
  return text;
}

// Names what an effect hit: a node, a client, or a link such as "A-n1".
std::string target_of(const Record& record, EventIndex index) {
  const Event& e = record.event(index);
  if (e.is(Kind::link_down)) return record.actor(e.actor) + "-" + record.node(e.node);
  return e.node != 0 ? record.node(e.node) : record.actor(e.actor);
}

}  // namespace

Chain::Chain(const Record& record, RedundantFaults redundant_faults, EventIndex since,
             Diagnosis found)
    : diagnosis(std::move(found)),
      record_(record),
      redundant_faults_(std::move(redundant_faults)),
      since_(since) {
  mark_decisive(diagnosis.event);
  add(diagnosis.event, weight::kFiller);

  // Add the clock changes that the excuse refers to, unless a replay has shown them to be needless.
  const bool blames_clients = blames(Excuse::wall_clock, Excuse::client_clock);
  for (const EventIndex index : record.disruptions) {
    const Event& change = record.event(index);
    const bool is_blamed = change.node != 0 ? blames(Excuse::server_clock) : blames_clients;
    if (is_blamed && change.changes_clock() && change.clock_change() != 0 &&
        index < diagnosis.event) {
      add_effect(index, weight::kFault);
    }
  }
}

// Adds the step. An event has at most one step, so a second one competes with the first.
void Chain::add(Step step) {
  const auto known = std::ranges::find(steps_, step.event, &Step::event);
  if (known == steps_.end()) {
    steps_.push_back(std::move(step));
    return limit_repetitions(record_.event(steps_.back().event));
  }

  // Prefer the step that names a fault, and then the one with the higher weight. Whichever step
  // stays gets the higher of the two weights.
  const auto rank = [](const Step& one) { return std::pair(!one.faults.empty(), one.weight); };
  const int weight = std::max(known->weight, step.weight);
  if (rank(step) > rank(*known)) *known = std::move(step);
  known->weight = weight;
}

// Removes the least important step if three events have the same kind, client and node as `added`.
// Otherwise, recurring effects and renewals would crowd out all other steps. The decisive step and
// the injections of faults are exempt.
void Chain::limit_repetitions(const Event& added) {
  constexpr std::size_t kMaxRepetitions = 2;
  if (added.is(Kind::fault_fired)) return;

  std::vector<std::pair<int, EventIndex>> alike;  // Weights and events.
  for (const Step& known : steps_) {
    const Event& e = record_.event(known.event);
    const bool same = e.kind == added.kind && e.actor == added.actor && e.node == added.node;
    if (same && known.event != decisive_) alike.emplace_back(known.weight, known.event);
  }

  if (alike.size() <= kMaxRepetitions) return;
  steps_.erase(std::ranges::find(steps_, std::ranges::min(alike).second, &Step::event));
}

void Chain::mark_decisive(EventIndex event) {
  if (event >= record_.history.events.size()) return;
  rely_on(event);
  decisive_ = event;
}

void Chain::rely_on(EventIndex effect) { relied_on_.insert(fault_behind(record_, effect)); }

void Chain::add(EventIndex event, int weight, std::string text) {
  if (event >= record_.history.events.size()) return;
  add(Step{event, weight, std::move(text)});
}

void Chain::add(EventIndex event, int weight) {
  if (event >= record_.history.events.size()) return;
  add(Step{event, weight, describe(record_, record_.event(event))});
}

// Adds a mergeable step, unless the effect was unnecessary or had ended before the finding's
// grants.
void Chain::add_effect(EventIndex effect, int weight) {
  if (effect >= record_.history.events.size()) return;
  if (is_unnecessary(effect) || end_of_effect(record_, effect) < since_) return;

  const std::uint32_t fault = fault_behind(record_, effect);
  Step step{effect, weight,
            describe(record_, record_.event(effect)) + pause_end_text(record_, effect)};
  if (fault != 0) step.faults.insert(fault);
  if (record_.is_split(fault)) step.text = "the network was partitioned";
  step.text += retransmission_text(record_, effect, diagnosis.event);
  step.names_faults = true;
  step.targets.push_back(target_of(record_, effect));
  add(std::move(step));
}

void Chain::add_effects(const std::vector<EventIndex>& effects, int weight, std::string text) {
  if (std::ranges::all_of(effects, [this](EventIndex i) { return is_unnecessary(i); })) return;
  std::set<std::uint32_t> faults;
  for (const EventIndex effect : effects) {
    if (const std::uint32_t fault = fault_behind(record_, effect)) faults.insert(fault);
  }

  // The links of a split share one step.
  if (faults.size() == 1 && split_behind(record_, effects.front()) != 0) {
    rely_on(effects.front());
    return add_effect(effects.front(), weight);
  }
  relied_on_.insert(faults.begin(), faults.end());
  Step step{effects.front(), weight, std::move(text), faults, true};
  std::erase_if(step.faults, [this](std::uint32_t fault) { return is_redundant(fault); });
  add(std::move(step));
}

bool Chain::is_redundant(std::uint32_t fault) const {
  return redundant_faults_ && std::ranges::binary_search(redundant_faults_->faults, fault);
}

bool Chain::is_unnecessary(EventIndex effect) const {
  return is_redundant(fault_behind(record_, effect)) ||
         (redundant_faults_ && std::ranges::binary_search(redundant_faults_->clocks, effect));
}

void Chain::add_faults(const std::vector<history::ActorId>& clients, EventIndex end) {
  for (EventIndex i = 0; i < end && i < record_.history.events.size(); ++i) {
    const Event& e = record_.event(i);
    const bool is_reset = e.is(Kind::connection_lost) && fault_behind(record_, i) != 0;
    if ((!is_effect(e) && !is_reset) || e.is(Kind::node_promoted)) continue;

    // A server's or an initial clock error that the diagnosis blames has its step already.
    const bool is_unproven = (e.changes_clock() && (e.node != 0 || e.at == 0)) ||
                             (are_servers_spared_ && record_.stores_locks(e.node));
    const bool is_involved = e.actor == 0 ? e.node != 0 : contains(clients, e.actor);
    if (is_involved && (redundant_faults_ || !is_unproven)) add_effect(i, weight::kIndirect);
  }
}

// Makes sure that the explanation accounts for every fault injected before `end`. A fault that no
// step names gets its own step if replays showed it to be necessary, and is dismissed otherwise.
void Chain::add_remaining_faults(EventIndex violation, EventIndex end) {
  // Only replays can tell whether an initial clock offset or drift matters.
  const bool replayed = redundant_faults_.has_value();
  if (replayed) {
    for (const EventIndex clock : initial_clocks(record_)) add_effect(clock, weight::kIndirect);
  }

  // Collect the injections of each fault that no step names.
  std::map<std::uint32_t, std::vector<EventIndex>> injections;
  for (const EventIndex i : record_.faults) {
    const Event& e = record_.event(i);
    if (i >= end || !e.is(Kind::fault_fired) || e.fault_number() <= 0) continue;
    injections[static_cast<std::uint32_t>(e.fault_number())].push_back(i);
  }
  for (const Step& step : steps_) {
    for (const std::uint32_t fault : step.faults) injections.erase(fault);
  }

  for (const auto& [fault, events] : injections) {
    // Removing a recurring fault shifts the whole run, so a replay does not prove it necessary.
    const EventIndex fired = events.front();
    const bool necessary = replayed && !is_redundant(fault) && events.size() == 1;
    // A fault between two servers has no other event that add_faults() could show.
    const Event& e = record_.event(fired);
    const bool is_unrefuted = !replayed && !are_servers_spared_ && e.actor == 0 && e.peer() != 0;
    if ((necessary || is_unrefuted) && fired < violation) {
      Step step{fired, weight::kUnexplainedFault, describe(record_, e), {fault}};
      step.targets.push_back(fmt::format("F{}", fault));
      add(std::move(step));
    } else {
      dismissed_.insert(fault);
    }
  }
}

// Appends the responsible faults to a step's text: "(F1: pause A for 15 s)" or "(F1 and F2)".
CausalStep Chain::cause(const Step& step, bool is_brief) const {
  const std::uint32_t fault = step.faults.empty() ? 0 : *step.faults.begin();
  std::string text = step.text;
  if (step.names_faults && !step.faults.empty()) {
    const bool is_one = step.faults.size() == 1 && !is_brief;
    text +=
        fmt::format(" ({})", is_one ? fault_name(record_.history, fault) : numbered(step.faults));
  }
  return {record_.event(step.event).at, std::move(text), step.event, fault};
}

// Makes `first` also cover the target and the faults of `next`.
void Chain::absorb(Step& first, Step& next) const {
  first.weight = std::max(first.weight, next.weight);
  first.faults.merge(next.faults);
  if (split_behind(record_, first.event) != 0) {
    if (next.event == decisive_) first.event = decisive_;
    return;
  }

  if (contains(first.targets, next.targets.front())) return;
  first.targets.push_back(next.targets.front());

  const Event& e = record_.event(first.event);
  if (e.is(Kind::fault_fired)) {
    first.text = fmt::format("faults {}: {}, and similar", numbered(first.faults),
                             record_.history.fault_text.at(*first.faults.begin()));
  } else {
    first.text =
        describe_several(record_.history, e, first.targets) + pause_end_text(record_, first.event);
  }
}

// Returns the steps in event order. Similar steps are merged into the first of them.
std::vector<Chain::Step> Chain::merged() const {
  std::vector<Step> all = steps_;
  std::ranges::sort(all, {}, &Step::event);

  std::vector<Step> result;
  for (Step& step : all) {
    const auto similar = std::ranges::find_if(result, [&](const Step& earlier) {
      return !earlier.targets.empty() && !step.targets.empty() &&
             can_merge(record_, earlier.event, step.event);
    });
    if (similar == result.end()) {
      result.push_back(std::move(step));
    } else {
      absorb(*similar, step);
    }
  }
  return result;
}

// Lists the faults that no kept step names, as in "other faults: F2; not needed for the violation:
// F3". Returns "" if there are none.
std::string Chain::other_faults(const std::vector<Step>& dropped,
                                const std::vector<Step>& kept) const {
  // Take the dismissed faults, and those of important steps for which there was no room.
  std::set<std::uint32_t> unnamed = dismissed_;
  for (const Step& step : dropped) {
    if (step.weight > weight::kContext) unnamed.insert(step.faults.begin(), step.faults.end());
  }
  for (const Step& step : kept) {
    for (const std::uint32_t fault : step.faults) unnamed.erase(fault);
  }

  // Omit a fault that replays found redundant but that some text blames, because calling it "not
  // needed" would contradict that text.
  std::set<std::uint32_t> others, not_needed;
  for (const std::uint32_t fault : unnamed) {
    if (!is_redundant(fault)) others.insert(fault);
    if (is_redundant(fault) && !relied_on_.contains(fault)) not_needed.insert(fault);
  }
  return labelled_faults(record_, "other faults: ", others) +
         (others.empty() || not_needed.empty() ? "" : "; ") +
         labelled_faults(record_, "not needed for the violation: ", not_needed);
}

// Selects the most important steps, and returns them in chronological order.
Chain::Result Chain::build() const {
  // Rank the steps by weight, and then by age. The decisive step comes first.
  std::vector<Step> kept = merged();
  for (Step& step : kept) {
    if (step.event == decisive_) step.weight = weight::kViolation + 1;
  }
  std::ranges::sort(kept, {}, [](const Step& step) { return std::pair(-step.weight, step.event); });

  // Keep up to kMaxSteps. Fillers are used only to reach kMinSteps.
  std::size_t important = 0;
  while (important < kept.size() && kept[important].weight > weight::kFiller) ++important;
  const std::size_t count = std::min(kept.size(), std::clamp(important, kMinSteps, kMaxSteps));
  const std::vector<Step> dropped(kept.begin() + static_cast<std::ptrdiff_t>(count), kept.end());
  kept.resize(count);
  Result result{{}, other_faults(dropped, kept), kept.empty() ? CausalStep() : cause(kept.front())};

  // A clock change is recorded after the expiry that it causes. Show the cause first.
  std::ranges::sort(kept, {}, [this](const Step& step) {
    const Event& e = record_.event(step.event);
    return std::tuple{e.at, e.changes_clock() ? 0 : 1, step.event};
  });
  result.causes.reserve(kept.size());
  std::set<std::uint32_t> described;  // The groups of a split are listed only once.
  for (const Step& step : kept) {
    const bool names_split = step.faults.size() == 1 && record_.is_split(*step.faults.begin());
    const bool is_repeated = names_split && !described.insert(*step.faults.begin()).second;
    result.causes.push_back(cause(step, is_repeated));
  }
  return result;
}

}  // namespace holdfast::report
