// Turns the examples of a search into findings: shrunk, explained, and with tested fixes.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/src/replay/remedies.h"
#include "scenarios/src/search/explained_example.h"
#include "scenarios/src/search/shrink.h"

namespace holdfast::search {

// How much work goes into the findings. Each level includes the ones before it.
enum class Depth : std::uint8_t {
  mistakes,       // Shrink and explain the bugs and weaknesses.
  design_limits,  // Also the design limits, and test fixes for them unless the lock has a driver.
  all_fixes,      // Also test fixes for bugs and weaknesses. With a driver, only for bugs.
};

struct AnalysisOptions {
  unsigned jobs = 1;
  ShouldStop should_stop = [] { return false; };
  // Called often, by several threads, with a text such as "shrinking bug-short-ttl".
  std::function<void(const std::string&)> on_progress = [](const auto&) {};
};

// What make_findings() has shrunk and explained, by the example's Finding::key() and trial.
using AnalysedExamples = std::map<std::pair<std::string, std::string>, ExplainedExample>;

// Tests the whole lock file with a fix that works for the finding's own scenario, and corrects the
// result. One thread at a time calls it.
using JudgeFix = std::function<void(const replay::Fix&, const check::Finding&, report::TestedFix&)>;

// Returns one finding per mistake or design limit, bugs first. Tests fixes only if there is a
// `judge`. Call confirm_design_limits() first: each example must be exact.
// Once options.should_stop() is true, the remaining findings are kept without shrinking or fixes.
// Once runs are abandoned (see util::Stopped), they are also kept without an explanation.
// Throws NotReproducible if an example is invalid, as may happen with a forged shard file.
// Calls for the same search can share `earlier`, so that no example is analysed twice.
std::vector<ExplainedExample> make_findings(const plan::Subject& subject,
                                            const SearchResult& result,
                                            const AnalysisOptions& options,
                                            Depth depth = Depth::design_limits,
                                            AnalysedExamples* earlier = nullptr,
                                            const JudgeFix& judge = {});

// Shrinks and explains each example. This first step of make_findings() can so be done in advance.
std::vector<ExplainedExample> analyse_examples(const plan::Subject& subject,
                                               const SearchResult& result,
                                               const AnalysisOptions& options, Depth depth,
                                               AnalysedExamples* earlier);

}  // namespace holdfast::search
