// Formats the times, names and events of a history as plain text. The caller must escape the result
// for its output format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "reports/history/history.h"

namespace holdfast::report {

// Formats a time, rounded to milliseconds: "12.400 s".
std::string seconds(history::Nanos at);
// Formats a time in seconds, rounded to microseconds and without a unit: "12.400216".
std::string exact_seconds(history::Nanos at);
// Formats a duration in a suitable unit: "9.7 s", "216 ms", "350 us".
std::string span(history::Nanos length);
// Formats a count with thousands separators: "1,000".
std::string grouped(std::uint64_t count);
// Formats a count with its noun: "1 key", "2,000 keys".
std::string counted(std::uint64_t count, std::string_view noun);
// Formats a clock drift: "+25 %", "-500 ppm".
std::string rate(std::int64_t ppm);
// Joins names as in "n1, n2 and n3".
std::string listed(const std::vector<std::string>& names);

// These return "?" for an unknown id, which a damaged history file may contain.
std::string actor_name(const history::History& history, history::ActorId actor);
std::string node_name(const history::History& history, history::NodeId node);
std::string resource_name(const history::History& history, history::ResourceId resource);
std::string listed_nodes(const history::History& history,
                         const std::vector<history::NodeId>& nodes);
// Returns a lock token, truncated to 12 bytes.
std::string token_name(const history::History& history, history::TokenId token);
// Returns "F2: pause A for 15 s", or just "F2" if the fault has no description.
std::string fault_name(const history::History& history, std::int64_t index);

// These return "?" for a value that is out of range.
std::string_view drop_cause_name(history::DropCause cause);
std::string_view acquire_outcome_name(history::AcquireOutcome outcome);
std::string_view release_outcome_name(history::ReleaseOutcome outcome);
std::string_view loss_reason_name(history::LossReason reason);
std::string_view failpoint_name(std::int64_t point);

// Describes an event in one sentence, without its time.
std::string describe(const history::History& history, const history::Event& event);
// Describes the same pause, crash, link failure or replication stall on several `targets`, as in
// "n1 and n2 crashed". `event` is one of them.
std::string describe_several(const history::History& history, const history::Event& event,
                             const std::vector<std::string>& targets);

}  // namespace holdfast::report
