// The connections that carry one lease's commands. A lease keeps to one connection per node while a
// reply is outstanding, so that its release executes after its acquire and its renewals.
//
// Most leases use the client's shared connections. A lease that uses WAIT (always on a single node)
// borrows one from the pool for each write, because WAIT blocks every command behind it. It stays
// on the shared one if the server accepts no other.
#pragma once

#include <cstddef>
#include <memory>

#include "lockcore/src/lock/client_context.h"

namespace holdfast {

class LeaseConnections {
 public:
  LeaseConnections(ClientContext& context, bool uses_wait);
  // Returns the connection of a lease or an acquire that was destroyed without a release.
  ~LeaseConnections();
  LeaseConnections(const LeaseConnections&) = delete;
  LeaseConnections& operator=(const LeaseConnections&) = delete;

  // Makes borrow() take a connection from the pool from now on.
  void start_using_wait() noexcept { uses_wait_ = true; }
  bool uses_wait() const noexcept { return uses_wait_; }
  // Prepares an attempt. Leases that are acquired by one script use the connection of the first,
  // `leader`, which must have borrowed one first.
  void borrow(const LeaseConnections& leader);
  // Prepares a renewal or a release. It shares a connection if `most` are taken.
  void borrow(std::size_t most);
  // Returns a borrowed connection, unless a release is running on it. The lease's other commands
  // must have their replies.
  void use_shared();
  // Calls use_shared() between the writes of a held lock. The only lease of a client without
  // safeguards keeps its connection instead, because that is how it notices a reconnect.
  void rest();
  bool is_borrowed() const noexcept { return borrowed_; }

  std::size_t size() const noexcept { return nodes_.size(); }
  const std::shared_ptr<Link>& link(std::size_t node) const noexcept { return nodes_[node].link; }

  void mark_confirmed(std::size_t node) noexcept { nodes_[node].generation = generation(node); }
  // Returns true if `node` has reconnected since mark_confirmed() or the previous call.
  bool consume_reconnect(std::size_t node) noexcept;

  // Returns a borrowed connection to the pool once every begin_release() has had its end_release().
  void retire();
  void begin_release() noexcept { ++running_releases_; }
  void end_release();
  bool is_releasing() const noexcept { return running_releases_ > 0; }

 private:
  struct Node {
    std::shared_ptr<Link> link;
    std::uint64_t generation = 0;
  };
  std::uint64_t generation(std::size_t node) const { return link(node)->client->generation(); }
  void switch_to(std::shared_ptr<Link> link, bool is_borrowed);

  ClientContext& context_;
  detail::PooledVector<Node> nodes_;
  int running_releases_ = 0;
  bool uses_wait_;
  bool borrowed_ = false;
  bool retired_ = false;
};

}  // namespace holdfast
