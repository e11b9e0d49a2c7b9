#include "reports/explain/absence.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "reports/explain/effects.h"
#include "reports/explain/failover.h"
#include "reports/explain/given.h"
#include "reports/explain/replicas.h"
#include "reports/explain/words.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;
using history::NodeId;

// How the grant's keys on some servers ended: one line for all that ended alike.
struct Ending {
  Kind kind = Kind::none;  // none: they never held it
  EventIndex event = kNoEvent;
  std::vector<const Holding*> held = {};
  std::vector<NodeId> nodes = {};
};

constexpr history::Nanos kAlike = 100'000'000;  // ended within this: one line

const Holding* last_holding(const Record& record, const Grant& grant, NodeId node,
                            EventIndex index) {
  const Holding* found = nullptr;
  for (const Holding& holding : record.holdings) {
    if (holding.node == node && holding.grant == grant.id && holding.set < index) found = &holding;
  }
  return found;
}

bool alike(const Record& record, const Ending& ending, const Holding* held) {
  if (held == nullptr || ending.kind == Kind::none) return held == nullptr && ending.held.empty();
  const Event& a = record.event(ending.event);
  const Event& b = record.event(held->end);
  return a.kind == b.kind && a.actor == b.actor && b.at - a.at < kAlike && a.at - b.at < kAlike;
}

std::vector<Ending> endings(const Record& record, const Grant& grant,
                            const std::vector<NodeId>& nodes, EventIndex index) {
  std::vector<Ending> all;
  for (const NodeId node : nodes) {
    const Holding* held = last_holding(record, grant, node, index);
    // Still there, or ended later than the question was asked.
    if (held != nullptr && (held->end == kNoEvent || held->end > index)) continue;
    auto it = std::find_if(all.begin(), all.end(),
                           [&](const Ending& e) { return alike(record, e, held); });
    if (it == all.end()) {
      all.push_back({});
      it = all.end() - 1;
      if (held != nullptr) {
        it->kind = record.event(held->end).kind;
        it->event = held->end;
      }
    }
    it->nodes.push_back(node);
    if (held != nullptr) {
      it->held.push_back(held);
      it->event = std::min(it->event, held->end);
    }
  }
  return all;
}

std::vector<std::string> names(const Record& record, const std::vector<NodeId>& nodes) {
  std::vector<std::string> texts;
  texts.reserve(nodes.size());
  for (const NodeId node : nodes) texts.push_back(node_name(record.history, node));
  return texts;
}

bool paused_between(const Record& record, history::ActorId actor, history::Nanos from,
                    history::Nanos to, bool watchdog, EventIndex& pause) {
  constexpr std::int64_t kWorkerAlone = 1;
  bool paused = false;
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.actor != actor) continue;
    if (e.at >= to) break;
    if (e.kind == Kind::process_paused) {
      if (watchdog && e.a == kWorkerAlone) continue;  // that renews all the same
      paused = true;
      pause = i;
    } else if (e.kind == Kind::process_resumed && e.at <= from) {
      paused = false;
    }
  }
  return paused;
}

bool runs_again(const Record& record, EventIndex pause, EventIndex end) {
  for (EventIndex i = pause; i < end; ++i) {
    const Event& e = record.event(i);
    if (e.kind == Kind::process_resumed && e.actor == record.event(pause).actor) return true;
  }
  return false;
}

bool gave_up(const Record& record, const Grant& grant, EventIndex before) {
  return grant.loss_notified < before &&
         loss_reason_name(record.event(grant.loss_notified).a) == "max_hold";
}

// What made the servers' clocks run ahead of the one by which the key was given its time. A step is
// written just after what it made expire: the same instant counts.
std::vector<EventIndex> clocks_ahead(const Record& record, const Ending& ending) {
  const NodeId giver = record.event(last_given(record, *ending.held.front()).event).node;
  std::vector<EventIndex> clocks;
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.at > record.event(ending.event).at + kAlike) break;
    if ((e.kind != Kind::clock_stepped && e.kind != Kind::clock_rate) || e.node == 0) continue;
    const bool here =
        std::find(ending.nodes.begin(), ending.nodes.end(), e.node) != ending.nodes.end();
    if (here ? e.a > 0 : e.a < 0 && e.node == giver) clocks.push_back(i);
  }
  return clocks;
}

void add_clocks(Chain& chain, const Record& record, const std::vector<EventIndex>& clocks) {
  std::vector<NodeId> nodes;
  for (const EventIndex i : clocks) {
    const NodeId node = record.event(i).node;
    if (std::find(nodes.begin(), nodes.end(), node) == nodes.end()) nodes.push_back(node);
  }
  std::sort(nodes.begin(), nodes.end());
  const auto same = [&record](EventIndex a, EventIndex b) {
    return record.event(a).kind == record.event(b).kind && record.event(a).a == record.event(b).a;
  };
  const bool alike_all = std::all_of(clocks.begin(), clocks.end(),
                                     [&](EventIndex i) { return same(i, clocks.front()); });
  if (nodes.size() < 2 || !alike_all) {
    for (const EventIndex i : clocks) chain.add_effect(i, weight::kFault);
    return;
  }
  const Event& first = record.event(clocks.front());
  chain.add_effects(clocks, weight::kFault,
                    fmt::format("the clocks of {} {}", listed(names(record, nodes)),
                                first.kind == Kind::clock_stepped
                                    ? fmt::format("jumped by +{}", span(first.a))
                                    : fmt::format("run {} against true time", rate(first.a))));
}

history::Nanos ttl_of(const Record& record, const Grant& grant) {
  const history::LockSetup* lock = record.lock(grant.resource);
  const history::Nanos own = grant.called == kNoEvent ? 0 : record.event(grant.called).b;
  return own > 0 || lock == nullptr ? own : lock->ttl;
}

// How long before its TTL was over the key expired; 0: in time.
history::Nanos early_by(const Record& record, const Grant& grant, const Ending& ending) {
  const history::Nanos ttl = ttl_of(record, grant);
  if (ttl <= 0) return 0;
  const history::Nanos least = ttl / 1000 + 2'000'000;
  const Given given = last_given(record, *ending.held.front());
  if (clocks_ahead(record, ending).empty()) {
    // No server's clock is to blame: the owner itself must have said so.
    const Event& said = record.event(given.event);
    if (said.a < 0 || said.a - said.at >= ttl - least) return 0;
  }
  const history::Nanos early = given.at + ttl - record.event(ending.event).at;
  return early > least ? early : 0;
}

// It would have expired on any server, whatever became of them: in time, and nobody had tried to
// renew it since it was given that time.
bool ended_by_itself(const Record& record, const Grant& grant, const Ending& ending) {
  if (ending.kind != Kind::key_expired || early_by(record, grant, ending) > 0) return false;
  const EventIndex given = last_given(record, *ending.held.front()).event;
  return !tried_to_renew(record, grant, given + 1, ending.event);
}

// The owner's wall clock was set back before the key was set. Only a deadline that the owner itself
// has told (PXAT) depends on that.
bool was_behind(const Record& record, history::ActorId owner, EventIndex set) {
  history::Nanos offset = 0;
  for (EventIndex i = 0; i < set; ++i) {
    const Event& e = record.event(i);
    if (e.kind == Kind::clock_stepped && e.actor == owner) offset += e.a;
  }
  return offset < 0;
}

void add_early_expiry(Chain& chain, const Record& record, const Grant& grant, const Ending& ending,
                      history::Nanos early) {
  const std::string who = actor_name(record.history, grant.actor);
  const std::string when =
      fmt::format("{} before its TTL of {} was over", span(early), span(ttl_of(record, grant)));
  const std::string where = listed(names(record, ending.nodes));
  const std::vector<EventIndex> clocks = clocks_ahead(record, ending);
  if (!clocks.empty()) {
    add_clocks(chain, record, clocks);
    const char* whose =
        ending.nodes.size() > 1 ? "the servers' own clocks" : "the server's own clock";
    chain.add(ending.event, weight::kKeyEnd,
              fmt::format("{}'s key expired on {} by {}, {}", who, where, whose, when));
    return;
  }
  const EventIndex set = ending.held.front()->set;
  const bool behind = was_behind(record, grant.actor, set);
  for (EventIndex i = 0; behind && i < set; ++i) {
    const Event& e = record.event(i);
    if (e.kind == Kind::clock_stepped && e.actor == grant.actor)
      chain.add_effect(i, weight::kFault);
  }
  chain.add(ending.event, weight::kKeyEnd,
            fmt::format("{}'s key expired on {}, {}: {} had said when{}", who, where, when, who,
                        behind ? ", by its own clock" : ""));
}

// The key was gone in time, and its owner's slow clock promised it for longer.
void add_slow_clock(Chain& chain, const Record& record, const Grant& grant, EventIndex expired) {
  const history::LockSetup* lock = record.lock(grant.resource);
  const history::Nanos beyond = grant.promise.end - record.event(expired).at;
  if (lock == nullptr || lock->belief == history::Belief::until_release || beyond <= 0) return;
  for (EventIndex i = 0; i < expired; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::clock_rate || e.actor != grant.actor || e.actor == 0 || e.a >= 0) continue;
    if (end_of_effect(record, i) < grant.returned) continue;
    // Ordinary drift is within what a lease allows for.
    const bool enough = lock->ttl / 1'000'000 * -e.a * 2 > beyond;
    if (enough) chain.add_effect(i, weight::kFault);
  }
}

// The key's TTL ran out: early (a clock is to blame) or in time (why did nothing renew it?).
void add_expiry(Chain& chain, const Record& record, const Grant& grant, const Ending& ending) {
  if (const history::Nanos early = early_by(record, grant, ending); early > 0) {
    return add_early_expiry(chain, record, grant, ending, early);
  }
  const Holding& held = *ending.held.front();
  const history::LockSetup* lock = record.lock(grant.resource);
  const Event& end = record.event(ending.event);
  const std::string who = actor_name(record.history, grant.actor);
  const Given given = last_given(record, held);
  EventIndex pause = kNoEvent;
  const bool watchdog = lock == nullptr || lock->watchdog;
  const bool stopped = paused_between(record, grant.actor, given.at, end.at, watchdog, pause);
  std::string why =
      watchdog ? fmt::format("; no {}renewal had reached it", given.renewed ? "later " : "")
               : "; no watchdog renewed it";
  if (gave_up(record, grant, ending.event)) {
    why = "; max_hold had ended its renewals";
  } else if (stopped && (watchdog || !runs_again(record, pause, ending.event))) {
    const char* alone = record.event(pause).a == 2 ? "'s watchdog" : "";
    why = watchdog ? fmt::format("; {}{} was stopped and could not renew it", who, alone)
                   : fmt::format("; no watchdog renewed it, and {} was stopped", who);
    chain.add_effect(pause, weight::kFault);
  }
  Around around{{grant.actor}, {}, std::min(held.set, given.event), ending.event};
  if (ended_by_itself(record, grant, ending)) {
    add_slow_clock(chain, record, grant, ending.event);
  } else {
    // Who did not hear of a promotion did not miss the link to the promoted.
    const bool deaf = !unheard_sentinels(record, grant.actor, ending.event).empty();
    for (const NodeId node : ending.nodes) {
      const bool known = lock != nullptr && std::find(lock->nodes.begin(), lock->nodes.end(),
                                                      node) != lock->nodes.end();
      if (known || !deaf) around.nodes.push_back(node);
    }
  }
  add_effects(chain, record, around, weight::kOrigin);
  for (const EventIndex stop : unconfirmed_by(record, grant, ending.nodes, ending.event)) {
    chain.add_effect(stop, weight::kFault);
  }
  const history::Nanos whole = ttl_of(record, grant);
  const std::string ttl = whole > 0 ? " of " + span(whole) : "";
  chain.add(ending.event, weight::kKeyEnd,
            fmt::format("{}'s key expired on {} when its TTL{} was over{}", who,
                        listed(names(record, ending.nodes)), ttl, why));
}

// Someone's command removed or replaced it.
void add_removal(Chain& chain, const Record& record, const Grant& grant, const Ending& ending) {
  const Event& end = record.event(ending.event);
  const std::string owner = actor_name(record.history, grant.actor);
  const std::string by = actor_name(record.history, end.actor);
  const std::string did = ending.kind == Kind::key_set ? "overwrote" : "deleted";
  const std::string where = listed(names(record, ending.nodes));
  if (end.actor == grant.actor || end.actor == 0) {
    // Sent to clean up after an earlier try, and late.
    const bool cleanup = grant.returned != kNoEvent && ending.event < grant.returned;
    chain.add(ending.event, weight::kKeyEnd,
              end.actor == 0 ? fmt::format("{}'s key was deleted on {}", owner, where)
                             : fmt::format("{} {} its own key on {}{}", owner, did, where,
                                           cleanup ? ", giving back an earlier try" : ""));
    const bool released = grant.release_called != kNoEvent && grant.release_called < ending.event;
    if (released) chain.add(grant.release_called, weight::kOrigin);
    return;
  }
  chain.add(ending.event, weight::kViolation,
            fmt::format("{} {} {}'s key on {}", by, did, owner, where));
  // How came the other to touch a key that was not its own? Its own had ended before.
  const Grant* toucher = record.grant_before(end.actor, end.resource, ending.event);
  if (toucher == nullptr) return;
  if (toucher->release_called != kNoEvent && toucher->release_called < ending.event) {
    chain.add(toucher->release_called, weight::kOrigin);
    // What made it late.
    add_effects(chain, record,
                {{end.actor}, {end.node}, toucher->called, ending.event, toucher->release_called},
                weight::kFault);
  }
  if (toucher->acquired && toucher->returned < ending.event) {
    chain.add(toucher->returned, weight::kContext);
    for (const Ending& own : endings(record, *toucher, ending.nodes, ending.event)) {
      if (own.kind == Kind::key_expired) add_expiry(chain, record, *toucher, own);
    }
  }
}

// The restart that came without a key. A simulation tells of the loss when the process dies, a live
// run when the next one is asked; nobody meets it before the server is back.
EventIndex restart_without(const Record& record, const Ending& ending) {
  const NodeId node = record.event(ending.event).node;
  const auto started = [&](EventIndex i) {
    return record.event(i).kind == Kind::node_started && record.event(i).node == node;
  };
  bool down = false;  // when the loss is told
  EventIndex last = kNoEvent;
  for (EventIndex i = ending.held.front()->set; i < record.history.events.size(); ++i) {
    if (i == ending.event && last != kNoEvent && !down) return last;
    const Event& e = record.event(i);
    if (e.kind == Kind::node_crashed && e.node == node) down = true;
    if (!started(i)) continue;
    if (i > ending.event) return i;
    down = false;
    last = i;
  }
  return kNoEvent;
}

void add_drop(Chain& chain, const Record& record, const Grant& grant, const Ending& ending) {
  const Event& end = record.event(ending.event);
  Around around{{}, ending.nodes, ending.held.front()->set, ending.event};
  for (const Holding* held : ending.held) around.to = std::max(around.to, held->end);
  add_effects(chain, record, around, weight::kFault);
  const bool restart = end.a == static_cast<std::int64_t>(history::DropCause::restart);
  if (const EventIndex again = restart ? restart_without(record, ending) : kNoEvent;
      again != kNoEvent) {
    chain.add(again, weight::kKeyEnd,
              fmt::format("{} started again without {}'s key", listed(names(record, ending.nodes)),
                          actor_name(record.history, grant.actor)));
    return;
  }
  chain.add_effects(
      {ending.event}, weight::kKeyEnd,
      fmt::format("{}'s key was lost on {} by {}", actor_name(record.history, grant.actor),
                  listed(names(record, ending.nodes)), drop_cause_name(end.a)));
}

// The grant's key was set after the promotion, where that had been the master before: clients had
// not heard, or it had come back. False: the key was there before.
bool add_old_master(Chain& chain, const Record& record, const Grant& grant, EventIndex promoted) {
  const auto held = std::find_if(record.holdings.begin(), record.holdings.end(),
                                 [&](const Holding& one) { return one.grant == grant.id; });
  if (held == record.holdings.end() || held->set < promoted) return false;
  add_promotion(chain, record, promoted, weight::kFault);
  chain.add(
      held->set, weight::kKeyEnd,
      fmt::format("{} took {}'s key, though {} was a master since {}",
                  node_name(record.history, held->node), actor_name(record.history, grant.actor),
                  node_name(record.history, record.event(promoted).node),
                  seconds(record.event(promoted).at)));
  return true;
}

// Never there: the server became master without it, or the grant's quorum left it out.
void add_never(Chain& chain, const Record& record, const Grant& grant, const Ending& ending,
               EventIndex index) {
  const std::string who = actor_name(record.history, grant.actor);
  std::vector<NodeId> left_out = ending.nodes;
  std::vector<EventIndex> cuts;
  std::vector<NodeId> cut_off;
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    if (std::find(ending.nodes.begin(), ending.nodes.end(), e.node) == ending.nodes.end()) continue;
    if (e.kind == Kind::node_promoted) {
      std::erase(left_out, e.node);
      if (add_old_master(chain, record, grant, i)) continue;
      add_promotion(chain, record, i, weight::kFault,
                    fmt::format("{} became master without {}'s key, which had never reached it",
                                node_name(record.history, e.node), who));
    }
    if (e.kind == Kind::link_down && e.actor == grant.actor) {
      cuts.push_back(i);
      if (std::find(cut_off.begin(), cut_off.end(), e.node) == cut_off.end()) {
        cut_off.push_back(e.node);
      }
    }
  }
  std::sort(cut_off.begin(), cut_off.end());
  chain.add_effects(cuts, weight::kOrigin,
                    fmt::format("{} was cut off from {}", who, listed(names(record, cut_off))));
  add_effects(chain, record, {{}, left_out, 0, index}, weight::kContext);
}

// When clients were last told of another master of the grant's lock; kNoEvent: never.
EventIndex master_moved(const Record& record, const Grant& grant, EventIndex before) {
  const history::LockSetup* lock = record.lock(grant.resource);
  EventIndex moved = kNoEvent;
  for (EventIndex i = grant.called; lock != nullptr && i < before; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::master_changed) continue;
    if (std::find(lock->nodes.begin(), lock->nodes.end(), e.a) != lock->nodes.end()) moved = i;
  }
  return moved;
}

}  // namespace

void add_absence(Chain& chain, const Record& record, const Grant& grant,
                 const std::vector<NodeId>& nodes, EventIndex index) {
  const std::vector<Ending> ended = endings(record, grant, nodes, index);
  const bool by_itself =
      !ended.empty() && std::all_of(ended.begin(), ended.end(), [&](const Ending& one) {
        return ended_by_itself(record, grant, one);
      });
  if (by_itself) {
    dismiss_effects_on_servers(chain, record, index);
  } else {
    add_failover(chain, record, nodes, index);
    add_demotions(chain, record, grant, index);
    const EventIndex moved = master_moved(record, grant, index);
    if (tried_to_renew(record, grant, moved, index)) {
      add_silence(chain, record, grant.actor, index);
    }
  }
  for (const Ending& ending : ended) {
    switch (ending.kind) {
      case Kind::none:
        add_never(chain, record, grant, ending, index);
        break;
      case Kind::key_expired:
        add_expiry(chain, record, grant, ending);
        break;
      case Kind::key_dropped:
        add_drop(chain, record, grant, ending);
        break;
      default:
        add_removal(chain, record, grant, ending);
    }
  }
}

}  // namespace holdfast::report
