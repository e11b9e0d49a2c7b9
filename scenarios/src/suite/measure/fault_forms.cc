#include "scenarios/src/suite/measure/fault_forms.h"

#include "scenarios/src/suite/measure/form_parts.h"

namespace holdfast::suite {

std::vector<FaultForm> forms_of(Row row, const Stage& stage) {
  switch (row) {
    case Row::no_fault:
    case Row::long_work:
      return jobs();
    case Row::pause:
      return pauses();
    case Row::network_delay:
      return network_delays(stage);
    case Row::partition:
      return partitions(stage);
    case Row::outage:
      return outages(stage);
    case Row::server_clock:
      return server_clocks(stage);
    case Row::client_clock:
      return client_clocks();
    case Row::client_crash:
      return client_crashes();
    case Row::cancel:
      return cancellations(stage);
    case Row::dropped_reply:
      return dropped_replies(stage);
    case Row::minority_outage:
      return minority_outages(stage);
    case Row::restart:
      return restarts(stage, plan::Stop::kill);
    case Row::power_loss:
      return restarts(stage, plan::Stop::power_loss);
    case Row::eviction:
      return evictions(stage);
    case Row::failover:
      return failovers(stage);
    case Row::split_brain:
      return split_brains(stage);
    case Row::slot_migration:
      return slot_migrations(stage);
    case Row::count:
      break;
  }
  HOLDFAST_UNREACHABLE();
}

}  // namespace holdfast::suite
