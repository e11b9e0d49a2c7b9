// A regular expression for the lines that a program prints. Matching takes linear time.
#pragma once

#include <memory>
#include <optional>
#include <string>

namespace re2 {
class RE2;
}

namespace holdfast::model {

class LinePattern {
 public:
  LinePattern() = default;  // Matches nothing.
  // Compiles an expression in RE2's syntax. Throws std::invalid_argument.
  explicit LinePattern(const std::string& expression);

  bool is_set() const { return compiled_ != nullptr; }
  bool has_group() const;
  // Returns nullopt unless a part of `line` matches. Otherwise returns its groups, with spaces
  // between them.
  std::optional<std::string> find_in(const std::string& line) const;

 private:
  std::shared_ptr<const re2::RE2> compiled_;
};

}  // namespace holdfast::model
