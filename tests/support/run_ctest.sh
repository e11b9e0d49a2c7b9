#!/usr/bin/env bash
# usage: run_ctest.sh BUILD_DIR LABEL [CTEST_OPTION...]
#
# Runs the tests whose label matches the regular expression LABEL. Prints the output of failed
# tests, and a summary. Live tests get three attempts, because a busy machine can make
# them time out. A retry never hides a safety violation, a crash or a memory error.
set -uo pipefail
unset CI  # Holdfast behaves differently in CI. The tests of that set the variable themselves.
build=$1 label=$2
log=$build/ctest-${label//|/-}.log
source "$(dirname "$0")/logs.sh"

options=(-j $(($(nproc) + 1)))  # Some tests wait, and would leave a core idle.
[[ ! $label =~ ^((long-)?live\|?)+$ ]] || options+=(--repeat until-pass:3)
with_progress "$label tests" "$log" ctest --test-dir "$build" --label-regex "^($label)\$" --output-on-failure \
  --no-tests=error "${options[@]}" "${@:3}"
status=$?

awk -v label="$label" -v seconds="$SECONDS" -v log_file="$log" '
  /^[ 0-9\/]*Test +#[0-9]+: / {
    name = $0
    sub(/^[^:]*: /, "", name)
    sub(/ \.\.\..*/, "", name)
    if (!attempts[name]++) names[++total] = name
    result[name] = /\. +Passed / ? "passed" : /\*\*\*Skipped/ ? "skipped" : "FAILED"
    timeout[name] = sub(/.*\*\*\*Timeout/, "") ? " (timed out after " int($1) " s)" : ""
    output[name] = ""
    next
  }
  /^ *Start +[0-9]+: |^[0-9]+% tests passed/ { name = "" }
  { output[name] = output[name] $0 "\n" }
  END {
    if (!total) printf "%s", output[""]
    for (i = 1; i <= total; i++) {
      name = names[i]
      count[result[name]]++
      if (result[name] == "FAILED") printf "--- %s%s\n%s", name, timeout[name], output[name]
      if (result[name] != "passed") notes = notes "  " result[name] ": " name timeout[name] "\n"
      else if (attempts[name] > 1) notes = notes "  passed only on attempt " attempts[name] ": " name "\n"
    }
    printf "%s tests: %d passed, %d failed, %d skipped in %d s (%s)\n%s", label, count["passed"],
      count["FAILED"], count["skipped"], seconds, log_file, notes
  }' "$log"

reject_fatal_errors "$log" || exit 1
exit "$status"
