#include "scenarios/src/model/enum_names.h"

#include "reports/check/vocabulary.h"

namespace holdfast::model {

std::vector<std::string> check_names() {
  std::vector<std::string> names(check::kChecks);
  for (const auto& row : check::all_checks()) names[static_cast<std::size_t>(row.id)] = row.name;
  return names;
}

std::vector<std::string> data_property_names() {
  std::vector<std::string> names;
  for (const auto& row : check::all_checks()) {
    if (row.needs(check::kDeclaration)) names.emplace_back(row.name);
  }
  return names;
}

}  // namespace holdfast::model
