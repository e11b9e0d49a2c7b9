#include "tests/system/random/fault_list.h"

#include <fmt/format.h>

namespace holdfast::random {

void FaultList::add(std::string_view fault, const Trigger& when, std::int64_t by,
                    FaultClass fault_class) {
  const std::int64_t ms = when.ms + by;
  const std::string trigger = when.on.empty()
                                  ? fmt::format(R"("at": "{}ms")", ms)
                                  : fmt::format(R"("on": {}, "after": "{}ms")", when.on, ms);
  text_ += fmt::format("{}  {{ {}, {} }}", text_.empty() ? "" : ",\n", fault, trigger);
  add_class(fault_class);
}

std::vector<std::string> FaultList::servers() const {
  if (topology.has_replicas()) return {"n1", "n1r", "n1s"};
  std::vector<std::string> all;
  for (std::int64_t i = 1; i <= topology.nodes; ++i) all.push_back(fmt::format("n{}", i));
  return all;
}

Trigger FaultList::random_trigger() {
  switch (draw.below(4)) {
    case 0:
      return at_failpoint(client());
    case 1:
      return {{}, burst_start_ + span()};
    default:
      return {{}, random_time()};
  }
}

Trigger FaultList::at_failpoint(std::string_view client) {
  std::string_view point = draw.word({"acquire_sent", "quorum_counted", "acquired", "before_read",
                                      "before_write", "before_release", "released"});
  if (topology.watchdog && !topology.protocol && draw.one_in(3)) {
    point = draw.word({"before_renew", "renewed"});
  }
  const std::int64_t after = draw.coin() ? 0 : span();
  return {at_point(client, point), after};
}

Trigger FaultList::while_holding(std::string_view client) {
  const std::int64_t after = draw.length(topology.ttl);
  return {at_point(client, "acquired"), after};
}

std::string FaultList::at_point(std::string_view client, std::string_view point) {
  return fmt::format(R"({{ "client": "{}", "point": "{}", "nth": {} }})", client, point,
                     draw.length(20));
}

}  // namespace holdfast::random
