// Formats monitored instances for SENTINEL commands, INFO and events.
#pragma once

#include <string>
#include <string_view>

#include "sim/redis/sentinel/monitored.h"

namespace holdfast::sim::redis {

std::string name_of(const Monitored& instance);  // The master name, "host:port" or sentinel id.
std::string_view kind_name(MonitoredKind kind);  // "master", "slave", "sentinel"

// Returns the fields that SENTINEL MASTER, REPLICAS and SENTINELS show.
Reply describe(const Monitored& instance, WallMs now);
// Returns the value of a "master0:" line in INFO.
std::string info_line(const MasterSet& set);

}  // namespace holdfast::sim::redis
