#include "scenarios/src/search/explained_example.h"

namespace holdfast::search {

std::vector<std::string> ExplainedExample::ids() const {
  std::vector<std::string> all{id()};
  for (const check::Finding& other : same_line) {
    if (other.is_bug() && !check::FindingName(id()).covers(other)) all.push_back(other.id());
  }
  return all;
}

}  // namespace holdfast::search
