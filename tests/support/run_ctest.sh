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

fatal_patterns=(
  'SAFETY FINDING'  # kFinding in finding.h
  # `holdfast run` has already repeated each run whose violation a busy machine could explain.
  'unexpected violation: [^;]*(mutual-exclusion|lease-exclusion|key-lost|non-owner-write|zombie-renewal|token-order)'
  'unexpected violation: [^;]*\b(stale-write|lost-update|oversold|sum|runs-once|final-check)\b'
  '(Address|Leak|Thread|Memory)Sanitizer'
  'runtime error: '  # UBSan
  '\*\*\*Exception: (SegFault|Illegal|Numerical)|Subprocess aborted'
  'Assertion .* failed|internal check failed'
  '(double free|corrupted|free\(\): |malloc\(\): |stack smashing)'
)

options=(-j $(($(nproc) + 1)))  # Some tests wait, and would leave a core idle.
[[ ! $label =~ ^((long-)?live\|?)+$ ]] || options+=(--repeat until-pass:3)
ctest --test-dir "$build" --label-regex "^($label)\$" --output-on-failure --no-tests=error \
  "${options[@]}" "${@:3}" >"$log" 2>&1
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

if fatal=$(IFS='|'; grep -aE "${fatal_patterns[*]}" "$log"); then
  printf 'These errors fail the run even if a retry passed:\n%s\n' "$fatal"
  exit 1
fi
exit "$status"
