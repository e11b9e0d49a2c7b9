#!/usr/bin/env bash
# Tests run_ctest.sh with a test that fails on its first attempt and passes on its second.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
label=live summary='passed only on attempt 2: flaky'

expect() {  # pass or fail, output of the first attempt, command that ends the first attempt, ctest options
  rm -f "$folder/attempted"
  printf '%s\n' "$2" >"$folder/output"
  echo "test -e attempted && exit 0; touch attempted; cat output; ${3:-exit 1}" >"$folder/test.sh"
  printf 'add_test(flaky bash test.sh)\nset_tests_properties(flaky PROPERTIES LABELS %s)\n' \
    "$label" >"$folder/CTestTestfile.cmake"
  local result=pass output
  output=$(bash "$here/run_ctest.sh" "$folder" "$label" "${@:4}") || result=fail
  [[ $result == "$1" && $output =~ $summary ]] && return
  printf 'expected %s with "%s", got %s:\n%s\n' "$1" "$summary" "$result" "$output"
  exit 1
}

expect pass 'the server did not start in time'
expect pass 'killed' 'kill -KILL $$'
expect pass 'unexpected violation: progress in 1 of 1'
expect fail 'unexpected violation: key-left-behind and lease-exclusion in 1 of 1'
expect fail 'unexpected violation: mutual-exclusion in 1 of 1'
expect fail 'unexpected violation: progress and lost-update in 1 of 1'
expect pass 'unexpected violation: progress in 1 of 1; not checked: mutual-exclusion in 1 of 1'
expect fail "$(sed -n 's/.*kFinding = "\(.*\)";/\1/p' "$here/finding.h") two clients held the lock"
expect fail '==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x1'
expect fail 'WARNING: ThreadSanitizer: data race (pid=7)'
expect fail 'lock.cc:7:3: runtime error: signed integer overflow'
expect fail 'holdfast: internal check failed at lock.cc:7: held'
expect fail 'free(): invalid pointer' 'kill -ABRT $$'
expect fail '' 'kill -SEGV $$'
expect fail '' 'kill -ABRT $$'

# Other tests are not retried, and their output is shown.
summary='wrong value.*0 passed, 1 failed.*FAILED: flaky'
for label in unit long drivers threads long-threads; do expect fail 'wrong value'; done

summary='FAILED: flaky \(timed out after [1-9][0-9]* s\)'
expect fail '' 'exec sleep 600' --timeout 2
