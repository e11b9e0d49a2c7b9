#include "scenarios/src/model/json/errors.h"

#include <algorithm>
#include <tuple>

namespace holdfast::model {

std::string ParseError::text() const {
  if (origin.line <= 0) return origin.file + ": " + with_advice();
  return fmt::format("{}:{}:{}: {}", origin.file, origin.line, origin.column, with_advice());
}

std::vector<ParseError> Errors::sorted() const {
  auto key = [](const ParseError& error) {
    return std::tie(error.origin.file, error.origin.line, error.origin.column, error.message);
  };
  std::vector<ParseError> sorted = list_;
  std::ranges::sort(sorted, {}, key);
  sorted.erase(std::ranges::unique(sorted, {}, key).begin(), sorted.end());
  return sorted;
}

}  // namespace holdfast::model
