// Decides whether, and by when, a client can be expected to remove its key from a node.
#pragma once

#include <vector>

#include "reports/check/context.h"

namespace holdfast::check {

// Indexes the history on first use, because most runs leave no key behind.
class Cleanup {
 public:
  explicit Cleanup(const CheckContext& context) : context_(context) {}

  // Returns the last command of the key's grant that ran on the key's node.
  Moment last_command(const KeySpan& key);

  // Returns the time by which `node` must have executed a command that was due at `time.begin`:
  // after one request timeout of uninterrupted reachability. If the lock uses WAIT, the timeout
  // follows the node's clock, because the command may be queued behind a WAIT. The result is after
  // `time.end` if the node stays unreachable.
  Nanos execution_deadline(const Grant& grant, NodeId node, Interval time);

  // Returns true if something between the acquire call and `due` may have prevented the client from
  // deleting the key:
  // - The client crashed, or the node changed its role.
  // - The lock uses WAIT and the node's clock jumped back, which delays commands behind the WAIT.
  // - The release may have been lost or overtaken, because a connection broke or the node crashed,
  //   replied with errors or stopped replying. This does not apply if no release was sent, or if
  //   the fault preceded a release that reached the key.
  bool is_excused(const KeySpan& key, Nanos due);

 private:
  void build();
  void index_outages();
  bool release_reached(const KeySpan& key);

  const CheckContext& context_;
  std::vector<EventIndex> last_commands_;  // Indexed by grant and node.
  OverlapIndex outages_;                   // The key is the actor, or 0 for all, and the node.
};

}  // namespace holdfast::check
