#!/usr/bin/env bash
# findings.sh COMMAND...: runs a ctest that tries tests again. What a busy machine does to live tests
# may be tried away; what was seen once of a broken lock or of broken memory may not: exit code 1,
# though all tests have passed in the end.
set -uo pipefail

findings=(
  'SAFETY FINDING'  # kFinding, tests/support/finding.h
  # Of the lock itself. What an application that outlives its lease does is a busy machine's, too.
  'NOT MET .*@live: .*expected holds, violated: [^;]*(promise|backed|non-owner-write|zombie-renewal|token-order)'
  '(Address|Leak|Thread|Memory)Sanitizer'
  'runtime error: '  # UBSan
  '\*\*\*Exception: (SegFault|Illegal|Numerical)|Subprocess aborted'
  'Assertion .* failed'
  '(double free|corrupted|free\(\): |malloc\(\): |stack smashing)'
)
pattern=$(IFS='|'; echo "${findings[*]}")

said=$(mktemp)
trap 'rm -f "$said"' EXIT
"$@" 2>&1 | tee "$said"
code=$?
if grep -Eq "$pattern" "$said"; then
  echo "== seen once is enough, whatever a later try said:"
  grep -E "$pattern" "$said"
  exit 1
fi
exit "$code"
