// CLIENT KILL, in its old form (an address) and its new one (filters).
#include <optional>
#include <string>

#include "sim/redis/clients/client_description.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

struct Filter {
  std::string address = {};  // An empty filter field matches every client.
  std::string own_address = {};
  std::string type = {};  // In lower case.
  std::optional<std::int64_t> id = {};
  bool skip_me = true;

  bool matches(std::string_view peer_address, std::string_view local_address,
               std::string_view peer_type, std::int64_t peer_id) const {
    return (address.empty() || address == peer_address) &&
           (own_address.empty() || own_address == local_address) &&
           (type.empty() || type == peer_type) && (!id || *id == peer_id);
  }
};

// Closes the matching clients and returns their count. The caller is closed after its reply.
std::int64_t kill(Execution& run, const Filter& filter) {
  std::int64_t killed = 0;
  const auto link = describe_master_link(run.server);
  if (link && filter.matches(link->address, link->own_address, "master", MasterLink::kId)) {
    ++killed;
    run.server.replication().reconnect();
  }
  run.server.sessions().each([&](Session& session) {
    const SessionId id = session.id;
    if (!filter.matches(run.process.host().client_address(id), own_address(run.server),
                        client_type(session), id)) {
      return;
    }
    if (id == run.session && filter.skip_me) return;
    ++killed;
    id == run.session ? void(session.modes |= kCloseAfterReply)
                      : run.server.dispatcher().disconnect(id);
  });
  return killed;
}

void read_option(std::string_view name, std::string_view value, Filter& filter) {
  if (equals_lowercase(name, "id")) {
    filter.id = parse_integer(value);
    if (filter.id.value_or(0) < 1) throw CommandError("ERR client-id should be greater than 0");
  } else if (equals_lowercase(name, "type")) {
    filter.type = read_client_type(value);
  } else if (equals_lowercase(name, "addr")) {
    filter.address = value;
  } else if (equals_lowercase(name, "laddr")) {
    filter.own_address = value;
  } else if (equals_lowercase(name, "user")) {
    if (value == "default") return;
    throw CommandError("ERR No such user '" + std::string(value) + "'");
  } else if (equals_lowercase(name, "skipme") &&
             (equals_lowercase(value, "yes") || equals_lowercase(value, "no"))) {
    filter.skip_me = equals_lowercase(value, "yes");
  } else {
    throw CommandError(kSyntaxError);
  }
}

void client_kill(Execution& run) {
  Filter filter;
  if (run.size() == 3) {
    filter.address = run[2];
    filter.skip_me = false;
    return kill(run, filter) == 0 ? run.error("ERR No such client") : run.ok();
  }
  if (run.size() % 2 != 0) return run.syntax_error();
  for (std::size_t i = 2; i < run.size(); i += 2) {
    read_option(run[i], run[i + 1], filter);
  }
  run.number(kill(run, filter));
}

constexpr CommandSpec kClientKillCommands[] = {
    {"client|kill", -3, kAdmin | kNoScript | kLoading | kStale, 0, 0, 0, client_kill},
};

}  // namespace

std::span<const CommandSpec> client_kill_commands() { return kClientKillCommands; }

}  // namespace holdfast::sim::redis
