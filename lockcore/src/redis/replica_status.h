// What a master's INFO and ROLE have revealed about its replicas. Performs no I/O.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include <holdfast/redis_client.h>
#include <holdfast/time.h>

namespace holdfast {

// One replica, as its master lists it. `host` refers to the text that was read.
struct ListedReplica {
  std::string_view host = {};
  std::uint16_t port = 0;  // 0 for the hidden replica of a service, which never has an offset.
  bool is_online = true;
  std::int64_t offset = 0, lag = 0;
};

// Reads the lines "slave0:ip=10.0.0.2,port=6379,state=online,offset=42,lag=0" of INFO replication.
std::vector<ListedReplica> read_replicas(std::string_view replication);

class ReplicaStatus {
 public:
  enum class State : std::uint8_t {
    none,
    online,
    silent,  // The master still lists them as online, but has long heard from none of them.
  };

  // Record the master's reply to INFO replication or to ROLE, which was sent at `sent`.
  void update(std::string_view replication, Instant sent, Instant now);
  void update(const Reply& role, Instant sent);
  // Records that this many replicas have just confirmed a write.
  void on_confirmed(int count) noexcept {
    responsive_ = std::max(responsive_, count);
    has_timed_out_ = false;
  }
  // Records that WAIT has timed out. The next update then counts only the replicas that lack
  // nothing.
  void on_timeout() noexcept {
    awaited_offset_ = INT64_MAX;
    awaited_since_ = Instant::min();
    has_timed_out_ = true;
  }

  State state() const noexcept { return state_; }
  // Returns how many replicas the master lists.
  int listed() const noexcept { return listed_; }
  // Returns how many are online, and have not been found to lag by kStalledAfter.
  int responsive() const noexcept { return responsive_; }
  // Returns true if no replica has confirmed a write since a WAIT timed out.
  bool has_timed_out() const noexcept { return has_timed_out_; }
  // Returns true if ROLE cannot keep the state current.
  bool needs_info() const noexcept { return state_ == State::silent || loading_since_; }

 private:
  // A replica reports its offset every second, so one that lags for twice as long has stalled.
  static constexpr Duration kStalledAfter = std::chrono::seconds(2);

  void track_offsets(const std::vector<ListedReplica>& replicas, std::int64_t master_offset,
                     Instant sent);

  State state_ = State::none;
  int listed_ = 0, responsive_ = 0;
  bool has_timed_out_ = false;
  std::int64_t awaited_offset_ = 0;  // The master's offset at `awaited_since_`.
  Instant awaited_since_{};
  std::optional<Instant> loading_since_;  // Each replica that could confirm has seemed to load.
};

}  // namespace holdfast
