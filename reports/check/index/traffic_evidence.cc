#include "reports/check/index/traffic_evidence.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "reports/check/contract/conditions.h"

namespace holdfast::check {
namespace {

using contract::Fault;
using contract::kNever;
using history::ActorId;
using history::Exchange;
using history::Nanos;

// Returns the exchanges with the locks' servers. A live run shows only the commands that ran, which
// is enough to tell that a process has fallen silent. Without its keys, it may have missed some.
std::optional<std::vector<Exchange>> exchanges_with_locks(const history::History& history) {
  const history::Setup& setup = history.setup;
  std::optional<std::vector<Exchange>> all = history.exchanges;
  if (!all && setup.evidence.server_keys && !history.messages.empty()) {
    all.emplace();
    for (const history::Message& command : history.messages) {
      all->push_back({setup.process_of(command.client), command.node, command.sent, command.sent});
    }
  }

  for (const history::NodeSetup& node : setup.nodes) {
    if (!all || !node.guarded) continue;
    std::erase_if(*all, [&](const Exchange& one) { return one.node == node.node; });
  }
  return all;
}

// Returns a command's text up to the end of the first argument that names the lock, or else "".
std::string_view up_to_key(std::string_view text, std::string_view lock) {
  const std::size_t key = text.find(lock, text.find(' '));
  return key == text.npos ? "" : text.substr(0, text.find(' ', key));
}

// Lists the masters' replies to the commands with which a lock is acquired. Those are the commands
// of acquire calls that no fault has preceded, so a health check during a back-off is none.
void add_lock_replies(const history::History& history, std::size_t lock, contract::Run& run) {
  const std::string& name = history.resources[history.setup.locks[lock].resource];
  const auto is_ordinary = [&](const history::Message& command) {
    return std::ranges::any_of(run.turns, [&](const contract::Turn& turn) {
      const auto precedes = [&](const Fault& one) {
        return one.hits(turn) && one.begin < command.sent;
      };
      return turn.process == command.client && turn.acquire.begin <= command.sent &&
             command.sent <= turn.acquire.end && std::ranges::none_of(run.faults, precedes);
    });
  };

  std::set<std::string_view> polls;
  for (const history::Message& command : history.messages) {
    const std::string_view form = command.answered < 0 ? "" : up_to_key(command.text, name);
    if (form.empty() || !(polls.contains(form) || is_ordinary(command))) continue;
    polls.insert(form);
    const auto node =
        std::ranges::find(history.setup.nodes, command.node, &history::NodeSetup::node);
    if (node == history.setup.nodes.end() || node->replica_of != 0 || node->guarded) continue;
    run.replies.push_back({command.client, command.node, lock, command.sent, command.failed});
  }
}

void add_writes(const history::History& history, contract::Run& run) {
  const bool is_complete = history.messages.size() < history::kMostMessages;
  if (!is_complete || !history.setup.evidence.server_keys) return;
  for (const history::Message& command : history.messages) {
    if (command.changes.empty()) continue;
    run.writes.emplace_back(history.setup.process_of(command.client), command.ran);
  }
}

// Returns when the process had got over a broken connection: it has closed the socket, or the
// server has answered it again.
Nanos repaired_at(const std::vector<Exchange>& all, const Exchange& broken) {
  if (broken.node == 0) return std::min(broken.end, kNever);
  const auto later = std::ranges::lower_bound(all, broken.end, {}, &Exchange::begin);
  const auto answer = std::find_if(later, all.end(), [&](const Exchange& one) {
    return one.process == broken.process && one.node == broken.node &&
           one.outcome == Exchange::Outcome::answered;
  });
  return answer == all.end() ? kNever : answer->end;
}

// Finds the victims of a fault on a link or a server, and lets one on a link begin with its effect.
void find_victims(const contract::Run& run, Fault& fault) {
  // A server needs time to recover, for example to load its data. Its faults also count for the
  // requests to other servers, because the masters of a Redis Cluster depend on each other.
  const bool is_on_link = fault.process != 0;
  const Interval time{fault.begin, fault.end + (is_on_link ? 0 : run.reconnect)};

  // A pause or a partition can delay the moment in which a process learns of a broken connection.
  const Nanos noticed =
      std::max(time.end, contract::Conditions(run).restored_at(contract::kUnhindered, time.end)) +
      run.transit;

  std::map<ActorId, Nanos> reconnected;
  std::map<std::pair<ActorId, history::NodeId>, const Exchange*> last_broken;
  Nanos first = kNever;
  for (const Exchange& one : *run.exchanges) {
    if (one.begin > noticed) break;
    const bool is_broken = one.outcome == Exchange::Outcome::broken;
    const bool is_in_reach =
        !is_on_link || (one.process == fault.process && (one.node == fault.node || one.node == 0));
    if (!is_in_reach || one.end < time.begin || (one.begin > time.end && !is_broken)) continue;

    if (one.node != 0) {
      first = std::min(first, one.begin);
      // After a failed request, a library may drop its connections, and reconnect each after a
      // delay.
      const bool has_failed =
          one.outcome != Exchange::Outcome::answered || fault.is(Fault::Type::errors);
      Nanos& until = reconnected[one.process];
      until = std::max(until, fault.end + (has_failed ? run.reconnect : 0));
    }
    if (!is_broken) continue;
    const Exchange*& last = last_broken[{one.process, one.node}];
    if (last == nullptr || last->end < one.end) last = &one;
  }

  for (const auto& [link, broken] : last_broken) {
    const auto victim = reconnected.find(broken->process);
    if (victim == reconnected.end()) continue;
    victim->second = std::max(victim->second, repaired_at(*run.exchanges, *broken));
  }

  fault.victims.emplace();
  for (const auto& [process, at] : reconnected) fault.victims->push_back({process, at});
  if (is_on_link) fault.begin = std::clamp(first, fault.begin, std::max(fault.begin, fault.end));
}

// Returns true if a server's fault can go on hindering clients in ways that the history does not
// show, such as a replica that resynchronizes, or an outdated map of slots.
bool has_hidden_aftermath(const history::History& history) {
  const auto is_replica = [](const history::NodeSetup& node) { return node.replica_of != 0; };
  return std::ranges::any_of(history.setup.nodes, is_replica) ||
         std::ranges::count(history.events, history::Kind::slot_moved, &history::Event::kind) > 0;
}

}  // namespace

void add_traffic_evidence(const history::History& history, contract::Run& run) {
  run.exchanges.reset();
  run.replies.clear();
  run.writes.clear();
  if (run.faults.empty()) return;
  run.exchanges = exchanges_with_locks(history);
  if (!history.exchanges) return;

  // Other runs record their messages only for a report, which must not change the verdict.
  if (!history.setup.drivers.empty()) {
    for (std::size_t one = 0; one < run.locks.size(); ++one) add_lock_replies(history, one, run);
    add_writes(history, run);
  }
  std::ranges::stable_sort(run.replies, {}, &contract::LockReply::sent);

  const bool knows_servers = !has_hidden_aftermath(history);
  for (Fault& fault : run.faults) {
    using enum Fault::Type;
    const bool is_known = fault.node != 0 && (fault.process != 0 || knows_servers);
    if (is_known && fault.is(silence, cut, errors, restart)) find_victims(run, fault);
  }
  std::erase_if(run.faults, [](const Fault& fault) {
    return fault.process != 0 && fault.spares(fault.process);
  });
}

bool may_await_reply(const history::History& history, ActorId process, Nanos at) {
  return !history.exchanges || std::ranges::any_of(*history.exchanges, [&](const Exchange& one) {
    return one.process == process && one.node != 0 && one.begin <= at && at <= one.end;
  });
}

}  // namespace holdfast::check
