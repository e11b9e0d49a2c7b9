// Remembers the values that one client has read, and computes the values that it writes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "reports/history/event.h"
#include "scenarios/format/model.h"

namespace holdfast::workload {

class KnownValues {
 public:
  KnownValues(const scenario::Scenario& scenario, history::ActorId client)
      : scenario_(scenario), client_(client) {}

  // Returns false if the step depends on a read that failed, or if its `if_above` condition is
  // false.
  bool should_run(const scenario::Step& step);
  // Returns the value to write. The default is 1000 times the client's id plus a counter.
  std::int64_t next(const scenario::Step& step);
  // Stores the result of a read. An unsuccessful read discards the previous value.
  void store_read(const std::string& resource, bool succeeded, std::int64_t value);
  // Returns the resource's value before the first write.
  std::int64_t start(const std::string& resource) const;

 private:
  const scenario::Scenario& scenario_;
  history::ActorId client_;
  // The result of the last read of each resource. Empty unless that read succeeded.
  std::map<std::string, std::optional<std::int64_t>> last_read_;
  std::int64_t writes_ = 0;
};

}  // namespace holdfast::workload
