// Options for Client (<holdfast/client.h>).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <holdfast/observer.h>
#include <holdfast/time.h>
#include <holdfast/tls_options.h>

namespace holdfast {

struct ClientOptions {
  // The lock nodes. One entry selects a single instance. Several independent servers select
  // Redlock, where a lock needs a majority; use an odd number, at most 15. Accepted forms:
  //
  //   host:port, [2001:db8::1]:6379, redis://host:port  TCP. The default port is 6379.
  //   unix:/run/redis.sock                              Unix socket.
  //   sentinel://host:port,host:port/mymaster           Sentinel. The default port is 26379.
  //   rediss://..., rediss+sentinel://...               The same over TLS.
  //
  // Host names are resolved for each new connection, and a node counts as down until that succeeds.
  // The client reconnects to a host that stops responding after 8 s if the connection is idle, or
  // after about 1 s if requests are timing out. A lease of 3 s survives this. A server listed under
  // several addresses is recognized by its run_id and gets one vote.
  //
  // With Sentinel, the client follows the master across failovers. Replication is asynchronous, so
  // a failover can lose a lock; set LockOptions::replicas to reduce that risk. If no Sentinel
  // reports a master, calls fail with a message that lists each Sentinel's reply.
  //
  // Redis Cluster is not supported: the client does not follow MOVED redirects.
  std::vector<std::string> nodes = {};
  std::string user = {};           // ACL user for all nodes. Empty means the default user.
  std::string password = {};       // AUTH is skipped if user and password are both empty.
  std::string sentinel_user = {};  // Sentinels have their own credentials.
  std::string sentinel_password = {};
  // If set, all TCP nodes use TLS, even without "rediss://". A node whose handshake fails counts as
  // down, and Lock::last_text() gives the reason.
  std::optional<TlsOptions> tls = {};
  // Optional receiver of all lock events, such as Metrics. It is called from various threads, but
  // never concurrently. It must outlive the Client, and must not block, throw, or call the Client
  // or its locks.
  Observer* observer = nullptr;
  // How often to poll each node with INFO cpu for Observer::on_node_load(). Zero disables polling,
  // and the minimum is one second. Fifteen seconds matches a typical Prometheus scrape interval.
  Duration load_every = Duration::zero();
};

}  // namespace holdfast
