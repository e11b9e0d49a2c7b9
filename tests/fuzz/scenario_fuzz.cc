// A libFuzzer target for the scenario parser. Every input gives a scenario or an error message.
#include <string>

#include <holdfast/detail/assert.h>

#include "scenarios/src/model/read/parse.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto parsed = holdfast::model::parse_text(std::string(data, data + size), "fuzz.json");
  if (const auto* errors = std::get_if<1>(&parsed)) {
    HOLDFAST_CHECK(!errors->empty() && !errors->front().message.empty());
  }
  return 0;
}
