// Builds HTML. Text is escaped wherever it becomes Html, so only format strings and the templates
// in reports/render/assets can contain markup.
#pragma once

#include <fmt/format.h>

#include <concepts>
#include <map>
#include <string>
#include <string_view>
#include <type_traits>

#include "reports/render/escape.h"

namespace holdfast::report {

struct Html {
  Html() = default;
  template <std::convertible_to<std::string_view> Text>
  Html(const Text& text) : markup(escape_markup(text)) {}  // NOLINT(*-explicit-*)
  void operator+=(const Html& more) { markup += more.markup; }

  std::string markup;
};

// Numbers are formatted as they are. Every other argument is converted to Html.
template <class Value>
using HtmlArgument = std::conditional_t<std::is_arithmetic_v<Value>, Value, std::string>;

template <class Value>
HtmlArgument<Value> html_argument(const Value& value) {
  if constexpr (std::is_arithmetic_v<Value>) {
    return value;
  } else {
    return Html(value).markup;
  }
}

// Like fmt::format(), but escapes the arguments that are text.
template <class... Values>
Html html(fmt::format_string<HtmlArgument<Values>...> format, const Values&... values) {
  Html out;
  out.markup = fmt::format(format, html_argument(values)...);
  return out;
}

// Returns a table row with one cell for each value.
Html html_row(const auto&... values) {
  Html cells;
  ((cells += html("<td>{}</td>", values)), ...);
  return html("<tr>{}</tr>\n", cells);
}

// Returns a coloured label. `tone` is "good", "warn", "bad" or "plain".
Html html_badge(std::string_view tone, std::string_view text);

// Returns a file of reports/render/assets, which CMake embeds in the program. Throws for an unknown
// name.
std::string_view asset(std::string_view name);

// Fills in a template of reports/render/assets. {{x}} inserts the field x, which must exist.
// {{#x}}...{{/x}} is omitted if that field is empty. {{>x}} inserts the asset x.
using HtmlFields = std::map<std::string_view, Html>;
Html html_template(std::string_view name, const HtmlFields& fields);

// Fills in a template and wraps it in a self-contained document.
std::string html_page(std::string_view title, std::string_view name, const HtmlFields& fields);

}  // namespace holdfast::report
