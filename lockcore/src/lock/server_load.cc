#include <algorithm>
#include <memory>
#include <utility>

#include <holdfast/server_load.h>

#include "lockcore/src/lock/hold.h"
#include "lockcore/src/redis/info_text.h"

namespace holdfast {

namespace {

void tell(ClientContext& nodes, std::size_t node, const Reply& answer) {
  const auto user = info_seconds(answer.text, "used_cpu_user");
  const auto system = info_seconds(answer.text, "used_cpu_sys");
  if (!user || !system) return;
  nodes.observer->on_node_load({static_cast<std::uint32_t>(node), *user, *system});
}

Task<void> watch_node(std::shared_ptr<ClientContext> nodes, std::size_t node, Duration every) {
  Env& env = nodes->env;
  while (!nodes->left) {
    const Instant next = env.now() + every;
    const Instant deadline = env.now() + std::min<Duration>(every, std::chrono::seconds(1));
    const std::shared_ptr<Link> link = shared_link(*nodes, node);
    Command question = {"INFO", "cpu"};
    const std::uint64_t turn = link->begin();
    const CallResult result = co_await Call(*link->client, std::move(question), deadline);
    if (result.answered()) {
      link->end(turn);
      tell(*nodes, node, result.reply);
    }
    if (nodes->left) co_return;
    co_await Wait(*nodes->end, next);
  }
}

}  // namespace

void watch_load(LockClient& client, Duration every) {
  const std::shared_ptr<ClientContext>& nodes = client.shared();
  every = std::clamp<Duration>(every, std::chrono::seconds(1), std::chrono::days(365));
  for (std::size_t node = 0; node < nodes->endpoints.size(); ++node) {
    nodes->env.spawn(watch_node(nodes, node, every), ThreadRole::watchdog);
  }
}

}  // namespace holdfast
