// Tracks the faults that are in effect and combines those that overlap. Injectors apply the
// combined state, so healing one fault never cancels another.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "reports/history/event.h"
#include "scenarios/src/model/model.h"
#include "sim/core/link.h"

namespace holdfast::faults {

enum class LinkType : std::uint8_t {
  none,         // The fault targets a process.
  client,       // From one client or service to a node or service.
  sentinel,     // From a Sentinel to another node.
  cluster,      // Between two Redis Cluster nodes: the cluster bus and any replication.
  replication,  // Between two servers, of which one is or may become the other's replica.
};

// A fault whose names are resolved to history ids. An id is 0 if it does not apply.
struct ResolvedFault : model::FaultSpec {
  std::size_t number = 0;  // Counts from 1. 0 marks a crash or restart implied by another fault.
  std::size_t id = 0;  // Counts from 1. Unlike `number`, it differs among the members of a group.
  history::ActorId target_client = 0, peer_client = 0;
  history::NodeId target_node = 0, peer_node = 0;
  LinkType link = LinkType::none;
  // For a split: the partition of each link that it cuts. They share its `number`.
  std::vector<const ResolvedFault*> parts;
  bool is_between_nodes() const { return link != LinkType::none && link != LinkType::client; }
};

class ActiveFaults {
 public:
  explicit ActiveFaults(const model::Scenario& scenario) : scenario_(scenario) {}

  void clear() { faults_.clear(); }
  void add(const ResolvedFault& fault) { faults_.push_back(&fault); }
  // Returns false if the fault was not active.
  bool remove(const ResolvedFault& fault) { return std::erase(faults_, &fault) > 0; }
  void remove_pauses(const std::string& target);
  bool is_paused(const std::string& target) const;

  // The queries below consider the active faults on the same process or link as `fault`.
  // Directions refer to the order of its ends.
  // Returns true if `fault` is a pause, and another pause stops the same threads.
  bool has_other_pause(const model::FaultSpec& fault) const;
  // Return the longest delay, or zero.
  Duration delay(const model::FaultSpec& fault, model::Direction direction) const;
  Duration fsync_latency(const model::FaultSpec& fault) const;
  // Returns the union of the partitions.
  sim::LinkPartition partition(const model::FaultSpec& fault) const;
  // Returns the most recent error. Its text is empty if there is none.
  model::ErrorReply error(const model::FaultSpec& fault) const;
  // Returns the most recently injected drift (or else the configured one) plus all slews.
  std::int64_t drift_ppm(const model::FaultSpec& fault) const;
  bool is_clock_frozen(const model::FaultSpec& fault) const;
  // Like drift_ppm(), but returns -1,000,000 while the clock is frozen.
  std::int64_t effective_drift_ppm(const model::FaultSpec& fault) const;

 private:
  template <class Kind>
  void for_each(const model::FaultSpec& fault, auto visit) const;

  const model::Scenario& scenario_;
  std::vector<const ResolvedFault*> faults_;
};

}  // namespace holdfast::faults
