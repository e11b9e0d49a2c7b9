// The kinds of client and network events. Their values are hashed into the run's fingerprint.
#pragma once

#include <cstdint>

#include "reports/history/event.h"

namespace holdfast::sim {

enum class EventKind : std::uint32_t {
  timer = 1,  // A process's timer fires.
  ready,      // A process runs a queued work item.
  request,    // A message reaches a server.
  response,   // A message reaches a client.
};

// Packs the kind, client and node into Action::kind, so that the fingerprint depends on all three.
constexpr std::uint32_t event_kind(EventKind kind, history::ActorId actor,
                                   history::NodeId node = 0) {
  return static_cast<std::uint32_t>(kind) | (actor & 0xFFFU) << 8U | (node & 0xFFFU) << 20U;
}

}  // namespace holdfast::sim
