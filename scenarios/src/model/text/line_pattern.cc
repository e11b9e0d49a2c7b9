#include "scenarios/src/model/text/line_pattern.h"

#include <re2/re2.h>

#include <stdexcept>
#include <vector>

namespace holdfast::model {

LinePattern::LinePattern(const std::string& expression) {
  // The time for a line is also proportional to the size of the expression.
  constexpr std::size_t kLongestExpression = 300;
  if (expression.empty() || expression.size() > kLongestExpression) {
    throw std::invalid_argument("It must have 1 to 300 characters.");
  }

  // Match bytes, because a line need not be valid UTF-8.
  RE2::Options options(RE2::Latin1);
  options.set_log_errors(false);
  compiled_ = std::make_shared<RE2>(expression, options);
  if (!compiled_->ok()) throw std::invalid_argument(compiled_->error());
}

bool LinePattern::has_group() const { return is_set() && compiled_->NumberOfCapturingGroups() > 0; }

std::optional<std::string> LinePattern::find_in(const std::string& line) const {
  if (!is_set()) return std::nullopt;
  const int count = 1 + compiled_->NumberOfCapturingGroups();
  std::vector<re2::StringPiece> match(static_cast<std::size_t>(count));
  if (!compiled_->Match(line, 0, line.size(), RE2::UNANCHORED, match.data(), count)) return {};

  std::string groups;
  for (std::size_t i = 1; i < match.size(); ++i) {
    groups += (i == 1 ? "" : " ") + std::string(match[i]);
  }
  return groups;
}

}  // namespace holdfast::model
