# Runs third-party Redis clients, and some of their own test suites, against the simulated Redis.
# served.sh gives each test its own network namespace.
set(suites ${CMAKE_CURRENT_SOURCE_DIR})
set(suites_packages ${CMAKE_CURRENT_BINARY_DIR}/npm)

# holdfast_suite(NAME seconds command...)
function(holdfast_suite name seconds)
  add_test(NAME "suites: ${name}" COMMAND ${ARGN})
  set_tests_properties("suites: ${name}" PROPERTIES TIMEOUT ${seconds} LABELS long-live
    ENVIRONMENT NODE_PATH=${suites_packages}/node_modules)
endfunction()
# holdfast_served_suite(NAME seconds command...)
function(holdfast_served_suite name seconds)
  holdfast_suite("${name}" ${seconds} bash ${suites}/served.sh $<TARGET_FILE:holdfast_tcp_server> ${ARGN})
endfunction()
# Use Debian's Python, which has python3-redis. -B keeps .pyc files out of the source tree.
set(python /usr/bin/python3 -B)
set(mocha node ${suites}/run_mocha.js)

holdfast_suite("npm's packages are installed" 300
  bash ${suites}/install_packages.sh ${suites_packages})
holdfast_suite("redlock 4.2.0 passes its own 224 tests" 300
  bash ${suites}/redlock_own_tests.sh $<TARGET_FILE:holdfast_tcp_server>)
holdfast_served_suite("ioredis 4 and 5" 60 ${mocha} 14 ${suites}/ioredis_test.js)
holdfast_served_suite("redis-semaphore 4 and 5" 60
  ${mocha} 12 ${suites}/redis_semaphore_test.js)
holdfast_suite("the harness detects failures" 60 bash ${suites}/controls.sh $<TARGET_FILE:holdfast_tcp_server>)
set_tests_properties("suites: npm's packages are installed" PROPERTIES FIXTURES_SETUP npm_packages)
set_tests_properties("suites: redlock 4.2.0 passes its own 224 tests" "suites: ioredis 4 and 5"
  "suites: redis-semaphore 4 and 5" "suites: the harness detects failures"
  PROPERTIES FIXTURES_REQUIRED npm_packages)
# These tests mostly wait, so start them first to overlap them with the others.
set_tests_properties("suites: npm's packages are installed"
  "suites: redlock 4.2.0 passes its own 224 tests" PROPERTIES COST 1000)

holdfast_served_suite("redis-py's lock" 60 ${python} ${suites}/python_lock_test.py)
holdfast_served_suite("redis-py's client" 60
  ${python} ${suites}/python_client_test.py)
holdfast_served_suite("redis-cli and redis-benchmark" 120
  ${python} ${suites}/command_line_test.py)
