// Wraps, pads and colours terminal text. Widths are in columns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::report {

// The width for a command, a path or an id, which the reader must be able to paste.
inline constexpr std::size_t kUnwrapped = INT32_MAX;

// Wraps text at spaces and returns at least one line, escaped as by escape_terminal(). A word
// longer than `columns` is split, after a '-' or '/' if possible, unless it is a path with a line
// number.
std::vector<std::string> wrap(std::string_view untrusted, std::size_t columns);
// Returns the text as whole lines: the first starts with `head`, and the others are indented as
// far. `head` must already be escaped. Returns "" if the text is empty.
std::string wrap_after(std::string head, std::string_view untrusted, std::size_t columns);
// Pads text with spaces on the right.
std::string padded(std::string_view text, std::size_t columns);
// Truncates text to `columns`. Truncated text ends with an ellipsis.
std::string shortened(std::string_view text, std::size_t columns);
// Wraps text in the ANSI style `code` if `colour` is true.
std::string painted(const std::string& text, std::string_view code, bool colour);

}  // namespace holdfast::report
