// The rows of a test's table, and what is measured for each.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include <holdfast/time.h>

#include "reports/check/measurement.h"

namespace holdfast::suite {

// A row is a kind of fault. Faults that differ only in size share a row.
enum class Row : std::uint8_t {
  no_fault,
  long_work,
  pause,
  network_delay,
  outage,
  server_clock,
  client_clock,
  client_crash,
  cancel,
  dropped_reply,
  minority_outage,
  restart,
  power_loss,
  eviction,
  failover,
  split_brain,
  stale_replica,
  name_moves,
};

struct RowInfo {
  Row id;
  // Lock files and baselines use this name. It has the words of the design limit or the fault.
  std::string_view name;
  std::string_view meaning;
  bool has_size = false;
};

inline constexpr auto kRows = std::to_array<RowInfo>({
    {Row::no_fault, "no fault", "Callers take turns, and nothing goes wrong."},
    {Row::long_work, "long work", "A job takes longer than it should.", true},
    {Row::pause, "pause", "A client stops, as in a garbage collection.", true},
    {Row::network_delay, "network delay", "Each round trip of a client takes longer.", true},
    {Row::outage, "outage", "A partition or errors keep a client from the masters.", true},
    {Row::server_clock, "server clock", "The clocks of the masters get ahead.", true},
    {Row::client_clock, "client clock", "The clock of a client stops or jumps.", true},
    {Row::client_crash, "client crash", "A holder or a waiter dies."},
    {Row::cancel, "cancel", "A request is cancelled while it waits for the lock or holds it."},
    {Row::dropped_reply, "dropped reply", "A connection is reset before a command's reply."},
    {Row::minority_outage, "minority outage", "A minority of the masters fails for good."},
    {Row::restart, "restart", "The masters restart, and load what they have written to disk."},
    {Row::power_loss, "power loss", "The masters restart, and lose what they had not fsynced."},
    {Row::eviction, "eviction", "The masters evict a key of the lock, or are flushed."},
    {Row::failover, "failover", "The master dies before any replica has its latest writes."},
    {Row::split_brain, "split brain", "The network splits, and each side has a master."},
    {Row::stale_replica, "stale replica", "One replica is up to date, but another is promoted."},
    {Row::name_moves, "name moves", "The master's host name moves, and open connections stay."},
});

inline const RowInfo& info(Row row) { return kRows.at(static_cast<std::size_t>(row)); }

// Returns the row with this name, or null.
inline const RowInfo* find_row(std::string_view name) {
  const auto* const found = std::ranges::find(kRows, name, &RowInfo::name);
  return found == kRows.end() ? nullptr : found;
}

// What the runs of a row did to the guarded resource. From `safe` on, later values are worse.
enum class Data : std::uint8_t {
  not_tested,  // There is no resource, or the lock is a semaphore.
  safe,        // No run had two holders.
  fenced,      // The resource checks every access, and each holder had a higher fencing token.
  at_risk,     // Nothing protected the data from two holders, although no run damaged it.
  damaged,
};
inline constexpr std::array<std::string_view, 5> kDataNames{"not tested", "safe", "protected",
                                                            "at risk", "damaged"};
inline std::string_view name(Data data) { return kDataNames.at(static_cast<std::size_t>(data)); }

enum class Column : std::uint8_t { holders, data, blocked };
inline constexpr std::array kColumns{Column::holders, Column::data, Column::blocked};

// Has one value for each column.
template <class Value>
struct ByColumn {
  std::array<Value, kColumns.size()> values = {};
  Value& operator[](Column column) { return values[static_cast<std::size_t>(column)]; }
  const Value& operator[](Column column) const { return values[static_cast<std::size_t>(column)]; }
};

inline constexpr Duration kForEver(check::kForEver);

// The cells of a row.
struct Figures {
  // No run had two holders or, for a semaphore, more holders than permits.
  bool has_one_holder = true;
  // The size up to which no run had two holders, rounded down. With `has_one_holder`, that is the
  // largest size that was tried. It is 0 in a row without a size.
  Duration tolerance{};
  Data data = Data::not_tested;
  Duration blocked{};  // The longest check::Measurement::blocked, rounded up. It may be kForEver.
};

}  // namespace holdfast::suite
