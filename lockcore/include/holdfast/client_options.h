// Options for Client (<holdfast/client.h>).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/credentials.h>
#include <holdfast/deployment_options.h>
#include <holdfast/duration.h>
#include <holdfast/tls_options.h>

namespace holdfast {

class Observer;  // In <holdfast/observer.h>.

// An optional TlsOptions for which `{}` does not compile, because that would mean plain text.
struct OptionalTls : std::optional<TlsOptions> {
  OptionalTls(std::nullopt_t) noexcept {}
  OptionalTls(TlsOptions options) : optional(std::move(options)) {}
  OptionalTls(std::optional<TlsOptions> options) : optional(std::move(options)) {}
  OptionalTls() = delete;  // Write TlsOptions() for TLS, or std::nullopt for plain text.
};

using WarningHandler = std::function<void(const std::string& text)>;

struct ClientOptions {
  // The lock nodes. One entry selects a single instance. Several independent servers select
  // Redlock, where a lock needs a majority; use an odd number, at most 15. Accepted forms:
  //
  //   host:port, [2001:db8::1]:6379                      TCP. The default port is 6379.
  //   redis://user:password@host:port/db                 Everything but the host is optional.
  //   unix:/run/redis.sock                               Unix socket.
  //   sentinel://user:password@host:port,host/master/db  Sentinel. The default port is 26379.
  //   cluster://user:password@host:port,host:port        Several nodes of one Redis Cluster.
  //   rediss://, rediss+sentinel://, rediss+cluster://   The same over TLS.
  //
  // Percent-encode reserved characters in the user and password. Both override the fields below. In
  // a Sentinel URL they apply to the master. No error or warning contains them.
  //
  // Host names are resolved for each new connection, and a node counts as down until that succeeds.
  // The client leaves an address that is down, frozen or read-only for the name's next one. Only
  // one of them may be a master. It follows a name that moves within about 7 s. A lease survives
  // that if two thirds of its ttl are longer than those 7 s and the move together. A move behind an
  // unchanged address, such as the cluster IP of a Kubernetes Service, is invisible.
  // A server listed under several addresses is recognized by its run_id and gets one vote.
  //
  // With Sentinel, the client follows the master across failovers. Replication is asynchronous, so
  // a failover can lose a lock; DeploymentOptions::wait_for_replica reduces that risk. The client
  // learns the Sentinels that are not listed. If no majority agrees on a master, calls fail with a
  // message that lists each Sentinel's reply.
  //
  // A Redis Cluster is one entry. The address of any of its nodes is enough; cluster:// also lets
  // the client start while that node is down. As with Sentinel, a failover can lose a lock. A
  // holder can count on its lease only if the failover takes less than two thirds of the ttl.
  // While a slot migrates, Redis refuses a script unless all its keys exist on one node. In that
  // slot, a lock with fencing, a ticket and an all_of() with several keys then fail with TRYAGAIN,
  // and other waiters poll. Renewals and releases always work.
  std::vector<std::string> nodes = {};
  std::string user = {};           // ACL user for all nodes. Empty means the default user.
  std::string password = {};       // AUTH is skipped if user and password are both empty.
  std::string sentinel_user = {};  // Sentinels have their own credentials.
  std::string sentinel_password = {};
  // Supplies the user and password for each new connection, also to Sentinels and cluster nodes.
  // It cannot be combined with the four fields above, or with credentials in a URL.
  CredentialsCallback credentials = {};
  // If set, as with `.tls = TlsOptions()`, all TCP nodes use TLS, even without "rediss://".
  // A node whose handshake fails counts as down, and the error of an acquire gives the reason.
  OptionalTls tls = std::nullopt;
  // Set to false behind a proxy that disconnects on INFO or ROLE, such as twemproxy, and behind
  // any proxy that spreads keys over several servers. The client then acquires several keys one by
  // one. It cannot detect restarts, replicas, duplicate servers or an unsafe eviction policy.
  // Redlock therefore also needs DeploymentOptions::durable_nodes.
  bool probe_servers = true;
  DeploymentOptions deployment = {};
  // Optional receiver of all lock events, such as Metrics. It is called from various threads, but
  // never concurrently. It must outlive the Client, and must not block, throw, or call the Client
  // or its locks.
  Observer* observer = nullptr;
  // How often to poll each node with INFO cpu for Observer::on_node_load(). Zero disables polling.
  // The minimum is one second. Fifteen seconds matches a typical Prometheus scrape interval.
  Duration load_every = Duration::zero();
  // Receives each of Client::warnings(), and each loss that no Lock::on_lost() callback receives.
  // If it is empty, they go to standard error. It runs like such a callback.
  WarningHandler on_warning = {};
};

}  // namespace holdfast
