#include "lockcore/src/lock/identify.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "lockcore/src/lock/resolved_options.h"
#include "lockcore/src/redis/cluster_connection.h"
#include "lockcore/src/redis/info_text.h"

namespace holdfast {

namespace {

// Returns true if the command is denied by an ACL, renamed, or unsupported by a proxy such as
// Envoy.
bool is_denied(const CallResult& result) {
  const std::string& text = result.reply.text;
  return result.reply.is_error() && (text.starts_with("NOPERM") || text.starts_with("ERR") ||
                                     text.starts_with("unsupported command"));
}

bool is_text(const CallResult& result) {
  return result.answered() &&
         (result.reply.type == Reply::Type::bulk || result.reply.type == Reply::Type::verbatim);
}

std::vector<Command> info_queries() {
  std::vector<Command> queries;
  queries.reserve(3);
  for (const char* section : {"server", "replication", "memory"}) {
    queries.emplace_back().add("INFO").add(section);
  }
  return queries;
}

// Returns true if the server has replied to all of info_queries(), even with an error.
bool is_complete(const std::vector<CallResult>& replies) {
  return replies.back().answered() || is_denied(replies.back());
}

// Stores the replies to info_queries() of the server `master`.
void record_facts(ClientContext& context, std::size_t master, const ServerInfo& server,
                  const std::vector<CallResult>& replies, Instant sent) {
  const InfoSections sections{replies[1].reply.text, replies[2].reply.text};
  context.facts(master).update(server, sections, sent, context.env().now());
}

void warn_of_denied_info(ClientContext& context, std::size_t node) {
  if (!context.has_safeguards()) return;
  context.warn(context.endpoints()[node].name +
               " denies INFO, so the client cannot see its replicas, restarts or eviction policy; "
               "allow INFO, or set probe_servers = false");
}

void warn_if_sentinel(ClientContext& context, std::size_t node, std::string_view server_section) {
  const auto mode = info_field(server_section, "redis_mode");
  if ((mode ? mode : info_field(server_section, "server_mode")) != "sentinel") return;
  const std::string& name = context.endpoints()[node].name;
  context.warn(name + " is a Sentinel, which stores no keys; list it as sentinel://" + name +
               "/MASTER_NAME");
}

// Queries the server. Fails if the connection's generation is no longer `generation` afterwards.
Task<bool> query_identity(const std::shared_ptr<ClientContext>& context, std::size_t node,
                          Link& link, std::uint64_t generation, Instant deadline) {
  RedisClient& client = *link.client;
  const Instant sent = context->env().now();
  const auto give_up = [&](std::string reason) {
    context->servers().mark_unidentified(node, std::move(reason));
    link.identified = generation;
    link.identified_at = Instant::max();  // Do not ask again on this connection.
    return true;
  };
  if (!context->endpoints()[node].probe) co_return give_up("probe_servers is false");
  // Only the role can change without a reconnect, so ROLE is enough for a known master.
  const bool needs_info = context->has_safeguards() && context->facts(node).needs_info(sent);
  if (link.is_identified() && context->servers().is_master(node, link.incarnation) && !needs_info) {
    Command query = {"ROLE"};
    const CallResult role = co_await Call(client, std::move(query), deadline);
    if (client.generation() != generation) co_return false;
    if (is_master_reply(role)) {
      link.identified_at = sent;
      if (!context->is_cluster()) context->facts(node).update(role.reply, sent);
      co_return true;
    }
    if (!role.answered() && !is_denied(role)) co_return false;
  }

  std::vector<Command> queries = info_queries();
  LateReply ignore_late;
  const auto replies =
      co_await Pipeline(client, std::move(queries), deadline, std::move(ignore_late));
  // After a reconnect, the replies may describe a different server.
  if (client.generation() != generation) co_return false;
  if (is_denied(replies[0]) || is_denied(replies[1])) warn_of_denied_info(*context, node);
  if (is_denied(replies[0])) co_return give_up(replies[0].reply.text);
  if (is_denied(replies[1])) co_return give_up(replies[1].reply.text);
  if (!is_text(replies[0]) || !is_text(replies[1])) co_return false;
  if (context->has_safeguards() && !is_complete(replies)) co_return false;
  context->warn(eviction_warning(context->endpoints()[node].name, replies[2].reply.text));
  warn_if_sentinel(*context, node, replies[0].reply.text);
  auto info = parse_server_info(replies[0].reply.text, replies[1].reply.text);
  link.identified = generation;
  link.identified_at = sent;
  if (!info) {
    context->servers().mark_unidentified(node, "INFO lacks run_id, uptime_in_seconds or role");
    co_return true;
  }
  if (info->cluster && context->slots() != nullptr) context->slots()->refresh();
  if (!context->is_cluster()) record_facts(*context, node, *info, replies, sent);
  if (context->servers().update(node, std::move(*info), context->env().now())) {
    context->notify_leases();
  }
  link.incarnation = context->servers().incarnation(node);
  co_return true;
}

// Implements inspect_master() once it has to ask.
Task<bool> query_facts(ClientContext& context, std::size_t node, std::size_t master, Link& link,
                       Instant deadline) {
  ClusterConnection* const cluster = link.client->as_cluster();
  const std::shared_ptr<RedisClient> client =
      cluster != nullptr ? cluster->select(static_cast<SlotMap::Server>(master)) : link.client;
  const Instant sent = context.env().now();
  std::vector<Command> queries = info_queries();
  LateReply ignore_late;
  const auto replies = co_await Pipeline(*client, std::move(queries), deadline,
                                         std::move(ignore_late), DuringDiscovery::send);
  if (!is_complete(replies)) co_return false;

  if (is_denied(replies[0])) warn_of_denied_info(context, node);
  const auto info = parse_server_info(replies[0].reply.text, replies[1].reply.text);
  if (info) record_facts(context, master, *info, replies, sent);
  if (context.is_cluster()) {
    const Endpoint& server = context.slots()->endpoint(static_cast<SlotMap::Server>(master));
    context.warn(eviction_warning(server.name, replies[2].reply.text));
  }
  co_return true;
}

Task<void> identify_only_node(std::shared_ptr<ClientContext> context) {
  const Instant deadline = context->env().now() + default_request_timeout(LockOptions().ttl, 1);
  const std::shared_ptr<Link> link = context->shared_link(0);
  co_await identify(context, 0, link, deadline);
  link->identified = 0;  // The first acquire must see the server as it is by then.
}

}  // namespace

Task<bool> identify(std::shared_ptr<ClientContext> context, std::size_t node,
                    std::shared_ptr<Link> link, Instant deadline) {
  // A link that is still connecting will have generation 1.
  const auto current_generation = [&link] {
    return std::max<std::uint64_t>(link->client->generation(), 1);
  };
  while (link->identifying == current_generation()) {
    const bool answered = co_await Wait(context->identify_done(), deadline);
    if (!answered) co_return false;
  }
  if (link->is_identified(context->env().now())) co_return true;
  const std::uint64_t generation = current_generation();
  link->identifying = generation;
  const bool identified = co_await query_identity(context, node, *link, generation, deadline);
  if (link->identifying == generation) link->identifying = 0;
  context->identify_done().notify();
  co_return identified;
}

Task<bool> inspect_master(ClientContext& context, std::size_t node, std::string_view key,
                          Link& link, bool is_urgent, Instant deadline) {
  if (!context.endpoints()[node].probe || !(is_urgent || context.is_cluster())) co_return true;
  const std::size_t master = context.master_of(node, key);
  const Instant called = context.env().now();
  const Instant oldest = is_urgent ? called : called - Link::kIdentityTtl;
  Link::Inspection& last = link.inspections[master];
  while (last.is_running) {
    const bool answered = co_await Wait(context.identify_done(), deadline);
    if (!answered) co_return false;
  }
  const Link::Inspection next{link.client->generation(), context.env().now()};
  if (last.generation == next.generation && last.at >= oldest) co_return true;

  last.is_running = true;
  const bool is_read = co_await query_facts(context, node, master, link, deadline);
  if (is_read) last = next;
  last.is_running = false;
  context.identify_done().notify();
  co_return is_read;
}

void meet_server(const std::shared_ptr<ClientContext>& context) {
  const std::vector<Endpoint>& nodes = context->endpoints();
  if (!waits_after_restart(context->deployment(), nodes.size()) || !nodes[0].probe) return;
  if (context->is_cluster()) return;  // The first seed may be down, and would delay an acquire.
  context->env().spawn(identify_only_node(context), ThreadRole::watchdog);
}

}  // namespace holdfast
