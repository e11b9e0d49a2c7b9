#include "scenarios/src/model/trigger.h"

#include <fmt/format.h>

#include <array>

#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::model {
namespace {

// Each failpoint as a place before or after a countable action, indexed by Failpoint.
struct FailpointPhrase {
  std::string_view action;
  bool is_before = false;
};
constexpr auto kFailpointPhrases = std::to_array<FailpointPhrase>({{"acquire request"},
                                                                   {"quorum of votes"},
                                                                   {"acquire"},
                                                                   {"write", true},
                                                                   {"read", true},
                                                                   {"renewal", true},
                                                                   {"renewal"},
                                                                   {"release", true},
                                                                   {"release"},
                                                                   {"follow-up command", true},
                                                                   {"command"},
                                                                   {"matching line"}});
static_assert(kFailpointPhrases.size() == static_cast<std::size_t>(Failpoint::line_printed) + 1);

std::string_view ordinal_suffix(std::uint64_t n) {
  const std::uint64_t last = n % 100 / 10 == 1 ? 0 : n % 10;
  return last == 1 ? "st" : last == 2 ? "nd" : last == 3 ? "rd" : "th";
}

}  // namespace

std::string describe_trigger(const Trigger& when, std::string_view subject,
                             std::string_view action) {
  const Duration at = when.at.value_or(Duration::zero());
  if (when.probability_ppm) {
    return fmt::format("in {:.4g} % of the runs, between {} and {}", *when.probability_ppm / 1e4,
                       display_duration(at), display_duration(at + when.within));
  }

  if (when.every) {
    const std::string start = at > Duration::zero() ? " from " + display_duration(at) : "";
    return "at intervals of " + when.every->describe() + start;
  }

  if (!when.on) return "at " + display_duration(at);
  const auto& [client, point, nth, command] = *when.on;
  const std::string whose = client == subject ? "its" : client + "'s";
  const std::string delay = when.after > Duration::zero() ? display_duration(when.after) + " " : "";
  if (!action.empty()) return fmt::format("{}after {} {}", delay, whose, action);

  FailpointPhrase phrase = kFailpointPhrases[static_cast<std::size_t>(point)];
  if (!command.empty()) phrase.action = command;
  std::string_view relation = "after";
  if (phrase.is_before) relation = delay.empty() ? "before" : "after the start of";
  return fmt::format("{}{} {} {} {}", delay, relation, whose,
                     nth == 1 ? "first" : fmt::format("{}{}", nth, ordinal_suffix(nth)),
                     phrase.action);
}

}  // namespace holdfast::model
