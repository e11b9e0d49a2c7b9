// What INFO and ROLE have revealed about the master behind one address. Performs no I/O.
#pragma once

#include <string>
#include <string_view>

#include <holdfast/redis_client.h>
#include <holdfast/time.h>

#include "lockcore/src/redis/replica_status.h"

namespace holdfast {

// The texts of the sections of INFO. One that the server denies is empty.
struct InfoSections {
  std::string_view server, replication, memory;
};

// The start of the master's process.
struct MasterStart {
  // The latest time at which it can have been. Replicas that vouch for the master move this back to
  // their own start.
  Instant at = Instant::min();
  // What the client has known of the master before it, if anything.
  struct Predecessor {
    Instant seen_at = Instant::min();  // It was still running then.
    std::string replication_id = {};
    int replicas = 0;
  } predecessor = {};
  bool is_restart = false;   // Another master has run before it.
  bool is_harmless = false;  // It has the keys of that one, as far as replication passes them on.
  Instant examined_at = Instant::min();  // When the client last looked for evidence of either.
  bool has_asked_replicas = false, has_asked_config = false;
};

class MasterFacts {
 public:
  // Records the replies to INFO, which was sent at `sent`. Uses whichever fields they have.
  void update(const InfoSections& info, Instant sent, Instant now);
  // Records the reply of the same master to ROLE, which was sent at `sent`.
  void update(const Reply& role, Instant sent);

  // Returns true if ROLE cannot keep the facts current.
  bool needs_info(Instant now) const;
  // Returns true if the server has replied within `max_age`.
  bool is_fresh(Instant now, Duration max_age) const { return seen_at_ > now - max_age; }
  const std::string& run_id() const noexcept { return run_id_; }
  // Returns why the server can evict a lock, or "".
  const std::string& eviction() const noexcept { return eviction_; }
  // Returns the latest time at which a restart can have lost keys, or Instant::min().
  Instant restarted_at() const noexcept;

  ReplicaStatus replicas;
  MasterStart start;
  Instant replica_is_slow_until{};  // Until then, waiting for all replicas is not worth the time.

 private:
  void note_process(std::string_view server, Instant now);

  std::string run_id_;
  std::string replication_id_;
  std::string eviction_;
  Instant seen_at_ = Instant::min();  // The current process was running after this time.
  Instant started_ = Instant::min();
  Instant info_at_ = Instant::min();
  Instant earlier_restart_ = Instant::min();  // restarted_at() of the previous process.
};

}  // namespace holdfast
