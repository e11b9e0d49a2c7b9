#include "reports/check/index/bystanders.h"

#include <algorithm>
#include <map>

namespace holdfast::check {
namespace {

// Returns true if the reply to the command can depend on the state of a replica.
bool asks_about_replicas(const history::Message& command) {
  const auto asks = [](std::string_view text) {
    return text.starts_with("WAIT") || text.starts_with("INFO") || text.starts_with("ROLE") ||
           text.starts_with("SENTINEL") || text == "...";  // The last stands for omitted calls.
  };
  return asks(command.text) || std::ranges::any_of(command.calls, asks);
}

// Returns true if the command only sets up its connection.
bool is_handshake(const history::Message& command) {
  const std::string_view text = command.text;
  return text.starts_with("HELLO") || text.starts_with("AUTH") || text.starts_with("CLIENT") ||
         text.starts_with("SELECT");
}

// Returns true if one of the processes may act on the state of a replica. Some clients open each
// connection with INFO, only to learn that the server is ready, and then send their commands.
bool follows_replicas(const history::History& history, const std::set<ActorId>& processes) {
  enum class Link : std::uint8_t { opening, checked, in_use };
  std::map<std::pair<ActorId, NodeId>, Link> links;
  for (const history::Message& command : history.messages) {
    if (command.is_reply || !processes.contains(command.client) || is_handshake(command)) continue;
    Link& link = links[{command.client, command.node}];
    const bool is_ready_check = link == Link::opening && command.text == "INFO";
    if (!is_ready_check && asks_about_replicas(command)) return true;

    link = is_ready_check ? Link::checked : Link::in_use;
    if (command.answered < 0) link = Link::opening;
  }
  return std::ranges::any_of(links, [](const auto& one) { return one.second == Link::checked; });
}

}  // namespace

Bystanders::Bystanders(const history::History& history, const Timeline& timeline)
    : setup_(history.setup) {
  for (const GrantIndex call : timeline.calls) {
    callers_.insert(setup_.process_of(timeline.grants[call].actor));
  }
  if (callers_.empty() || !(history.exchanges || setup_.evidence.server_keys)) return;

  for (const history::NodeSetup& server : setup_.nodes) {
    if (!server.guarded) unseen_.insert(server.node);
  }
  const auto use = [&](NodeId node) {
    while (unseen_.erase(node) > 0) {  // The data of a replica comes from its master.
      node = std::ranges::find(setup_.nodes, node, &history::NodeSetup::node)->replica_of;
    }
  };
  for (const history::LockSetup& lock : setup_.locks) std::ranges::for_each(lock.nodes, use);
  if (unseen_.empty()) return;

  // A failover by Sentinels waits for the other replicas.
  const bool has_sentinels = history.nodes.size() > 1 + setup_.nodes.size();
  for (const Event& event : history.events) {
    const bool takes_over = event.is(Kind::node_promoted, Kind::master_changed, Kind::slot_moved);
    if (takes_over || (event.is_command() && event.actor != 0)) use(event.node);
    if (event.is(Kind::node_demoted)) use(event.master());
    needs_all_servers_ |= takes_over && has_sentinels;
  }
  if (history.exchanges) std::ranges::for_each(*history.exchanges, use, &history::Exchange::node);
  needs_all_servers_ |= !setup_.drivers.empty() && follows_replicas(history, callers_);
}

bool Bystanders::are_hit_by(const Event& event) const {
  if (event.actor != 0 && !callers_.empty() && !callers_.contains(setup_.process_of(event.actor))) {
    return true;
  }
  const NodeId peer = event.is(Kind::fault_fired, Kind::hosts_separated) ? event.peer() : NodeId{0};
  return !needs_all_servers_ && (has_unseen_data(event.node) || has_unseen_data(peer));
}

}  // namespace holdfast::check
