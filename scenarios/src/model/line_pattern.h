// A regular expression for the lines that a program prints. It hides <regex>, which is slow to
// compile.
#pragma once

#include <memory>
#include <optional>
#include <string>

namespace holdfast::model {

class LinePattern {
 public:
  LinePattern() = default;  // Matches nothing.
  // Compiles an ECMAScript expression. Throws std::invalid_argument.
  explicit LinePattern(const std::string& expression);

  bool is_set() const { return compiled_ != nullptr; }
  bool has_group() const;
  // Returns nullopt unless a part of `line` matches. Otherwise returns its groups, with spaces
  // between them. Looks only at the first 2,000 bytes.
  std::optional<std::string> find_in(const std::string& line) const;

 private:
  struct Compiled;
  std::shared_ptr<const Compiled> compiled_;
};

}  // namespace holdfast::model
