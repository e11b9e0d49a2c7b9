// A search that a test ends as soon as it has what it wants.
#pragma once

#include <functional>

#include "scenarios/src/search/search.h"

namespace holdfast::search {

// Makes at most `runs` trials. Sets `key` to that of the first finding for which `is_wanted` is
// true.
inline SearchResult search_until(const plan::Subject& subject, std::uint64_t runs,
                                 const std::function<bool(const check::Finding&)>& is_wanted,
                                 std::string& key) {
  Search search(subject, {.runs = runs}, plan::plan_trials(subject, {}));
  SearchResult result = search.empty_result();
  for (std::uint64_t number = 0; number < search.size() && key.empty(); ++number) {
    search.run(number)(result);
    for (const auto& [its_key, example] : result.examples) {
      if (key.empty() && is_wanted(example.finding)) key = its_key;
    }
  }
  return result;
}

}  // namespace holdfast::search
