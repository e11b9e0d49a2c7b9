#include "lockcore/src/lock/identify.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace holdfast {

namespace {

// No right to ask, the command has another name there, or a proxy does not know it (Envoy's says so
// in small letters). Other errors pass.
bool refuses(const CallResult& result) {
  constexpr std::array kRefusals = {"NOPERM", "ERR", "unsupported command"};
  return result.reply.is_error() &&
         std::any_of(kRefusals.begin(), kRefusals.end(),
                     [&](const char* start) { return result.reply.text.starts_with(start); });
}

bool is_text(const CallResult& result) {
  return result.answered() &&
         (result.reply.type == Reply::Type::bulk || result.reply.type == Reply::Type::verbatim);
}

// On the connection `asked_on`, whatever was learnt on it before.
Task<bool> ask(const std::shared_ptr<ClientContext>& nodes, std::size_t node, Link& link,
               std::uint64_t asked_on, Instant deadline) {
  RedisClient& client = *link.client;
  const Instant asked_at = nodes->env.now();
  // Behind one connection only the role changes. All else is asked when it did.
  if (link.is_identified() && nodes->servers.is_master(node, link.life)) {
    Command question = {"ROLE"};
    const CallResult role = co_await Call(client, std::move(question), deadline);
    if (client.generation() != asked_on) co_return false;
    if (is_master_reply(role)) {
      link.identified_at = asked_at;
      co_return true;
    }
    if (!role.answered() && !refuses(role)) co_return false;
  }

  std::vector<Command> questions;
  questions.reserve(2);
  questions.emplace_back().add("INFO").add("server");
  questions.emplace_back().add("INFO").add("replication");
  LateReply nobody;
  const auto answers = co_await Pipeline(client, std::move(questions), deadline, std::move(nobody));
  // On a connection that was replaced meanwhile nobody knows whose answer this is.
  if (client.generation() != asked_on) co_return false;
  if (refuses(answers[0]) || refuses(answers[1])) {
    nodes->servers.refuse(node,
                          refuses(answers[0]) ? answers[0].reply.text : answers[1].reply.text);
    link.identified = asked_on;
    link.identified_at = Instant::max();  // it will say no more on this connection
    co_return true;
  }
  if (!is_text(answers[0]) || !is_text(answers[1])) co_return false;
  auto info = read_info(answers[0].reply.text, answers[1].reply.text);
  link.identified = asked_on;
  link.identified_at = asked_at;
  if (!info) {
    nodes->servers.refuse(node, "INFO lacks run_id, uptime_in_seconds or role");
    co_return true;
  }
  if (nodes->servers.learn(node, std::move(*info), nodes->env.now())) {
    for (Hold* hold : nodes->armed) hold->changed.notify();
  }
  link.life = nodes->servers.life(node);
  co_return true;
}

}  // namespace

Task<bool> identify(std::shared_ptr<ClientContext> nodes, std::size_t node,
                    std::shared_ptr<Link> link, Instant deadline) {
  const auto present = [&link] { return std::max<std::uint64_t>(link->client->generation(), 1); };
  while (link->asked == present()) {
    const bool answered = co_await Wait(*nodes->identified, deadline);
    if (!answered) co_return false;
  }
  if (link->is_identified(nodes->env.now())) co_return true;
  const std::uint64_t asked_on = present();  // or not yet
  link->asked = asked_on;
  const bool known = co_await ask(nodes, node, *link, asked_on, deadline);
  if (link->asked == asked_on) link->asked = 0;
  nodes->identified->notify();
  co_return known;
}

}  // namespace holdfast
