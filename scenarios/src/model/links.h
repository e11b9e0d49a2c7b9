// Which hosts of a scenario can exchange messages, and which of those links a fault affects.
#pragma once

#include <string>
#include <vector>

#include "scenarios/src/model/model.h"

namespace holdfast::model {

// Returns the processes that a target such as "each server" or "each worker" stands for. Any
// other name stands for itself.
std::vector<std::string> expand_target(const std::string& name, const Scenario& scenario);

// Orders the ends of the fault's link so that `target` is the client, or else the service, or else
// the Sentinel. Two ends of the same kind keep their order.
void order_link_ends(FaultSpec& fault, const Scenario& scenario);

// Returns why no message can pass between two ordered ends at any time of a run, or else "".
std::string why_no_link(const Scenario& scenario, const std::string& first,
                        const std::string& second);

// Returns true if the fault is on a link between two servers that exchange nothing until one
// becomes a replica of the other.
bool is_later_link(const Scenario& scenario, const FaultSpec& fault);

// Returns a partition, without trigger or duration, for each link that a split cuts. That includes
// the links that only a failover puts to use. Returns nothing for any other fault.
std::vector<FaultSpec> links_of_split(const Scenario& scenario, const FaultSpec& fault);

}  // namespace holdfast::model
