#include "lockcore/src/lock/identify.h"

#include <algorithm>
#include <utility>
#include <vector>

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
  if (link.is_identified() && context->servers().is_master(node, link.incarnation)) {
    Command query = {"ROLE"};
    const CallResult role = co_await Call(client, std::move(query), deadline);
    if (client.generation() != generation) co_return false;
    if (is_master_reply(role)) {
      link.identified_at = sent;
      co_return true;
    }
    if (!role.answered() && !is_denied(role)) co_return false;
  }

  std::vector<Command> queries;
  queries.reserve(3);
  for (const char* section : {"server", "replication", "memory"}) {
    queries.emplace_back().add("INFO").add(section);
  }
  LateReply ignore_late;
  const auto replies =
      co_await Pipeline(client, std::move(queries), deadline, std::move(ignore_late));
  // After a reconnect, the replies may describe a different server.
  if (client.generation() != generation) co_return false;
  if (is_denied(replies[0])) co_return give_up(replies[0].reply.text);
  if (is_denied(replies[1])) co_return give_up(replies[1].reply.text);
  if (!is_text(replies[0]) || !is_text(replies[1])) co_return false;
  context->warn(eviction_warning(context->endpoints()[node].name, replies[2].reply.text));
  auto info = parse_server_info(replies[0].reply.text, replies[1].reply.text);
  link.identified = generation;
  link.identified_at = sent;
  if (!info) {
    context->servers().mark_unidentified(node, "INFO lacks run_id, uptime_in_seconds or role");
    co_return true;
  }
  if (info->cluster && context->slots() != nullptr) context->slots()->refresh();
  if (context->servers().update(node, std::move(*info), context->env().now())) {
    context->notify_leases();
  }
  link.incarnation = context->servers().incarnation(node);
  co_return true;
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

}  // namespace holdfast
