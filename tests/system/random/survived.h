// What the lock core survives: the table of lockcore/README.md, row by row. The random runs are
// held to what it claims, and must show each end of it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace holdfast::random {

enum class Servers : std::uint8_t {
  one,
  replicas,   // a master and two replicas, one of which may take over
  confirmed,  // the same, and a grant waits for both replicas
  majority,   // three or five on their own: Redlock
};
inline constexpr std::size_t kServers = 4;

// What is left of the lock core's word. What follows from nothing but its own manners
// (non-owner-write, zombie-renewal, leak, loss-notification, bounded-calls) is left in any case.
struct Left {
  bool promise = false;  // nobody else is promised the lock
  bool backed = false;   // a quorum holds the key for as long, and waiters get in when it is free
  bool order = false;    // fencing tokens grow: a resource that checks them takes no stale write
  friend constexpr Left operator&(Left a, Left b) {
    return {a.promise && b.promise, a.backed && b.backed, a.order && b.order};
  }
  friend bool operator==(Left, Left) = default;
};
inline constexpr Left kAll{true, true, true};
inline constexpr Left kPromise{.promise = true};
inline constexpr Left kOrder{.order = true};
inline constexpr Left kNothing{};
inline constexpr std::optional<Left> kNever;  // cannot befall these servers

enum class Harm : std::uint8_t {
  passing,
  back_with_keys,
  back_without_keys,
  takeover,
  drifted_takeover,
  server_clock,
  client_clock,
  keys_lost,
};

struct Row {
  Harm harm;
  std::string_view name;
  std::array<std::optional<Left>, kServers> by_servers;

  constexpr Left left(Servers servers) const {
    return by_servers[static_cast<std::size_t>(servers)].value_or(kAll);
  }
};
inline constexpr std::array<Row, 8> kSurvived{{
    {Harm::passing,
     "anybody stands still, clients die, links and disks fail or are slow, errors, drift",
     {kAll, kAll, kAll, kAll}},
    {Harm::back_with_keys, "servers die, and come back with their keys", {kAll, kAll, kAll, kAll}},
    {Harm::back_without_keys,
     "servers die, and come back without them",
     {kNothing, kNothing, kNothing, kPromise}},
    {Harm::takeover, "a replica takes over", {kNever, kNothing, kAll, kNever}},
    {Harm::drifted_takeover,
     "a replica takes over, and the servers' clocks drift apart",
     {kNever, kNothing, kOrder, kNever}},
    {Harm::server_clock, "a server's clock is set", {kOrder, kOrder, kOrder, kOrder}},
    {Harm::client_clock, "a client's clock runs wrong", {kOrder, kOrder, kOrder, kOrder}},
    {Harm::keys_lost, "keys are flushed or evicted", {kNothing, kNothing, kNothing, kNothing}},
}};

}  // namespace holdfast::random
