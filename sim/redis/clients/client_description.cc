#include "sim/redis/clients/client_description.h"

#include <algorithm>

#include "sim/redis/replication/backlog.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

// The query buffer size and total memory of an idle connection in Redis, in bytes.
constexpr std::int64_t kQueryBuffer = 20'474;
constexpr std::int64_t kIdleClientMemory = 22'272;
constexpr Duration kQueryBufferIdleTime = std::chrono::seconds(2);  // Then Redis frees the buffer.

class Line {
 public:
  Line& add(std::string_view name, std::string_view value) {
    if (!text_.empty()) text_.push_back(' ');
    text_.append(name).append("=").append(value);
    return *this;
  }
  Line& add(std::string_view name, std::int64_t value) { return add(name, std::to_string(value)); }
  std::string take() { return std::move(text_); }

 private:
  std::string text_;
};

std::string flags_of(const Session& session) {
  std::string flags;
  const auto flag = [&flags](bool is_set, char ch) {
    if (is_set) flags.push_back(ch);
  };
  const bool tracking = session.is(kTracking);
  flag(session.is(kMonitors), 'O');
  flag(session.is(kReplica), 'S');
  flag(session.is(kSubscribed), 'P');
  flag(session.is(kInMulti), 'x');
  flag(session.blocked, 'b');
  flag(tracking, 't');
  flag(tracking && session.extras->tracking.redirect_broken, 'R');
  flag(tracking && session.extras->tracking.broadcast, 'B');
  flag(session.is(kDirtyCas), 'd');
  flag(session.is(kCloseAfterReply), 'c');
  flag(session.is(kNoEvict), 'e');
  return flags.empty() ? "N" : flags;
}

std::int64_t argument_bytes(const Command& command) {
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < command.size(); ++i) bytes += command[i].size();
  return static_cast<std::int64_t>(bytes);
}

std::int64_t queue_bytes(const Session& session) {
  std::int64_t bytes = 0;
  if (!session.extras) return 0;
  for (const QueuedCommand& queued : session.extras->queue) bytes += argument_bytes(queued.command);
  return bytes;
}

}  // namespace

std::string own_address(Instance& server) {
  return "127.0.0.1:" + std::to_string(server.process().options().port);
}

std::string_view client_type(const Session& session) {
  if (session.is(kReplica)) return "replica";
  return session.is(kSubscribed) ? "pubsub" : "normal";
}

std::string_view read_client_type(std::string_view text) {
  if (equals_lowercase(text, "slave")) return "replica";
  for (const std::string_view known : {"normal", "pubsub", "master", "replica"}) {
    if (equals_lowercase(text, known)) return known;
  }
  throw CommandError("ERR Unknown client type '" + std::string(text) + "'");
}

std::optional<MasterLink> describe_master_link(Instance& server) {
  const Replication& replication = server.replication();
  if (!replication.connected()) return std::nullopt;
  constexpr int kFirstPort = 60'000;  // The source port is made up.
  MasterLink link{"127.0.0.1:" + std::to_string(replication.master().value().port),
                  "127.0.0.1:" + std::to_string(kFirstPort + server.process().options().node)};
  const Duration age = server.process().kernel().now() - replication.connected_since();

  Line line;
  line.add("id", MasterLink::kId).add("addr", link.address).add("laddr", link.own_address);
  line.add("fd", 8).add("name", "").add("age", age / std::chrono::seconds(1));
  line.add("idle", replication.silent_seconds());
  line.add("flags", "M").add("db", 0).add("sub", 0).add("psub", 0);
  line.add("ssub", 0).add("multi", -1).add("qbuf", 0).add("qbuf-free", 0).add("argv-mem", 0);
  line.add("multi-mem", 0).add("rbs", 1024).add("rbp", 0).add("obl", 0).add("oll", 0);
  line.add("omem", 0).add("tot-mem", kIdleClientMemory - kQueryBuffer).add("events", "r");
  line.add("cmd", "ping").add("user", "(superuser)").add("redir", -1).add("resp", 2);
  link.line = line.take();
  return link;
}

std::string describe_client(Instance& server, SessionId id) {
  const Session& session = server.sessions()[id];
  const SimTime now = server.process().kernel().now();
  const CurrentCommand& current = server.sessions().current();
  const Command* running = id == current.session ? current.command : nullptr;
  const ServerHost::QueryBuffer input = server.process().host().query_buffer_of(id);
  const std::int64_t unread = running == nullptr ? input.unread : wire_size(*running);
  const bool in_multi = session.is(kInMulti);
  constexpr Duration kSecond = std::chrono::seconds(1);
  Line line;
  line.add("id", id).add("addr", server.process().host().client_address(id));
  line.add("laddr", own_address(server)).add("fd", id + 7).add("name", session.name);
  line.add("age", (now - session.opened) / kSecond).add("idle", (now - session.active) / kSecond);
  line.add("flags", flags_of(session)).add("db", session.database);
  line.add("sub", session.subscriptions(ChannelKind::channel));
  line.add("psub", session.subscriptions(ChannelKind::pattern));
  line.add("ssub", session.subscriptions(ChannelKind::shard));
  const std::size_t queued = in_multi && session.extras ? session.extras->queue.size() : 0;
  line.add("multi", in_multi ? static_cast<std::int64_t>(queued) : -1);
  const std::int64_t buffer = now - session.active > kQueryBufferIdleTime
                                  ? unread
                                  : std::max({kQueryBuffer, unread, input.reserved});
  line.add("qbuf", unread).add("qbuf-free", buffer - unread);
  line.add("argv-mem", running == nullptr ? 0 : argument_bytes(*running));
  line.add("multi-mem", queue_bytes(session));
  line.add("rbs", 1024).add("rbp", 0).add("obl", 0).add("oll", 0).add("omem", 0);
  line.add("tot-mem", kIdleClientMemory - kQueryBuffer + buffer + unread).add("events", "r");
  const CommandSpec* last = session.last_command;
  const std::string_view unlisted = session.is(kReplica) ? "replconf" : "NULL";
  line.add("cmd", last == nullptr ? unlisted : last->name).add("user", "default");
  const bool tracking = session.is(kTracking);
  line.add("redir", tracking ? std::int64_t{session.extras->tracking.redirect} : -1);
  line.add("resp", session.resp3 ? 3 : 2);
  if ((server.process().version().missing_commands & kSince72) == 0) {
    static const LibraryName kNone;
    const LibraryName& library = session.extras ? session.extras->library : kNone;
    line.add("lib-name", library.name).add("lib-ver", library.version);
  }
  return line.take();
}

}  // namespace holdfast::sim::redis
