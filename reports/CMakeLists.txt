# Histories and the checker. Neither may depend on the lock implementation.
file(GLOB history_sources CONFIGURE_DEPENDS history/*.cc)
holdfast_library(holdfast_history ${history_sources})
target_link_libraries(holdfast_history PUBLIC holdfast_assert)
file(GLOB check_sources CONFIGURE_DEPENDS check/*.cc check/invariants/*.cc)
holdfast_library(holdfast_check ${check_sources})
target_link_libraries(holdfast_check PUBLIC holdfast_history)

# Embed the style sheet and the script, so that every HTML report is a single file.
file(READ assets/report.css report_css)
file(READ assets/report.js report_js)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS assets/report.css assets/report.js)
configure_file(assets/assets.cc.in assets.cc @ONLY)

# Explanations, output formats and report readers.
find_package(nlohmann_json 3.10 REQUIRED)
find_package(fmt REQUIRED)
file(GLOB report_sources CONFIGURE_DEPENDS *.cc explain/*.cc render/*.cc read/*.cc)
holdfast_library(holdfast_reports ${report_sources} ${CMAKE_CURRENT_BINARY_DIR}/assets.cc)
target_link_libraries(holdfast_reports PUBLIC holdfast_check PRIVATE nlohmann_json::nlohmann_json fmt::fmt)
