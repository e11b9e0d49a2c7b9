# The record and the judge: std only, and ignorant of the lock core.
file(GLOB history_sources CONFIGURE_DEPENDS history/*.cc)
holdfast_library(holdfast_history ${history_sources})
target_link_libraries(holdfast_history PUBLIC holdfast_assert)
file(GLOB check_sources CONFIGURE_DEPENDS check/*.cc check/invariants/*.cc)
holdfast_library(holdfast_check ${check_sources})
target_link_libraries(holdfast_check PUBLIC holdfast_history)

# Explaining, rendering, reading back.
find_package(nlohmann_json 3.10 REQUIRED)
find_package(fmt REQUIRED)
file(GLOB report_sources CONFIGURE_DEPENDS *.cc explain/*.cc render/*.cc read/*.cc)
holdfast_library(holdfast_reports ${report_sources})
target_link_libraries(holdfast_reports PUBLIC holdfast_check PRIVATE nlohmann_json::nlohmann_json fmt::fmt)
