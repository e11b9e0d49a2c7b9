// Translates faults into history events, so that every injector produces the same events.
#pragma once

#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/src/faults/fault_injector.h"

namespace holdfast::faults {

// Details of a change that only the injector knows.
struct ChangeDetails {
  std::optional<Instant> at = {};  // Defaults to the current time.
  history::NodeId replica = 0;     // For a link between servers, the end that is the replica.
};

class FaultRecorder {
 public:
  FaultRecorder(const history::History& names, const ActiveFaults& active, FaultHost& host)
      : names_(names), active_(active), host_(host) {}

  void reset() {
    incarnations_.assign(names_.nodes.size(), 1);
    held_streams_.clear();
  }

  // Record that the fault's symptom appeared or disappeared, unless an overlapping fault hides the
  // change. For added latency, the scheduler calls ended() once the delayed messages have arrived.
  void began(const ResolvedFault& fault, ChangeDetails seen = {}) { symptom(fault, true, seen); }
  void ended(const ResolvedFault& fault, ChangeDetails seen = {}) { symptom(fault, false, seen); }
  // Records that the node has lost no data in the restart that was just recorded.
  void restored(history::NodeId node);
  // Records that the node became a replica of `master`.
  void demoted(std::string_view node, std::string_view master, ChangeDetails seen = {});
  // Records that clients who connect to the server named `address` now reach the promoted one.
  void redirected(std::string_view address, const ResolvedFault& promotion);
  // Records that the locks in the slot of `key` moved to `node`, the master at `address`.
  void slot_moved(std::string_view key, std::string_view address, history::NodeId node);
  // Record fault_fired (for a split, with hosts_separated), fault_verified and fault_ended.
  void fired(const ResolvedFault& fault, ChangeDetails seen);
  void verified(std::size_t number, std::string_view note = {});
  void expired(const ResolvedFault& fault, Duration time_to_retransmit);

 private:
  void symptom(const ResolvedFault& fault, bool begins, ChangeDetails seen);
  void partition(const ResolvedFault& fault, bool begins, ChangeDetails seen);
  void replication(const ResolvedFault& fault, bool begins, ChangeDetails seen);
  void record(const history::Event& event, ChangeDetails seen, std::string_view note = {}) {
    host_.record(event, seen.at ? *seen.at : host_.now(), note);
  }

  const history::History& names_;
  const ActiveFaults& active_;
  FaultHost& host_;
  std::vector<std::int64_t> incarnations_;                              // Indexed by node id.
  std::set<std::pair<history::NodeId, history::NodeId>> held_streams_;  // Each master and replica.
};

}  // namespace holdfast::faults
