#include "scenarios/src/model/enum_names.h"

#include "reports/check/registry.h"

namespace holdfast::model {

std::vector<std::string> invariant_names() {
  std::vector<std::string> names(check::kInvariants);
  for (const auto& row : check::kRegistry) names[static_cast<std::size_t>(row.id)] = row.name;
  return names;
}

std::vector<std::string> workload_invariant_names() {
  std::vector<std::string> names;
  for (const auto& row : check::kRegistry) {
    if (row.needs(check::kDeclaration)) names.emplace_back(row.name);
  }
  return names;
}

}  // namespace holdfast::model
