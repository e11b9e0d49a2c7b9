#include "reports/render/request_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "reports/render/wrap.h"

namespace holdfast::report {

std::vector<std::string> step_lines(const std::vector<RequestStep>& steps) {
  const auto heading = [](const RequestStep& step) {
    return fmt::format("{:.4f} {}{}", static_cast<double>(step.at) / 1e9, step.client,
                       step.request == 0 ? "" : fmt::format(" #{}", step.request));
  };
  std::size_t heading_width = 0, line_width = 0;
  for (const RequestStep& step : steps) {
    heading_width = std::max(heading_width, heading(step).size());
    line_width = std::max(line_width, step.line.size());
  }

  constexpr std::size_t kWidth = 85, kNarrowestText = 30;  // A terminal's row also has a label.
  std::vector<std::string> lines;
  for (const RequestStep& step : steps) {
    std::string start =
        padded(heading(step), heading_width + 2) + padded(step.line, line_width + 2);
    const std::size_t indent = std::min(start.size(), kWidth - kNarrowestText);
    for (const std::string& part : wrap(step.text, kWidth - indent - 2)) {
      lines.push_back((step.is_faulty ? "> " : "| ") + padded(std::exchange(start, ""), indent) +
                      part);
    }
  }
  return lines;
}

}  // namespace holdfast::report
