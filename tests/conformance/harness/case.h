// A conformance case describes one behaviour of Redis: the servers that it needs, and steps with
// their expected replies. Every case runs on both real and simulated servers.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/server.h"

namespace holdfast::conformance {

using namespace std::chrono_literals;
using sim::Persistence;

enum class Label : std::uint8_t {
  ci,    // Takes under 2 s on real servers.
  slow,  // Runs on real servers only on request, in the SlowReal suite.
};

// A frozen clock stays at kEpoch until a step moves it, so times are exact even on a real server.
enum class WallClock : std::uint8_t { runs, frozen };

inline constexpr Duration kEpoch = std::chrono::seconds(1'700'000'000);

struct NodePlan {
  std::string_view name = {};
  std::string_view replica_of = {};  // The name of an earlier node, or empty for a master.
  Persistence persistence = Persistence::none;
  int priority = 100;  // The replica-priority. Sentinel promotes the lowest non-zero one.
};

// If down_after is set, the Sentinels s1, s2 and s3 monitor n1 as "mymaster".
struct SentinelPlan {
  Duration down_after{};
  Duration failover_timeout = 180s;
  int quorum = 2;
};

struct Topology {
  std::array<NodePlan, 6> nodes;
  WallClock clock = WallClock::runs;
  bool linked = false;        // Clients connect through links that support fault injection.
  bool active_expiry = true;  // If false, expired keys are deleted only on access.
  SentinelPlan sentinels = {};
  Duration node_timeout{};  // If set, the nodes form a cluster with evenly divided slots.

  bool has_sentinels() const { return sentinels.down_after > Duration(); }
  bool is_cluster() const { return node_timeout > Duration(); }

  std::span<const NodePlan> plan() const {
    std::size_t count = 0;
    while (count < nodes.size() && !nodes[count].name.empty()) ++count;
    return {nodes.data(), count};
  }
};

// A client connection, which is opened on first use.
struct Connection {
  std::string_view name;
  std::string_view node;
};
inline constexpr Connection A{"A", "n1"}, B{"B", "n1"}, C{"C", "n1"};
inline constexpr Connection R{"R", "r1"}, R2{"R2", "r2"};
inline constexpr Connection N2{"N2", "n2"}, N3{"N3", "n3"};  // The other masters of a cluster.
inline constexpr std::array<std::string_view, 3> kSentinels{"s1", "s2", "s3"};
inline constexpr Connection S1{"S1", "s1"}, S2{"S2", "s2"}, S3{"S3", "s3"};

class CaseRunner;

struct Step {
  std::string text;  // Describes the step in failure messages.
  std::function<void(CaseRunner&)> run;
};

struct Case {
  std::string_view id;    // For example "E1". Related cases share an id.
  std::string_view name;  // The behaviour as a CamelCase sentence, used as the test name.
  Label label;
  Topology topology;
  std::vector<Step> steps;
};

// Returns every case, grouped by topic.
std::vector<const Case*> all_cases();

}  // namespace holdfast::conformance
