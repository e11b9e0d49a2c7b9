// The rows of a test's table, and what is measured for each.
//
// A row is a whole incident. For another way in which an existing one happens, add a form instead.
// To add a row:
//
// 1. Add it to Row and kRows. Baselines store its name, so choose that for good.
// 2. Return its forms from fault_forms.cc, or none if it does not apply. slot_migrations() in
//    server_forms.cc is a short example. In requirements.cc, say what a lock file needs for it, and
//    in circumstances_of() which gaps of the model touch it.
// 3. In tests/program/suite, test one lock that survives it and one that does not. If the meter
//    misses a harm, first look for an instant that a run could reveal (observation.h), and
//    then for an incident that random_pass.cc does not draw.
// 4. Teach tests/audits/table to attack it, and describe it in table.md.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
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
  partition,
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
  slot_migration,
  count,  // No row, but the number of rows.
};

struct RowInfo {
  Row id;
  // Lock files and baselines use this name. It has the words of the design limit or the fault.
  std::string_view name;
  std::string_view meaning;
  bool has_size = false;        // Its size is a time.
  bool size_is_length = false;  // Its fault ends after that time.
  bool counts_servers = false;  // Its size is a number of servers.
  bool has_fault = true;
  bool needs_promotion = false;  // It has been tested only if some run promoted a replica.
  bool stops_masters = false;  // Some of its forms silence the masters, which can start a failover.

  bool sizes_job() const { return has_size && !has_fault; }  // Its size is the length of the job.
};

inline constexpr auto kRows = std::to_array<RowInfo>({
    {.id = Row::no_fault,
     .name = "no fault",
     .meaning = "Callers take turns, and nothing goes wrong.",
     .has_fault = false},
    {.id = Row::long_work,
     .name = "long work",
     .meaning = "A job takes longer than it should.",
     .has_size = true,
     .has_fault = false},
    {.id = Row::pause,
     .name = "pause",
     .meaning = "A client stops, as in a garbage collection, or its clock does.",
     .has_size = true,
     .size_is_length = true},
    {Row::network_delay, "network delay",
     "Each round trip of a client to Redis and to the resource takes longer.", true},
    {.id = Row::partition,
     .name = "partition",
     .meaning = "A client is cut off from Redis and from the resource.",
     .has_size = true,
     .size_is_length = true},
    {.id = Row::outage,
     .name = "outage",
     .meaning = "Redis is unreachable, hangs or rejects writes. The resource works.",
     .has_size = true,
     .size_is_length = true,
     .stops_masters = true},
    {Row::server_clock, "server clock", "The clocks of the masters jump.", true},
    {Row::client_clock, "client clock", "The wall clock of a client jumps.", true},
    {Row::client_crash, "client crash", "A holder or a waiter dies."},
    {Row::cancel, "cancel", "A request is cancelled while it waits for the lock or holds it."},
    {Row::dropped_reply, "dropped reply", "A connection is reset before a command's reply."},
    {.id = Row::minority_outage,
     .name = "minority outage",
     .meaning = "A minority of the masters fails.",
     .counts_servers = true},
    {.id = Row::restart,
     .name = "restart",
     .meaning = "The masters are down for some time, and then load what they have written to disk.",
     .has_size = true,
     .size_is_length = true,
     .stops_masters = true},
    {.id = Row::power_loss,
     .name = "power loss",
     .meaning = "The masters are down for some time, and lose what they had not fsynced.",
     .has_size = true,
     .size_is_length = true,
     .stops_masters = true},
    {Row::eviction, "eviction",
     "The masters evict keys of the lock, unless their configuration rules that out."},
    {.id = Row::failover,
     .name = "failover",
     .meaning = "A replica replaces the master, after a failure or as planned.",
     .needs_promotion = true},
    {.id = Row::split_brain,
     .name = "split brain",
     .meaning = "A replica is promoted while some clients can still write to the old master.",
     .needs_promotion = true},
    {Row::slot_migration, "slot migration", "The lock's slot moves to another master."},
});
static_assert(kRows.size() == static_cast<std::size_t>(Row::count) &&
                  std::ranges::adjacent_find(kRows, std::greater_equal(), &RowInfo::id) ==
                      kRows.end(),
              "kRows needs one entry for each Row, in the same order");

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
  fenced,      // It is protected. If by fencing, each holder also had a higher token.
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
// The lock stayed blocked, but recovered once the servers had restarted and the network had healed.
inline constexpr Duration kUntilRepaired = kForEver - Duration(1);

// What a form had before its random pass. The members are those of Figures.
struct PlannedFigures {
  bool has_one_holder = true;
  Duration tolerance{}, blocked{};
};

// The cells of a row, or of one of its forms.
struct Figures {
  // No run had two holders or, for a semaphore, more holders than permits.
  bool has_one_holder = true;
  // The size up to which no run had two holders, rounded down. With `has_one_holder`, that is the
  // largest size that a run completed. It is 0 in a row without a size.
  Duration tolerance{};
  Data data = Data::not_tested;
  Duration blocked{};  // The longest check::Measurement::blocked, rounded up. It may be
                       // kUntilRepaired or kForEver.
  // Larger sizes than `tolerance` were tried, but no run completed one. Only with `has_one_holder`.
  bool is_bounded = false;
  int servers = 0;  // For RowInfo::counts_servers: the most failed servers with one holder.

  std::optional<PlannedFigures> planned = {};  // A baseline does not store them.

  // Returns the size up to which the cell promises one holder, or kForEver if it says "yes".
  Duration limit() const { return has_one_holder && !is_bounded ? kForEver : tolerance; }
};

// Returns the cells of a row that has these two forms. Forms with fewer servers must come first.
inline Figures worst_of(const Figures& first, const Figures& second) {
  Figures worst{.has_one_holder = first.has_one_holder && second.has_one_holder,
                .tolerance = std::min(first.limit(), second.limit()),
                .data = std::max(first.data, second.data),
                .blocked = std::max(first.blocked, second.blocked)};
  worst.is_bounded = worst.has_one_holder && worst.tolerance != kForEver;
  if (worst.tolerance == kForEver) worst.tolerance = std::min(first.tolerance, second.tolerance);
  worst.servers = worst.has_one_holder ? second.servers : first.servers;
  return worst;
}

}  // namespace holdfast::suite
