// Wraps, pads and colours terminal text. Widths are in columns.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::report {

// Wraps text at spaces and returns at least one line, escaped as by escape_terminal(). A word
// longer than `columns` is split, after a '-' or '/' if possible.
std::vector<std::string> wrap(std::string_view untrusted, std::size_t columns);
// Pads text with spaces on the right.
std::string padded(std::string_view text, std::size_t columns);
// Truncates text to `columns`. Truncated text ends with an ellipsis.
std::string shortened(std::string_view text, std::size_t columns);
// Wraps text in the ANSI style `code` if `colour` is true.
std::string painted(const std::string& text, std::string_view code, bool colour);

}  // namespace holdfast::report
