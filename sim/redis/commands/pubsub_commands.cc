// The pub/sub commands, including sharded pub/sub.
#include <string>
#include <utility>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/glob.h"

namespace holdfast::sim::redis {

namespace {

// Sends one confirmation per channel: the last as the command's reply, the earlier ones as pushes.
// Inside a transaction they are collected in one push, which EXEC unpacks.
class Confirmations {
 public:
  Confirmations(Execution& run, std::string_view verb, ChannelKind kind)
      : run_(run), verb_(verb), kind_(kind) {}
  void add(Reply name) {
    const std::int64_t count = run_.server.pubsub().count(run_.session, kind_);
    Reply confirmation = make_push({Reply::bulk(verb_), std::move(name), Reply::number(count)});
    if (run_.in_transaction) {
      run_.reply.type = Reply::Type::push;
      run_.reply.elements.push_back(std::move(confirmation));
      return;
    }
    if (!run_.reply.elements.empty()) {
      run_.server.replies().push(run_.session, std::move(run_.reply));
    }
    run_.reply = std::move(confirmation);
  }

 private:
  Execution& run_;
  std::string_view verb_;
  ChannelKind kind_;
};

void subscribe_to(Execution& run, ChannelKind kind) {
  Confirmations confirmations(run, run.spec.name, kind);
  for (std::size_t i = 1; i < run.size(); ++i) {
    run.server.pubsub().subscribe(run.session, kind, run[i]);
    confirmations.add(Reply::bulk(run[i]));
  }
}

void unsubscribe_from(Execution& run, ChannelKind kind) {
  Confirmations confirmations(run, run.spec.name, kind);
  std::vector<std::string> names;
  for (std::size_t i = 1; i < run.size(); ++i) names.emplace_back(run[i]);
  if (names.empty()) names = run.client().ensure_extras().channels[static_cast<std::size_t>(kind)];
  for (const std::string& name : names) {
    run.server.pubsub().unsubscribe(run.session, kind, name);
    confirmations.add(Reply::bulk(name));
  }
  if (names.empty()) confirmations.add(Reply());
}

void subscribe(Execution& run) { subscribe_to(run, ChannelKind::channel); }
void psubscribe(Execution& run) { subscribe_to(run, ChannelKind::pattern); }
void ssubscribe(Execution& run) {
  if (run.in_transaction) {
    return run.error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
  }
  subscribe_to(run, ChannelKind::shard);
}
void unsubscribe(Execution& run) { unsubscribe_from(run, ChannelKind::channel); }
void punsubscribe(Execution& run) { unsubscribe_from(run, ChannelKind::pattern); }
void sunsubscribe(Execution& run) { unsubscribe_from(run, ChannelKind::shard); }

// Forwards a message through the replication stream or, in a cluster, over the cluster bus.
void propagate_message(Execution& run, bool to_shard) {
  Cluster* const cluster = run.server.cluster();
  if (cluster == nullptr) return run.data.propagation().publish(run.command);
  cluster->publish(run[1], run[2], to_shard);
}

void publish(Execution& run) {
  const std::int64_t receivers = run.server.pubsub().publish(run[1], run[2]);
  propagate_message(run, false);
  run.number(receivers);
}

void spublish(Execution& run) {
  const std::int64_t receivers = run.server.pubsub().publish_to_shard(run[1], run[2]);
  propagate_message(run, true);
  run.number(receivers);
}

void subcommand_syntax_error(Execution& run, std::string_view subcommand) {
  run.error("ERR unknown subcommand or wrong number of arguments for '" +
            std::string(truncate_argument(subcommand, 128)) + "'. Try PUBSUB HELP.");
}

void list_channels(Execution& run, ChannelKind kind) {
  if (run.size() > 3) return subcommand_syntax_error(run, run[1]);
  run.array();
  for (const auto& [name, sessions] : run.server.pubsub().listeners(kind)) {
    if (run.size() == 2 || matches_glob(run[2], name)) run.element(name);
  }
}

void count_listeners(Execution& run, ChannelKind kind) {
  run.array();
  const PubSub::Listeners& all = run.server.pubsub().listeners(kind);
  for (std::size_t i = 2; i < run.size(); ++i) {
    const auto it = all.find(run[i]);
    const std::size_t count = it == all.end() ? 0 : it->second.size();
    run.element(run[i]);
    run.reply.elements.push_back(Reply::number(static_cast<std::int64_t>(count)));
  }
}

void channels(Execution& run) { list_channels(run, ChannelKind::channel); }
void shardchannels(Execution& run) { list_channels(run, ChannelKind::shard); }
void numsub(Execution& run) { count_listeners(run, ChannelKind::channel); }
void shardnumsub(Execution& run) { count_listeners(run, ChannelKind::shard); }
void numpat(Execution& run) {
  const auto& patterns = run.server.pubsub().listeners(ChannelKind::pattern);
  run.number(static_cast<std::int64_t>(patterns.size()));
}

constexpr std::uint32_t kSubscribeFlags =
    kAllowSubscribed | kPubSub | kNoScript | kLoading | kStale;
constexpr std::uint32_t kPublishFlags = kPubSub | kLoading | kStale | kFast | kMayReplicate;
constexpr std::uint32_t kPubsubQueryFlags = kPubSub | kLoading | kStale;
constexpr CommandSpec kPubsubCommands[] = {
    {"subscribe", -2, kSubscribeFlags, 0, 0, 0, subscribe},
    {"unsubscribe", -1, kSubscribeFlags, 0, 0, 0, unsubscribe},
    {"psubscribe", -2, kSubscribeFlags, 0, 0, 0, psubscribe},
    {"punsubscribe", -1, kSubscribeFlags, 0, 0, 0, punsubscribe},
    {"ssubscribe", -2, kSubscribeFlags | kSince70, 1, -1, 1, ssubscribe},
    {"sunsubscribe", -1, kSubscribeFlags | kSince70, 1, -1, 1, sunsubscribe},
    {"publish", 3, kPublishFlags, 0, 0, 0, publish},
    {"spublish", 3, kPublishFlags | kSince70, 1, 1, 1, spublish},
    {"pubsub", -2, kContainer, 0, 0, 0, nullptr},
    {"pubsub|channels", -2, kPubsubQueryFlags, 0, 0, 0, channels},
    {"pubsub|numsub", -2, kPubsubQueryFlags, 0, 0, 0, numsub},
    {"pubsub|numpat", 2, kPubsubQueryFlags, 0, 0, 0, numpat},
    {"pubsub|shardchannels", -2, kPubsubQueryFlags | kSince70, 0, 0, 0, shardchannels},
    {"pubsub|shardnumsub", -2, kPubsubQueryFlags | kSince70, 0, 0, 0, shardnumsub},
};

}  // namespace

std::span<const CommandSpec> pubsub_commands() { return kPubsubCommands; }

}  // namespace holdfast::sim::redis
