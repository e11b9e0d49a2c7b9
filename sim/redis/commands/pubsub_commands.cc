// The pub/sub commands, including sharded pub/sub.
#include <string>
#include <utility>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/glob.h"

namespace holdfast::sim::redis {

namespace {

// Confirms one channel. The last confirmation is the command's reply, and earlier ones are pushes.
// Inside a transaction they are collected in one push, which EXEC unpacks.
void confirm_channel(Execution& run, ChannelKind kind, Reply name) {
  const std::int64_t count = run.server.pubsub().count(run.session, kind);
  Reply push = make_push({Reply::bulk(run.spec.name), std::move(name), Reply::number(count)});
  if (run.in_transaction) {
    run.reply.type = Reply::Type::push;
    run.reply.elements.push_back(std::move(push));
    return;
  }
  if (!run.reply.elements.empty()) run.server.replies().push(run.session, std::move(run.reply));
  run.reply = std::move(push);
}

template <ChannelKind Kind>
void subscribe_to(Execution& run) {
  for (std::size_t i = 1; i < run.size(); ++i) {
    run.server.pubsub().subscribe(run.session, Kind, run[i]);
    confirm_channel(run, Kind, Reply::bulk(run[i]));
  }
}

template <ChannelKind Kind>
void unsubscribe_from(Execution& run) {
  std::vector<std::string> names;
  for (std::size_t i = 1; i < run.size(); ++i) names.emplace_back(run[i]);
  if (names.empty()) names = run.client().ensure_extras().channels[static_cast<std::size_t>(Kind)];
  for (const std::string& name : names) {
    run.server.pubsub().unsubscribe(run.session, Kind, name);
    confirm_channel(run, Kind, Reply::bulk(name));
  }
  if (names.empty()) confirm_channel(run, Kind, Reply());
}

void ssubscribe(Execution& run) {
  if (run.in_transaction) {
    return run.error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
  }
  subscribe_to<ChannelKind::shard>(run);
}

// Forwards a message through the replication stream or, in a cluster, over the cluster bus.
void propagate_message(Execution& run, bool to_shard) {
  Cluster* const cluster = run.server.cluster();
  if (cluster == nullptr) return run.data.propagation().publish(run.command);
  cluster->publish(run[1], run[2], to_shard);
}

void publish(Execution& run) {
  run.number(run.server.pubsub().publish(run[1], run[2]));
  propagate_message(run, false);
}

void spublish(Execution& run) {
  run.number(run.server.pubsub().publish_to_shard(run[1], run[2]));
  propagate_message(run, true);
}

template <ChannelKind Kind>
void list_channels(Execution& run) {
  if (run.size() > 3) {
    return run.error("ERR unknown subcommand or wrong number of arguments for '" +
                     std::string(run[1]) + "'. Try PUBSUB HELP.");
  }
  run.array();
  for (const auto& [name, sessions] : run.server.pubsub().listeners(Kind)) {
    if (run.size() == 2 || matches_glob(run[2], name)) run.element(name);
  }
}

template <ChannelKind Kind>
void count_listeners(Execution& run) {
  run.array();
  const PubSub::Listeners& all = run.server.pubsub().listeners(Kind);
  for (std::size_t i = 2; i < run.size(); ++i) {
    const auto it = all.find(run[i]);
    const std::size_t count = it == all.end() ? 0 : it->second.size();
    run.element(run[i]);
    run.reply.elements.push_back(Reply::number(static_cast<std::int64_t>(count)));
  }
}

void numpat(Execution& run) {
  const auto& patterns = run.server.pubsub().listeners(ChannelKind::pattern);
  run.number(static_cast<std::int64_t>(patterns.size()));
}

constexpr std::uint32_t kSubscribeFlags =
    kAllowSubscribed | kPubSub | kNoScript | kLoading | kStale;
constexpr std::uint32_t kPublishFlags = kPubSub | kLoading | kStale | kFast | kMayReplicate;
constexpr std::uint32_t kPubsubQueryFlags = kPubSub | kLoading | kStale;
constexpr CommandSpec kPubsubCommands[] = {
    {"subscribe", -2, kSubscribeFlags, 0, 0, 0, subscribe_to<ChannelKind::channel>},
    {"unsubscribe", -1, kSubscribeFlags, 0, 0, 0, unsubscribe_from<ChannelKind::channel>},
    {"psubscribe", -2, kSubscribeFlags, 0, 0, 0, subscribe_to<ChannelKind::pattern>},
    {"punsubscribe", -1, kSubscribeFlags, 0, 0, 0, unsubscribe_from<ChannelKind::pattern>},
    {"ssubscribe", -2, kSubscribeFlags | kSince70, 1, -1, 1, ssubscribe},
    {"sunsubscribe", -1, kSubscribeFlags | kSince70, 1, -1, 1,
     unsubscribe_from<ChannelKind::shard>},
    {"publish", 3, kPublishFlags, 0, 0, 0, publish},
    {"spublish", 3, kPublishFlags | kSince70, 1, 1, 1, spublish},
    {"pubsub", -2, kContainer, 0, 0, 0, nullptr},
    {"pubsub|channels", -2, kPubsubQueryFlags, 0, 0, 0, list_channels<ChannelKind::channel>},
    {"pubsub|numsub", -2, kPubsubQueryFlags, 0, 0, 0, count_listeners<ChannelKind::channel>},
    {"pubsub|numpat", 2, kPubsubQueryFlags, 0, 0, 0, numpat},
    {"pubsub|shardchannels", -2, kPubsubQueryFlags | kSince70, 0, 0, 0,
     list_channels<ChannelKind::shard>},
    {"pubsub|shardnumsub", -2, kPubsubQueryFlags | kSince70, 0, 0, 0,
     count_listeners<ChannelKind::shard>},
};

}  // namespace

std::span<const CommandSpec> pubsub_commands() { return kPubsubCommands; }

}  // namespace holdfast::sim::redis
