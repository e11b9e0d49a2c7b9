// Decides which findings of a search show the same mistake.
#pragma once

#include <vector>

#include "scenarios/src/search/explained_example.h"

namespace holdfast::search {

// Returns true if the example only shows another symptom of a bug of the same search. Ask this
// before the example is shrunk, which would be in vain.
bool is_symptom(const plan::Subject& subject, const SearchResult& result, const Example& example);

// Returns one finding for each mistake or design limit, bugs first. Drops a finding if another has
// the same Finding::key(). Moves a finding that blames the same line as an earlier one into the
// `same_line` of that.
std::vector<ExplainedExample> merge_duplicates(const plan::Subject& subject,
                                               std::vector<ExplainedExample> findings);

}  // namespace holdfast::search
