#!/usr/bin/env bash
# usage: run_pytest.sh BUILD_DIR TITLE [PYTEST_OPTION...]
#
# Runs the Python tests on all cores. Prints the output of failed tests, and a summary. As in run_ctest.sh, a retry
# of a live test is reported, and never hides a safety violation, a crash or a memory error.
set -uo pipefail
here=$(dirname "$0")
source "$here/logs.sh"
export HOLDFAST_BUILD=$1
log=$1/pytest-$2.log

with_progress "$2 Python tests" "$log" /usr/bin/python3 -m pytest "$here/.." -n "$(nproc)" -v -rfEs --durations=20 \
  --color=no -o console_output_style=count "${@:3}"
status=$?

[ "$status" = 0 ] || [ "$status" = 5 ] || grep -avE '^\[gw[0-9]+\] |^\S+\.py::|^$' "$log"
echo "$2 Python tests:$(tail -n 1 "$log" | tr -d =)($log)"
sed -nE 's/^(retried:|SKIPPED) /  &/p' "$log"
reject_fatal_errors "$log" || exit 1
exit "$status"
