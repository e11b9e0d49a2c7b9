// Renders self-contained HTML pages. Only zooming and filtering need JavaScript.
#pragma once

#include <string>
#include <string_view>

#include "reports/render/markup.h"
#include "reports/report.h"

namespace holdfast::report {

// Renders the page for one run. `scenario_text` is shown at the end unless it is empty.
std::string render_html(const ScenarioResult& scenario, const ViolationRun& run,
                        std::string_view scenario_text);

// Returns the reason, code and command of a bug or weakness, as the items of a <dl>.
// Returns nothing for a design limit.
Html mistake_items(const ViolationRun& run);
// Returns the items of a description list with the transcript and the faulty script, if any.
Html transcript_items(const Explanation& why);

// Renders the list of scenarios, with a relative link for each ViolationRun::html_path.
std::string render_index(const Report& report);

}  // namespace holdfast::report
