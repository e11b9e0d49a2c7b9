#include "reports/render/markup.h"

namespace holdfast::report {

Html html_badge(std::string_view tone, std::string_view text) {
  return html(R"(<span class="badge {}">{}</span>)", tone, text);
}

Html html_template(std::string_view name, const HtmlFields& fields) {
  Html out;
  std::string_view rest = asset(name);
  for (std::size_t open = rest.find("{{"); open != rest.npos; open = rest.find("{{")) {
    const std::size_t close = rest.find("}}", open);
    const std::string_view tag = rest.substr(open + 2, close - open - 2);
    const std::string_view operand = tag.substr(1);
    out.markup += rest.substr(0, open);
    rest.remove_prefix(close + 2);
    if (tag.starts_with('>')) {
      out.markup += asset(operand);
    } else if (tag.starts_with('#')) {
      const std::string end = fmt::format("{{{{/{}}}}}", operand);
      if (fields.at(operand).markup.empty()) rest = rest.substr(rest.find(end));
    } else if (!tag.starts_with('/')) {
      out += fields.at(tag);
    }
  }
  out.markup += rest;
  return out;
}

std::string html_page(std::string_view title, std::string_view name, const HtmlFields& fields) {
  const Html body = html_template(name, fields);
  const char* const timeline = fields.contains("timeline") ? "yes" : "";
  return html_template("page.html", {{"title", title}, {"body", body}, {"timeline", timeline}})
      .markup;
}

}  // namespace holdfast::report
