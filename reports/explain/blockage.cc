#include "reports/explain/blockage.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <set>

#include "reports/check/record/effects.h"
#include "reports/check/thresholds.h"
#include "reports/diagnose/messages.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

// What is in the waiter's way on one server. `reason` continues a sentence that starts "On n1, ".
using Obstacle = Blockage;

class BlockedWaiter {
 public:
  // Describes the middle of `part`, which is a part of the blocked time.
  BlockedWaiter(const Record& record, const Grant& call, const check::Measurement& measured,
                check::Interval part)
      : record_(record),
        call_(call),
        part_(part),
        from_(measured.blocked_from),
        to_(measured.blocked_to),
        at_(std::midpoint(part.begin, part.end)) {}

  Blockage blockage() const {
    if (const auto rejected = rejected_job()) return *rejected;

    // A client can be stuck on a server that is no longer a master.
    std::map<NodeId, Obstacle> obstacles;
    for (const history::NodeSetup& server : record_.history.setup.nodes) {
      if (contains(masters_, server.node)) {
        obstacles[server.node] = on_master(server.node);
      } else if (!has_asked_a_master()) {
        obstacles[server.node] = error_reply(server.node).value_or(Obstacle());
      }
    }
    return summary_of(obstacles);
  }

 private:
  using enum Blockage::Kind;

  // Joins the obstacles into sentences. Servers with the same obstacle share one.
  Blockage summary_of(const std::map<NodeId, Obstacle>& obstacles) const {
    Blockage all;
    for (const auto& [node, one] : obstacles) {
      if (one.kind > all.kind) all = {.kind = one.kind, .event = one.event};
    }

    std::map<std::string, std::vector<std::string>> servers;
    for (const auto& [node, one] : obstacles) {
      const bool matters = one.kind > idle_waiter || (one.kind == all.kind && one.kind != unknown);
      if (matters) servers[one.reason].push_back(record_.node(node));
    }
    for (const auto& [reason, names] : servers) {
      all.reason +=
          fmt::format("{}On {}, {}.", all.reason.empty() ? "" : " ", listed(names), reason);
    }
    return all;
  }

  std::optional<Blockage> rejected_job() const {
    const Grant& job = call_.acquired && call_.returned.at <= at_
                           ? call_
                           : record_.grants[call_.previous_of_actor];
    if (!job.acquired || job.returned.at < from_) return std::nullopt;
    for (const EventIndex index : record_.accesses) {
      const Event& access = record_.event(index);
      if (access.grant != job.id || access.is_accepted()) continue;
      if (access.protection() != history::Protection::none) continue;
      return Blockage{rejected_token,
                      fmt::format("{} gets the lock, but {} rejects its fencing token, because it "
                                  "has seen a higher one.",
                                  waiter_, record_.resource(access.resource)),
                      {},
                      index};
    }
    return std::nullopt;
  }

  Obstacle on_master(NodeId node) const {
    if (is_down(node)) return on_dead_master(node);

    // The key of an acquire in progress may be about to go, because that fails for another reason.
    const std::vector<const StoredKey*> keys = record_.keys_at(node, call_.resource, index_);
    const auto left = std::ranges::find_if(keys, [&](const StoredKey* one) {
      const Grant& owner = record_.grants[one->grant];
      return one->grant == 0 ? one->setter != call_.actor
                             : owner.time_of(owner.returned, at_) < at_;
    });
    if (left != keys.end()) return leftover_key(**left);
    if (is_active(record_, {Kind::node_paused, 0, node}, index_)) {
      return {unavailable_master, "Redis is paused"};
    }
    if (is_active(record_, {Kind::link_down, call_.actor, node}, index_)) {
      return {unavailable_master, "Redis is cut off from " + waiter_};
    }
    if (const auto error = error_reply(node)) return *error;
    if (const auto wait = failed_wait(node, /*is_under_way=*/!keys.empty())) return *wait;

    const EventIndex started = record_.previous({Kind::node_started, 0, node}, index_);
    const Nanos delay = call_.setup->restart_delay;
    if (delay > 0 && started != kNoEvent && at_ < record_.event(started).at + delay) {
      return {restart_delay,
              fmt::format("the lock takes no key for {} after a start of the server", span(delay)),
              {},
              started};
    }
    return keys.empty() ? on_free_master(node) : leftover_key(*keys.front());
  }

  Obstacle on_dead_master(NodeId node) const {
    std::string reason = "Redis is down";
    const auto& servers = record_.history.setup.nodes;
    if (std::ranges::count(servers, node, &history::NodeSetup::replica_of) > 0) {
      reason += ", and no replica has taken over";

      // Sentinels are the nodes that store nothing.
      std::vector<std::string> dead;
      const auto node_count = static_cast<NodeId>(record_.history.nodes.size());
      for (NodeId other = 1; other < node_count; ++other) {
        const bool is_sentinel = std::ranges::count(servers, other, &history::NodeSetup::node) == 0;
        if (is_sentinel && is_down(other)) dead.push_back(record_.node(other));
      }
      if (!dead.empty()) reason += "; Sentinel lacks " + listed(dead);
    }
    const EventIndex end = index_after(record_, to_);
    const bool lasts = contains(record_.masters(*call_.setup, end), node) &&
                       is_active(record_, {Kind::node_crashed, 0, node}, end);
    return {lasts ? dead_master : unavailable_master,
            reason,
            {},
            record_.previous({Kind::node_crashed, 0, node}, index_)};
  }

  Obstacle leftover_key(const StoredKey& stored) const {
    const Nanos deadline = record_.deadline_before(stored, index_).deadline;
    const bool has_owner = stored.grant != 0 || stored.setter != 0;
    const Grant& owner = record_.grants[stored.grant];
    std::string reason = has_owner ? record_.key_of(owner, stored.setter) : "a key";
    reason += " is in the way";
    if (deadline == history::kNoTtl) reason += ", and has no TTL";
    if (stored.removed.happened() && stored.removed.at + check::kRounding < deadline) {
      reason += " until it is removed at " + seconds(stored.removed.at);
    } else if (deadline >= at_) {
      reason += " until it expires at " + seconds(deadline);
    }

    Obstacle obstacle{key, reason, {}, stored.set.event};
    if (stored.grant == 0) return obstacle;
    const std::string name = record_.actor(owner.actor);
    const auto is_past = [&](const check::Moment& one) { return one.happened() && one.at <= at_; };
    if (is_past(owner.crashed)) {
      obstacle.reason += fmt::format(". {} crashed at {}", name, seconds(owner.crashed.at));
    } else if (is_past(owner.release_called)) {
      obstacle.reason +=
          fmt::format(", although {} called release at {}", name, seconds(owner.release_called.at));
    } else if (is_past(owner.returned) && !owner.acquired) {
      obstacle.kind = key_of_failed_acquire;
      obstacle.reason += fmt::format(". {}'s acquire failed{}, and nobody removed the key", name,
                                     lost_reply_clause(stored));
    }
    return obstacle;
  }

  std::string lost_reply_clause(const StoredKey& stored) const {
    const history::Message* const write = command_behind(record_, stored.set.event);
    if (write == nullptr) return "";
    const bool knows_replies = record_.history.setup.world == history::World::sim;
    return fmt::format(" although its {} had run{}", name_of(*write),
                       knows_replies && write->answered < 0 ? ": the reply was lost" : "");
  }

  std::optional<Obstacle> error_reply(NodeId node) const {
    const EventIndex changed = record_.previous({Kind::node_impaired, 0, node}, index_);
    std::set<std::string> accepted;  // An earlier error for these commands is over.
    for (const history::Message* command : commands_ | std::views::reverse) {
      if (changed != kNoEvent && command->ran >= 0 && command->ran < record_.event(changed).at) {
        break;
      }
      if (command->node != node || command->reply.starts_with("NOSCRIPT")) continue;
      if (command->failed && !accepted.contains(name_of(*command) + command->script)) {
        const bool lacks_replica =
            command->reply.starts_with("NOREPLICAS") && !lost_replicas_clause(node).empty();
        return Obstacle{lacks_replica ? missing_replica : server_error,
                        fmt::format("{}'s {} gets the error \"{}\"{}", waiter_, name_of(*command),
                                    command->reply, lost_replicas_clause(node))};
      }
      if (command->writes) break;
      accepted.insert(name_of(*command) + command->script);
    }
    return std::nullopt;
  }

  // Looks at the WAIT of an attempt that is under way, or else at the last one.
  std::optional<Obstacle> failed_wait(NodeId node, bool is_under_way) const {
    const auto later = std::span(record_.history.events).subspan(index_);
    const auto next = std::ranges::find(later, Kind::wait_returned, &Event::kind);
    EventIndex end = index_;
    if (is_under_way && next != later.end()) {
      end += static_cast<EventIndex>(next - later.begin()) + 1;
    }

    for (EventIndex i = end; i > 0 && record_.event(i - 1).at >= from_; --i) {
      const Event& wait = record_.event(i - 1);
      if (!wait.is(Kind::wait_returned) || wait.node != node) continue;
      if (wait.replicated()) break;

      // A replica that is only resynchronizing is not missing.
      const std::string lost = lost_replicas_clause(node);
      return Obstacle{lost.empty() ? server_error : missing_replica,
                      "too few replicas confirm WAIT" + lost,
                      {},
                      i - 1};
    }
    return std::nullopt;
  }

  // Names the other servers of the master's replication group that are down or cut off from it.
  std::string lost_replicas_clause(NodeId master) const {
    std::vector<std::string> down, cut_off;
    for (const history::NodeSetup& server : record_.history.setup.nodes) {
      const NodeId node = server.node;
      if (node == master || record_.address_of(node) != record_.address_of(master)) continue;
      if (is_down(node)) {
        down.push_back(record_.node(node));
      } else if (is_cut(node, master)) {
        cut_off.push_back(record_.node(node));
      }
    }

    const auto clause = [](const std::vector<std::string>& names, std::string_view state) {
      if (names.empty()) return std::string();
      return fmt::format("; {} {} {}", listed(names), names.size() == 1 ? "is" : "are", state);
    };
    return clause(down, "down") + clause(cut_off, "cut off");
  }

  Obstacle on_free_master(NodeId node) const {
    const std::vector<history::Message>& log = record_.history.messages;
    if (!record_.history.setup.evidence.server_keys || log.empty()) return {};
    const bool is_cut_off = log.size() >= history::kMostMessages && log.back().sent < part_.end;
    if (is_cut_off || log.front().sent > at_) return {};
    // The attempt that ends the wait does not count.
    const auto sent =
        commands_during(record_, call_.actor, {part_.begin + 1, part_.end - check::kTransit});
    const auto newest_first = sent | std::views::reverse;
    const auto last = std::ranges::find(newest_first, node, &history::Message::node);
    const std::string asked = last == newest_first.end()
                                  ? "sends no command there"
                                  : "sends its last command there at " + seconds((*last)->sent);
    return {idle_waiter, fmt::format("no key is in the way, and {} {}", waiter_, asked)};
  }

  bool has_asked_a_master() const {
    return !commands_.empty() && contains(masters_, commands_.back()->node);
  }

  bool is_down(NodeId node) const {
    return is_active(record_, {Kind::node_crashed, 0, node}, index_);
  }

  bool is_cut(NodeId one, NodeId other) const {
    return std::ranges::any_of(
        std::span(record_.history.events).first(index_), [&](const Event& e) {
          if (!e.is(Kind::fault_fired, Kind::hosts_separated)) return false;
          const bool has_ends = std::minmax({e.node, e.peer()}) == std::minmax({one, other});
          const auto ends_it = [&](const Event& end) {
            return end.is(Kind::fault_ended) && end.fault_number() == e.fault_number() &&
                   end.at <= at_;
          };
          return has_ends && e.symptom() == history::Symptom::partitioned &&
                 std::ranges::none_of(record_.history.events, ends_it);
        });
  }

  const Record& record_;
  const Grant& call_;  // The waiter's latest acquire at `at_`.
  const check::Interval part_;
  const Nanos from_, to_, at_;
  const EventIndex index_ = index_after(record_, at_);
  const std::string waiter_ = record_.actor(call_.actor);
  const std::vector<NodeId> masters_ = record_.masters(*call_.setup, index_);
  const std::vector<const history::Message*> commands_ =
      commands_during(record_, call_.actor, {from_, at_});
};

// Divides the blocked time wherever a server, a link or a lasting key changes. Leaves out parts of
// less than 2 % of both the whole and the counted time, such as the round trips of a failover.
std::vector<check::Interval> parts_of(const Record& record, const check::Measurement& measured) {
  const check::Interval wait{measured.blocked_from, measured.blocked_to};
  const Nanos shortest = wait.length() / 50 + 1;
  std::set<Nanos> edges{wait.end};
  for (const Event& e : record.history.events) {
    if (e.changes_topology() && !e.is(Kind::connection_lost)) edges.insert(e.at);
    if (e.is(Kind::node_started)) edges.insert(e.at + record.history.setup.locks[0].restart_delay);
  }
  for (const StoredKey& key : record.keys) {
    if (key.removed.at - key.set.at >= shortest) edges.insert({key.set.at, key.removed.at});
  }

  std::vector<check::Interval> parts;
  Nanos begin = wait.begin;
  for (auto edge = edges.upper_bound(begin); begin < wait.end; begin = *edge++) {
    const Nanos counted = check::intersection({begin, *edge}, measured.without_fault).length();
    if (*edge - begin >= shortest || counted > measured.without_fault.length() / 50) {
      parts.push_back({begin, *edge});
    }
  }
  return parts.empty() ? std::vector{measured.without_fault} : parts;
}

Blockage blockage_during(const Record& record, const check::Measurement& measured,
                         check::Interval part) {
  for (const Grant& call : record.all_grants() | std::views::reverse) {
    const bool is_made =
        call.called.happened() && call.called.at <= std::midpoint(part.begin, part.end);
    if (is_made && call.actor == measured.waiter) {
      return BlockedWaiter(record, call, measured, part).blockage();
    }
  }
  return {};
}

}  // namespace

Blockage find_blockage(const Record& record, const check::Measurement& measured) {
  HOLDFAST_CHECK(measured.waiter != 0);
  std::vector<std::pair<check::Interval, Blockage>> parts;
  for (const check::Interval time : parts_of(record, measured)) {
    Blockage found = blockage_during(record, measured, time);
    if (!parts.empty() && parts.back().second.reason == found.reason) {
      parts.back().first.end = time.end;
    } else {
      parts.emplace_back(time, std::move(found));
    }
  }

  // The time of a fault does not count, so no advice is about it.
  Blockage longest = std::ranges::max(parts, {}, [&](const auto& part) {
                       return check::intersection(part.first, measured.without_fault).length();
                     }).second;
  if (parts.size() == 1) return longest;

  std::vector<std::string> reasons;
  for (const auto& [time, one] : parts) {
    if (one.kind == Blockage::Kind::unknown) continue;
    reasons.push_back(
        fmt::format("From {} to {}: {}", seconds(time.begin), seconds(time.end), one.reason));
  }
  longest.reason = fmt::to_string(fmt::join(reasons, " "));
  return longest;
}

}  // namespace holdfast::report
