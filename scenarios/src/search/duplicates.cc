#include "scenarios/src/search/duplicates.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "reports/check/thresholds.h"

namespace holdfast::search {
namespace {

// Returns true if both findings blame the same command, sent from the same source line. If the line
// is unknown, compares the lock call (such as acquire or release) instead.
bool has_same_line(const ExplainedExample& one, const ExplainedExample& other) {
  const auto line_of = [](const ExplainedExample& example) {
    const report::FaultyCommand& command = example.run.explanation.command;
    const std::vector<report::Frame>& stack = example.run.location.stack;
    const std::string call(stack.empty() ? name(example.finding.call) : "");
    return std::tuple(stack, call, command.id.substr(command.id.find(' ') + 1), command.script);
  };
  // The causes listed here blame no command: the client mishandles a reply or fails to send one of
  // its commands.
  const auto blames_command = [](const ExplainedExample& example) {
    using enum check::Cause;
    const check::Finding& found = example.finding;
    return found.cause != none && !example.run.explanation.command.id.empty() &&
           !found.is(unchecked_validity, wrong_deadline, not_renewed, wait_ignored, busy_loop,
                     gives_up_early);
  };
  return blames_command(one) && blames_command(other) && line_of(one) == line_of(other);
}

// Returns true if two bugs without a cause do the same harm to the same client at the same time.
bool has_same_harm(const check::Finding& one, const check::Finding& other) {
  const auto harm_of = [](const check::Finding& bug) {
    return std::tuple(bug.check, bug.first_actor, bug.overlap.begin / check::kTransit,
                      bug.needs_no_fault);
  };
  return one.is(check::Cause::none) && other.is(check::Cause::none) && one.needs_no_fault &&
         harm_of(one) == harm_of(other);
}

// Returns true if `worse` is probably only another symptom of the bug of `better`.
bool supersedes(const plan::Subject& subject, const SearchResult& result, const Example& better,
                const Example& worse) {
  const check::Finding &known = better.finding, &repeated = worse.finding;
  if (!known.is_bug() || repeated.is_limit()) return false;

  // `repeated` is a milder form of `known` if it has the same title, if the subject is an
  // application (which already fails without the other runs' faults), or if it blames a clock jump
  // for a check that the bug breaks anyway.
  const bool is_of_clock = repeated.is(check::Excuse::wall_clock) && known.check == repeated.check;
  const bool is_milder_form =
      known.title() == repeated.title() || subject.scenario.application || is_of_clock;
  if (!repeated.is_bug() && is_milder_form) return true;

  if (subject.accepts(known) && !subject.accepts(repeated)) return false;
  // A key that is a prefix of another names the same bug, from a run that did not show the command.
  if (known.key() != repeated.key() && check::begins_with_words(known.key(), repeated.key())) {
    return true;
  }

  // Harm without a known cause may come from a bug that fails the test anyway. Attribute it to a
  // bug that ranks before it if the search stopped early, or else to any bug with a known cause if
  // the run had no evidence about the Redis keys.
  if (repeated.cause != check::Cause::none || subject.accepts(known)) return false;
  if ((result.stopped_at_bug || result.is_replay) && repeated.is_bug()) {
    return std::tuple(known.order(), known.check) < std::tuple(repeated.order(), repeated.check);
  }
  const bool needs_keys = repeated.check != check::Check::bounded_calls &&
                          repeated.check != check::Check::library_crash;
  return needs_keys && known.cause != check::Cause::none && worse.rank.lacks_keys;
}

}  // namespace

bool is_symptom(const plan::Subject& subject, const SearchResult& result, const Example& example) {
  return std::ranges::any_of(result.examples, [&](const auto& other) {
    // An application's race has no name if its run did not show the pattern that another has shown.
    const check::Finding &race = example.finding, &named = other.second.finding;
    const bool is_named = race.is(check::Cause::race) && !named.is(check::Cause::race) &&
                          named.is_bug() && named.check == race.check && !subject.accepts(named);
    return is_named || supersedes(subject, result, other.second, example);
  });
}

std::vector<ExplainedExample> merge_duplicates(const plan::Subject& subject,
                                               std::vector<ExplainedExample> findings) {
  // Shrinking can change an example's key. Of equal keys, keep the most severe and the smallest.
  std::ranges::sort(findings, {}, [&](const Example& example) {
    const check::Finding& finding = example.finding;
    return std::tuple(finding.order(), finding.key(), subject.accepts(finding),
                      finding.severity_rank(), example.trial.size(), example.trial);
  });

  std::vector<ExplainedExample> distinct;
  std::set<std::string> keys;
  for (const ExplainedExample& next : findings) {
    if (!keys.insert(next.finding.key()).second) continue;
    const auto first = std::ranges::find_if(distinct, [&](const ExplainedExample& earlier) {
      // Do not merge an unaccepted bug into an accepted finding. The test would pass, although the
      // search may have stopped at that bug.
      const bool would_hide = next.finding.is_bug() && subject.accepts(earlier.finding) &&
                              !subject.accepts(next.finding);
      return !would_hide &&
             (has_same_line(next, earlier) || has_same_harm(next.finding, earlier.finding));
    });
    if (first == distinct.end()) {
      distinct.push_back(next);
    } else {
      first->same_line.push_back(next.finding);
    }
  }
  return distinct;
}

}  // namespace holdfast::search
