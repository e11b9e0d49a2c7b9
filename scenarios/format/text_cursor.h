// Tracks the line and column of each token in a JSON text.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/format/model.h"

namespace holdfast::scenario {

// Tokens are strings, numbers, literals and brackets. Whitespace, comments, commas and colons are
// skipped. Columns count UTF-8 code points, not bytes.
class TextCursor {
 public:
  TextCursor(std::string_view text, std::string file);
  Origin next_token();  // Returns the position of the next token, or of the end of the text.
  Origin take_token();  // Returns that position and consumes the token.

 private:
  bool at(std::string_view what) const { return text_.substr(position_).starts_with(what); }
  void step();                         // Advances by one byte.
  void skip_to(std::string_view end);  // Advances past the next occurrence of `end`.
  void skip_between();
  void skip_string();

  std::string_view text_;
  std::size_t position_ = 0;
  Origin origin_;
};

}  // namespace holdfast::scenario
