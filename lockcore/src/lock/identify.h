// Reads the run_id, role, uptime and MasterFacts of the server behind a connection.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <memory>
#include <string_view>
#include <vector>

#include <holdfast/task.h>
#include <holdfast/time.h>

#include "lockcore/src/lock/client_context.h"
#include "lockcore/src/redis/link.h"

namespace holdfast {

// Returns true if the command is denied by an ACL, renamed, or unsupported by a proxy such as
// Envoy.
bool is_denied(const CallResult& result);
// Returns one INFO for each section, because Redis 6.2 takes no more.
std::vector<Command> info_queries(std::initializer_list<std::string_view> sections);
// Returns the connection of `link` to the server that ClientContext::master_of() has returned.
std::shared_ptr<RedisClient> connection_to_master(const Link& link, std::size_t master);

// Updates context->servers() for `node`, unless that was done on `link` within the last second.
// Concurrent callers share one request. Returns false on a timeout or transient error. A server
// that denies INFO or must not be probed is marked as unidentified, which counts as success. If the
// run_id has changed, wakes the watchdogs of all leases. Warns about an unsafe eviction policy.
Task<bool> identify(std::shared_ptr<ClientContext> context, std::size_t node,
                    std::shared_ptr<Link> link, Instant deadline);

// Updates the facts about the master of `key`, which has just executed a write on `link`.
// identify() does that too, except in a Redis Cluster, where this call does it once a second and
// after each reconnect. With `is_urgent`, it asks in any case. Returns false on a timeout or
// transient error.
Task<bool> inspect_master(ClientContext& context, std::size_t node, std::string_view key,
                          Link& link, bool is_urgent, Instant deadline);

// Identifies the only node in the background, so that the client notices if it restarts before the
// first acquire. Does nothing unless DeploymentOptions::wait_after_restart applies. A client
// knows a master of a Redis Cluster only from its first lock there.
void meet_server(const std::shared_ptr<ClientContext>& context);

}  // namespace holdfast
