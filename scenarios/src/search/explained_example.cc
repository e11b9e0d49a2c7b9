#include "scenarios/src/search/explained_example.h"

#include <algorithm>

namespace holdfast::search {

std::vector<std::string> ExplainedExample::ids() const {
  std::vector<std::string> all{id()};
  for (const check::Finding& other : symptoms) {
    const auto covers = [&](const std::string& known) {
      return check::FindingName(known).covers(other);
    };
    if (other.is_bug() && std::ranges::none_of(all, covers)) all.push_back(other.id());
  }
  return all;
}

}  // namespace holdfast::search
