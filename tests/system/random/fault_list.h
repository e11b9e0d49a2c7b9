// Builds the "faults" array of a random scenario and records which fault classes it contains.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/system/random/draw.h"
#include "tests/system/random/guarantees.h"

namespace holdfast::random {

inline constexpr std::int64_t kActivePeriodMs =
    30'000;  // Length of the period with work and faults.

// The possible fault targets. Clients are named A, B, ... Servers are either n1, n2, ..., or n1
// with the replicas n1r and n1s and optionally the Sentinels s1, s2 and s3.
struct Topology {
  Deployment servers = Deployment::one;
  std::int64_t nodes = 1;  // Number of masters that the lock uses.
  bool sentinels = false;
  bool durable = false;   // Servers use appendfsync always.
  bool protocol = false;  // Clients use a protocol file instead of the lock core.
  bool watchdog = false;
  std::uint64_t clients = 2;
  std::int64_t ttl = 0;  // ms

  bool has_replicas() const {
    return servers == Deployment::replicas || servers == Deployment::confirmed;
  }
};

// When a fault is injected. Related faults share a trigger.
struct Trigger {
  std::string on;       // A failpoint as JSON, or empty for the start of the run.
  std::int64_t ms = 0;  // Delay after `on`.
};

class FaultList {
 public:
  FaultList(Draw& with, const Topology& on)
      : draw(with), topology(on), burst_start_(random_time()) {}

  // Adds `fault` (JSON members) with a random trigger.
  void add(std::string_view fault, FaultClass fault_class = FaultClass::transient) {
    add(fault, random_trigger(), 0, fault_class);
  }
  // Adds `fault` (JSON members), to be injected `by` ms after `when`.
  void add(std::string_view fault, const Trigger& when, std::int64_t by = 0,
           FaultClass fault_class = FaultClass::transient);
  void add_class(FaultClass fault_class) { classes_[static_cast<std::size_t>(fault_class)] = true; }
  bool has(FaultClass fault_class) const { return classes_[static_cast<std::size_t>(fault_class)]; }
  void replace(FaultClass old, FaultClass by) {
    classes_[static_cast<std::size_t>(old)] = false;
    add_class(by);
  }

  // Returns a uniformly random time, a time during the fault burst, or a client's failpoint.
  Trigger random_trigger();
  Trigger at_failpoint(std::string_view client);   // At or after a random failpoint of `client`.
  Trigger while_holding(std::string_view client);  // Within one TTL after `client` acquires.

  std::string client() {
    return std::string(1, static_cast<char>('A' + draw.below(topology.clients)));
  }
  std::vector<std::string> servers() const;
  std::string server() { return servers()[draw.below(servers().size())]; }
  std::int64_t span() { return draw.span(topology.ttl); }
  // Returns the fault class of a server crash, which depends on persistence.
  FaultClass crash_class() const {
    return topology.durable ? FaultClass::restart_with_keys : FaultClass::restart_without_keys;
  }

  Draw& draw;
  const Topology& topology;

  const std::string& text() const { return text_; }
  const std::array<bool, kGuaranteeTable.size()>& classes() const { return classes_; }

 private:
  std::string at_point(std::string_view client, std::string_view point);
  std::int64_t random_time() { return draw.between(0, kActivePeriodMs - 1); }

  std::string text_;
  std::array<bool, kGuaranteeTable.size()> classes_{};  // Indexed by FaultClass.
  std::int64_t burst_start_;  // Start of a period with a higher fault rate, in ms.
};

}  // namespace holdfast::random
