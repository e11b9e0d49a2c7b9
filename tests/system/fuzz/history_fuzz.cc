// A libFuzzer target for `holdfast check`. An error must name a line of the input. A violation must
// still be one after its history has been saved and read again.
#include <algorithm>
#include <sstream>

#include "reports/read/check_history.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace holdfast::report;
  std::istringstream in(std::string(data, data + size));
  const auto checked = check_history(in);
  if (const auto* error = std::get_if<HistoryError>(&checked)) {
    const auto lines = static_cast<std::size_t>(std::count(data, data + size, '\n')) + 1;
    HOLDFAST_CHECK(error->line >= 1 && error->line <= lines);
    return 0;
  }
  // Saving replaces invalid UTF-8, which can make two names equal.
  if (std::any_of(data, data + size, [](std::uint8_t byte) { return byte > 127; })) return 0;
  for (const ViolationRun& run : std::get<ScenarioResult>(checked).violations) {
    std::stringstream saved;
    write_history(saved, run.history);
    HOLDFAST_CHECK(!std::get<ScenarioResult>(check_history(saved)).violations.empty());
  }
  return 0;
}
