#include "scenarios/src/model/line_pattern.h"

#include <regex>
#include <stdexcept>

namespace holdfast::model {

// The library recurses for each character of an expression and of a line.
constexpr std::size_t kLongestExpression = 300, kLongestMatchedLine = 2'000;

struct LinePattern::Compiled {
  std::regex expression;
};

LinePattern::LinePattern(const std::string& expression) {
  if (expression.empty() || expression.size() > kLongestExpression) {
    throw std::invalid_argument("It must have 1 to 300 characters.");
  }
  try {
    compiled_ = std::make_shared<Compiled>(Compiled{std::regex(expression)});
  } catch (const std::regex_error& error) {
    throw std::invalid_argument(error.what());
  }
}

bool LinePattern::has_group() const { return is_set() && compiled_->expression.mark_count() > 0; }

std::optional<std::string> LinePattern::find_in(const std::string& line) const {
  const std::string start = line.substr(0, kLongestMatchedLine);
  std::smatch match;
  if (!is_set() || !std::regex_search(start, match, compiled_->expression)) return std::nullopt;

  std::string groups;
  for (std::size_t i = 1; i < match.size(); ++i) groups += (i == 1 ? "" : " ") + match.str(i);
  return groups;
}

}  // namespace holdfast::model
