#include "lockcore/src/lock/identify.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "lockcore/src/lock/resolved_options.h"
#include "lockcore/src/redis/cluster_connection.h"
#include "lockcore/src/redis/info_text.h"
#include "lockcore/src/redis/server_connection.h"

namespace holdfast {

namespace {

bool is_text(const CallResult& result) {
  return result.answered() &&
         (result.reply.type == Reply::Type::bulk || result.reply.type == Reply::Type::verbatim);
}

std::vector<Command> fact_queries() { return info_queries({"server", "replication", "memory"}); }

// Returns true if the server has replied, even with a denial.
bool is_final(const CallResult& result) { return is_text(result) || is_denied(result); }

InfoSections sections_of(const std::vector<CallResult>& replies) {
  const auto text = [&](std::size_t index) {
    return is_text(replies[index]) ? std::string_view(replies[index].reply.text) : "";
  };
  return {text(0), text(1), text(2)};
}

// Warns of the safeguards that are on, and that need a field which `info` lacks.
void warn_of_hidden_fields(ClientContext& context, const std::string& name,
                           const InfoSections& info) {
  const DeploymentOptions& on = context.deployment();
  const std::size_t nodes = context.endpoints().size();
  std::string list;
  const auto add = [&](const char* option, std::string_view section, const char* field) {
    if (info_field(section, field)) return;
    list.append(list.empty() ? "" : ", ").append(option).append(" (no ").append(field).append(")");
  };
  if (on.wait_for_replica && nodes == 1 && !info_field(info.replication, "slave0")) {
    add("wait_for_replica", info.replication, "connected_slaves");
  }
  if (waits_after_restart(on, nodes)) add("wait_after_restart", info.server, "uptime_in_seconds");
  if (on.require_noeviction) add("require_noeviction", info.memory, "maxmemory_policy");
  if (list.empty()) return;
  context.warn(name + " hides fields of INFO, so these safeguards cannot work: " + list +
               "; to accept that, set them to false");
}

// Stores the replies to fact_queries() of the server `master`, and warns of what they show or hide.
void record_facts(ClientContext& context, std::size_t master,
                  const std::vector<CallResult>& replies, Instant sent) {
  const std::string name = context.master_name(master);
  const InfoSections info = sections_of(replies);
  context.facts(master).update(info, sent, context.env().now());
  context.warn(eviction_warning(name, info.memory));
  if (!context.has_safeguards()) return;
  if (!std::ranges::all_of(replies, is_denied)) return warn_of_hidden_fields(context, name, info);
  context.warn(name + " denies INFO with \"" + shorten_error(replies[0].reply.text) +
               "\", so the client cannot see its replicas, restarts or eviction policy; allow "
               "INFO, or set probe_servers = false");
}

// Returns true, and warns, if the server is a Sentinel.
bool warn_if_sentinel(ClientContext& context, std::size_t node, std::string_view server_section) {
  const auto mode = info_field(server_section, "redis_mode");
  if ((mode ? mode : info_field(server_section, "server_mode")) != "sentinel") return false;
  const std::string& name = context.endpoints()[node].name;
  context.warn(name + " is a Sentinel, which stores no keys; list it as sentinel://" + name +
               "/MASTER_NAME");
  return true;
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

  std::vector<Command> queries = fact_queries();
  LateReply ignore_late;
  const auto replies =
      co_await Pipeline(client, std::move(queries), deadline, std::move(ignore_late));
  // After a reconnect, the replies may describe a different server.
  if (client.generation() != generation) co_return false;
  if (!is_final(replies[0]) || !is_final(replies[1])) co_return false;
  if (context->has_safeguards() && !is_final(replies[2])) co_return false;

  const InfoSections sections = sections_of(replies);
  const bool is_sentinel = warn_if_sentinel(*context, node, sections.server);
  if (!is_sentinel && !context->is_cluster()) record_facts(*context, node, replies, sent);
  if (std::ranges::none_of(replies, is_text)) co_return give_up(replies[0].reply.text);
  auto info = parse_server_info(sections.server, sections.replication);
  link.identified = generation;
  link.identified_at = sent;
  if (!info) {
    const auto denial = std::ranges::find_if(replies, is_denied);
    context->servers().mark_unidentified(
        node, denial != replies.end() ? denial->reply.text
                                      : "INFO lacks run_id, uptime_in_seconds or role");
    co_return true;
  }
  if (info->cluster && context->slots() != nullptr) context->slots()->refresh();
  if (context->servers().update(node, std::move(*info), context->env().now())) {
    context->notify_leases();
  }
  link.incarnation = context->servers().incarnation(node);
  co_return true;
}

// Implements inspect_master() once it has to ask.
Task<bool> query_facts(ClientContext& context, std::size_t master, Link& link, Instant deadline) {
  const std::shared_ptr<RedisClient> client = connection_to_master(link, master);
  const Instant sent = context.env().now();
  std::vector<Command> queries = fact_queries();
  LateReply ignore_late;
  const auto replies = co_await Pipeline(*client, std::move(queries), deadline,
                                         std::move(ignore_late), DuringDiscovery::send);
  if (!std::ranges::all_of(replies, is_final)) co_return false;
  record_facts(context, master, replies, sent);
  co_return true;
}

Task<void> identify_only_node(std::shared_ptr<ClientContext> context) {
  const Instant deadline = context->env().now() + default_request_timeout(LockOptions().ttl, 1);
  const std::shared_ptr<Link> link = context->shared_link(0);
  co_await identify(context, 0, link, deadline);
  link->identified = 0;  // The first acquire must see the server as it is by then.
}

}  // namespace

bool is_denied(const CallResult& result) {
  const std::string& text = result.reply.text;
  return result.reply.is_error() && !is_rejection(result.reply) &&
         (text.starts_with("NOPERM") || text.starts_with("ERR") ||
          text.starts_with("unsupported command"));
}

std::vector<Command> info_queries(std::initializer_list<std::string_view> sections) {
  std::vector<Command> queries;
  queries.reserve(sections.size());
  for (const std::string_view section : sections) queries.push_back({"INFO", section});
  return queries;
}

std::shared_ptr<RedisClient> connection_to_master(const Link& link, std::size_t master) {
  ClusterConnection* const cluster = link.client->as_cluster();
  return cluster != nullptr ? cluster->select(static_cast<SlotMap::Server>(master)) : link.client;
}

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
  const bool is_read = co_await query_facts(context, master, link, deadline);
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
