#include "reports/render/wrap.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "reports/render/escape.h"

namespace holdfast::report {
namespace {

// Returns true for a word like "src/shop.py:47", which terminals and editors can open.
bool is_source_location(std::string_view word) {
  const std::size_t colon = word.find_last_not_of("0123456789,");
  return word.find('/') < colon && colon + 1 < word.size() && word[colon] == ':';
}

}  // namespace

std::vector<std::string> wrap(std::string_view untrusted, std::size_t columns) {
  const std::string escaped = escape_terminal(untrusted);
  std::string_view text = escaped;
  columns = std::max<std::size_t>(columns, 2);  // The widest character must fit.

  std::vector<std::string> lines;
  std::string line;
  while (!text.empty()) {
    std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), word.size() + 1));

    if (!line.empty() && width(line) + 1 + width(word) > columns) {
      lines.push_back(line);
      line.clear();
    }

    // Split a word that is longer than a line, after a hyphen or slash if possible.
    const bool may_split = !is_source_location(word);
    while (may_split && first_columns(word, columns).size() < word.size()) {
      std::string_view part = first_columns(word, columns);
      const std::size_t seam = part.find_last_of("-/");
      if (seam != std::string_view::npos) part = part.substr(0, seam + 1);
      lines.push_back(escape_terminal(part));
      word.remove_prefix(part.size());
    }

    if (!line.empty()) line += ' ';
    line += escape_terminal(word);  // The rest of a split word may start with "::".
  }

  if (!line.empty() || lines.empty()) lines.push_back(line);
  return lines;
}

std::string wrap_after(std::string head, std::string_view untrusted, std::size_t columns) {
  if (untrusted.empty()) return "";
  const std::size_t indent = width(head);
  std::string lines;
  for (const std::string& line : wrap(untrusted, columns - std::min(columns, indent))) {
    lines += std::exchange(head, std::string(indent, ' ')) + line + "\n";
  }
  return lines;
}

std::string padded(std::string_view text, std::size_t columns) {
  std::string out(text);
  const std::size_t used = width(text);
  if (used < columns) out.append(columns - used, ' ');
  return out;
}

std::string shortened(std::string_view text, std::size_t columns) {
  if (width(text) <= columns) return std::string(text);
  if (columns == 0) return "";
  return std::string(first_columns(text, columns - 1)) + "\xE2\x80\xA6";
}

std::string painted(const std::string& text, std::string_view code, bool colour) {
  return colour ? fmt::format("\x1b[{}m{}\x1b[0m", code, text) : text;
}

}  // namespace holdfast::report
