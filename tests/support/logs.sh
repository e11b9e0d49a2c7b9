# Shell functions that watch the log of a build or of tests.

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
  'Holdfast died of SIG(SEGV|BUS|ILL|FPE|ABRT)|crashed while running'  # harness/program.py and pytest-xdist
)

# Fails if any attempt of a test had a safety violation, a crash or a memory error.
reject_fatal_errors() {  # log
  local fatal
  fatal=$(IFS='|'; grep -aE "${fatal_patterns[*]}" "$1") || return 0
  printf 'These errors fail the run even if a retry passed:\n%s\n' "$fatal"
  return 1
}

# Runs a command with its output in the log. Prints the latest count of ninja, ctest or pytest at most every 20 s.
with_progress() {  # title, log, command...
  local count shown=$SECONDS
  "${@:3}" 2>&1 | tee "$2" | sed -unE 's,^(\[gw[0-9]+\] )?[[ ]*([0-9]+)/([0-9]+)(\]| Test).*,\2 of \3,p' |
    while read -r count; do
      ((SECONDS - shown < 20)) || { echo "  $1: $count"; shown=$SECONDS; }
    done
  return "${PIPESTATUS[0]}"
}
