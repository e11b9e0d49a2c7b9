#include "tests/conformance/cases/all_cases.h"

namespace holdfast::conformance {

std::vector<const Case*> all_cases() {
  std::vector<const Case*> cases;
  for (const auto part : {expiry_cases(), replication_cases(), wait_cases(), replica_cases(),
                          persistence_cases(), sentinel_cases(), cluster_cases(), scripting_cases(),
                          lua_library_cases(), connection_cases(), client_cases(), error_cases(),
                          command_cases(), introspection_cases()}) {
    for (const Case& test_case : part) cases.push_back(&test_case);
  }
  return cases;
}

}  // namespace holdfast::conformance
