// The rows of a test's table. Each is a kind of fault, and each planned trial names its row.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::search {

// A row shows only its worst result. Two faults therefore need separate rows if a lock can survive
// one but not the other, or else the worse would hide a regression under the milder.
enum class Row : std::uint8_t {
  no_fault,
  long_work,
  short_pause,
  gc_pause,
  client_crash,
  cancel,
  slow_network,
  lost_reply,
  server_errors,
  outage,
  minority,
  restart,
  power_loss,
  lost_key,
  lost_replication,
  split_brain,
  stale_replica,
  name_moves,
  clock_drift,
  clock_jump,
  client_clock,
  none,  // The trial does not enter the table.
};

struct RowInfo {
  std::string_view name;  // Baselines store it, so a new name makes them fail.
  std::string_view meaning;
};

inline constexpr auto kRows = std::to_array<RowInfo>({
    {"no fault", "Several callers take turns, and nothing goes wrong."},
    {"long work", "The holder works for longer than the TTL."},
    {"short pause", "A client stops for up to half a TTL."},
    {"GC pause", "A client stops for longer than the TTL."},
    {"client crash", "A holder or a waiter dies."},
    {"cancelled call", "A request is cancelled while it waits for the lock or holds it."},
    {"slow network", "A request or its reply is delayed, even beyond the TTL."},
    {"lost reply", "A server executes a command, but the connection is reset before the reply."},
    {"server errors", "The masters reject writes for a fifth of the TTL, at most 2 s."},
    {"long outage",
     "A partition or errors keep a client from the masters for longer than the TTL."},
    {"minority fails", "A minority of the masters is down, slow or failing."},
    {"restart", "The masters restart, and load what they have written to disk."},
    {"power loss", "The masters restart, and lose the writes that they had not fsynced."},
    {"lost key", "The masters evict a key of the lock, or are flushed."},
    {"lost replication", "The master is replaced before any replica has its latest writes."},
    {"split brain", "The network splits, and a client can reach a master on each side."},
    {"stale replica", "One replica has the master's latest writes, but another is promoted."},
    {"name moves",
     "The master's host name moves to a promoted replica, and open connections stay."},
    {"clock drift", "The clocks of the masters run 50 % fast."},
    {"clock jump", "The clocks of the masters jump ahead by one TTL."},
    {"client's clock", "The clock of a client stops or jumps."},
});
static_assert(kRows.size() == static_cast<std::size_t>(Row::none));

// Throws std::out_of_range for Row::none.
inline const RowInfo& info(Row row) { return kRows.at(static_cast<std::size_t>(row)); }

}  // namespace holdfast::search
