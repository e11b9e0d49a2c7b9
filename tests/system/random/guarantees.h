// The lock core's guarantees by fault class and deployment, as documented in lockcore/README.md.
// The random tests check every guarantee, and find a counterexample for every omitted one.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace holdfast::random {

enum class Deployment : std::uint8_t {
  one,
  replicas,   // A master and two asynchronous replicas.
  confirmed,  // The same, but an acquire uses WAIT for both replicas.
  majority,   // Redlock on three or five independent masters.
};
inline constexpr std::size_t kDeployments = 4;

// The guarantees that a fault can void. The invariants non-owner-write, zombie-renewal, leak,
// loss-notification and bounded-calls hold under all faults.
struct Guarantees {
  bool lease_exclusion = false;  // No two clients have a valid lease at once.
  bool quorum_backed =
      false;           // A quorum holds the key during the lease, and waiters make progress.
  bool order = false;  // Fencing tokens increase, so a resource can reject stale writes.
  friend constexpr Guarantees operator&(Guarantees a, Guarantees b) {
    return {a.lease_exclusion && b.lease_exclusion, a.quorum_backed && b.quorum_backed,
            a.order && b.order};
  }
  friend bool operator==(Guarantees, Guarantees) = default;
};
inline constexpr Guarantees kAll{true, true, true};
inline constexpr Guarantees kLeaseExclusion{.lease_exclusion = true};
inline constexpr Guarantees kOrder{.order = true};
inline constexpr Guarantees kNothing{};
inline constexpr std::optional<Guarantees>
    kNotApplicable;  // The fault cannot occur in this deployment.

enum class FaultClass : std::uint8_t {
  transient,
  restart_with_keys,
  restart_without_keys,
  failover,
  failover_with_skew,
  server_clock,
  client_clock,
  keys_lost,
};

struct Row {
  FaultClass fault_class;
  std::string_view name;
  std::array<std::optional<Guarantees>, kDeployments> by_deployment;

  constexpr Guarantees guarantees(Deployment servers) const {
    return by_deployment[static_cast<std::size_t>(servers)].value_or(kAll);
  }
};
inline constexpr std::array<Row, 8> kGuaranteeTable{{
    {FaultClass::transient,
     "Pauses, client crashes, network faults, slow disks, error replies, bounded drift",
     {kAll, kAll, kAll, kAll}},
    {FaultClass::restart_with_keys, "Servers restart with their keys", {kAll, kAll, kAll, kAll}},
    {FaultClass::restart_without_keys,
     "Servers restart without their keys",
     {kNothing, kNothing, kNothing, kLeaseExclusion}},
    {FaultClass::failover, "Failover", {kNotApplicable, kNothing, kAll, kNotApplicable}},
    {FaultClass::failover_with_skew,
     "Failover after server clocks have drifted apart",
     {kNotApplicable, kNothing, kOrder, kNotApplicable}},
    {FaultClass::server_clock,
     "A server's clock jumps or drifts too far",
     {kOrder, kOrder, kOrder, kOrder}},
    {FaultClass::client_clock,
     "A client's monotonic clock drifts too far",
     {kOrder, kOrder, kOrder, kOrder}},
    {FaultClass::keys_lost,
     "Keys are flushed or evicted",
     {kNothing, kNothing, kNothing, kNothing}},
}};

}  // namespace holdfast::random
