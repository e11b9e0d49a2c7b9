// Client: the front door of the lock library for programs whose threads block.
//
//   holdfast::Client client({.nodes = {"10.0.0.1:6379"}});
//   holdfast::Lock lock(client, "stock/42");          // lockcore/include/holdfast/blocking_lock.h
//   const std::scoped_lock guard(lock);
//
// One Client a process and set of Redis nodes, shared by all its threads; it keeps one connection a
// node. The calling threads do the work themselves; two threads of the client's own renew leases
// and tell losses. A program with an event loop of its own uses LockClient
// (lockcore/include/holdfast/lock.h) and EventLoop instead.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <holdfast/lock_error.h>
#include <holdfast/observer.h>
#include <holdfast/time.h>
#include <holdfast/tls_options.h>

namespace holdfast {

namespace detail {
class ClientCore;
}

// One of the ways to say where the lock lives; more may come beside `nodes`.
struct ClientOptions {
  // "host:port", "[2001:db8::1]:6379", "unix:/run/redis.sock"; a host alone has port 6379. One: a
  // single instance. N that are independent of each other: a lock needs a majority of them
  // (Redlock); N is odd then, at most 15. A host name is resolved anew for each connection; one
  // that cannot be resolved, or not soon, is a node that is down. A host that fell silent is
  // connected to anew after 8 s, or as soon as a call ends unheard a second after the first one
  // that did: renewals see to it that a lease of 3 s outlives a lost connection. One server behind
  // several addresses has one vote, as its run id shows. A Redis Cluster is none of these: its
  // nodes refuse the keys of others (MOVED).
  //
  // "sentinel://10.0.0.1:26379,10.0.0.2,10.0.0.3/mymaster": the master that these Sentinels know by
  // that name (a host alone has port 26379). They are asked where it is, and a lock follows it
  // through failovers; see lockcore/src/redis/master_connection.h for what it cannot survive, and
  // set LockOptions::replicas. While none of them answers, or none knows the name, calls fail with
  // a text that says what each of them said.
  //
  // "rediss://host:port", "rediss+sentinel://host:port,host:port/name": the same by TLS.
  // "redis://host:port" is "host:port".
  std::vector<std::string> nodes = {};
  std::string user = {};           // empty: Redis's default user
  std::string password = {};       // both empty: no login. The same for all nodes
  std::string sentinel_user = {};  // the same for the Sentinels, which have their own
  std::string sentinel_password = {};
  // Given: all nodes but unix sockets are reached by TLS, with "rediss" or without. A server whose
  // TLS fails counts as one that is down, and last_text() tells why.
  std::optional<TlsOptions> tls = {};
  // Told of each step of each lock, by whichever thread drives the client at that moment, never by
  // two at once. Must not block, throw, or call the client or its locks. Outlives the client.
  Observer* observer = nullptr;
  // How often each node is asked for its processor time (INFO cpu), for Observer::on_node_load();
  // at least a second, 0: never. Fifteen seconds suit the usual intervals at which metrics are
  // read.
  Duration load_every = Duration::zero();
};

class Client {
 public:
  // Connects in the background: a server that is down is no error here. Throws LockError: invalid
  // (no nodes, more than 16, one twice, an address or a file for TLS that cannot be read),
  // unsupported (TLS without hiredis_ssl); std::system_error when the system has no threads or
  // descriptors left.
  explicit Client(ClientOptions options);

  // Sends nothing. Calls of its locks that are under way end with LockErrc::closed; locks that are
  // held are lost at once (LossReason::released): nobody renews them any more, and their keys go
  // with their TTL, so release first what others wait for. Locks may outlive their client.
  //
  // In a child of fork() the client and its locks are of no use, because connections and leases are
  // the parent's: calls fail with LockErrc::forked, held() is false, and destroying them harms the
  // parent's in no way. What other threads had in use when the process forked stays allocated.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // What works, but not as whoever wrote the options may think: an even number of nodes.
  const std::vector<std::string>& warnings() const noexcept;

 private:
  friend class Lock;
  std::shared_ptr<detail::ClientCore> core_;
};

}  // namespace holdfast
