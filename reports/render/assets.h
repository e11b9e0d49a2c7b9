// The contents of reports/assets/report.css and report.js, which CMake embeds in the program.
#pragma once

#include <string_view>

namespace holdfast::report {

std::string_view report_css();
std::string_view report_js();

}  // namespace holdfast::report
