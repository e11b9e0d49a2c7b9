#include "reports/explain/harm.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "reports/check/thresholds.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {

std::string what_happened(const std::vector<check::Check>& violated, bool is_semaphore) {
  std::vector<std::string> declared, felt;
  std::string most_severe;
  for (const check::CheckInfo& check : check::all_checks()) {
    if (std::ranges::count(violated, check.id) == 0) continue;
    const bool exceeds_permits = is_semaphore && check.id <= check::Check::lease_exclusion;
    std::string harm(check.harm);
    if (exceeds_permits) harm.replace(0, harm.find(' '), "too many");
    if (check.is_felt) (check.needs(check::kDeclaration) ? declared : felt).push_back(harm);
    if (most_severe.empty()) most_severe = harm;
  }

  // What the file has asked to check, such as its stock, matters most to its author.
  felt.insert(felt.begin(), declared.begin(), declared.end());
  return felt.empty() ? most_severe : listed(felt);
}

std::string what_happened(const ViolationRun& run) {
  if (run.explanation.blockage) return "a blocked lock";
  std::vector<check::Check> violated;
  for (const check::Check one : check::kBySeverity) {
    if (run.check_result[one].state == check::State::violated) violated.push_back(one);
  }
  return what_happened(violated, is_semaphore(run));
}

bool is_semaphore(const ViolationRun& run) {
  return std::ranges::any_of(run.history.setup.locks,
                             [](const auto& lock) { return lock.permits > 1; });
}

std::string_view name(check::DataState data) {
  constexpr std::array kNames{"not tested", "safe", "protected", "damaged"};
  return kNames.at(static_cast<std::size_t>(data));
}

std::string blocked_text(history::Nanos blocked) {
  constexpr double kHour = 3'600e9;
  if (blocked == check::kForEver) return "for ever";
  const double hours = static_cast<double>(blocked) / kHour;
  return hours < 1 ? span(blocked) : fmt::format("{:.1f} hours", hours);
}

std::string blocked_sentence(const history::History& history, const check::Measurement& measured) {
  if (measured.waiter == 0) return "";
  const std::string length = measured.blocked == check::kForEver
                                 ? "until the run ended"
                                 : "for " + blocked_text(measured.blocked);

  // The figure is then shorter than the wait that the timeline shows.
  const bool omits_fault =
      measured.blocked < measured.blocked_to - measured.blocked_from - check::kTransit;
  return fmt::format("From {} on, the lock was blocked {} while {} wanted it{}.",
                     seconds(measured.blocked_from), length, history.actors[measured.waiter],
                     omits_fault ? ", not counting the time of the fault" : "");
}

}  // namespace holdfast::report
