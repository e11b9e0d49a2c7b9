#!/usr/bin/env bash
# Usage: search.sh [SECONDS [BUILD]]
# Prints how soon the search finds each broken protocol (limit: 10 CPU seconds) and each mutant
# (limit: SECONDS, default 60). BUILD is a folder in which holdfast_mutants is already built.
# Fails if it misses a protocol, finds fewer than 29 mutants, or blames a correct lock.
set -euo pipefail
seconds=${1:-60}
build=${2:+$(realpath "$2")}
cd "$(dirname "$0")/../../.."
if [ -z "$build" ]; then
  source scenarios/package/packages.sh
  build=build/release
  # shellcheck disable=SC2086
  install_missing $program_packages libgtest-dev libgmock-dev
  quietly cmake --preset release -DHOLDFAST_TESTS=ON
  quietly cmake --build "$build" --target holdfast_mutants
fi

# row TITLE PROGRAM SECONDS [PROTOCOL] succeeds if the search finds a bug.
row() {
  printf '%-37s' "$1"
  local code=0
  "$build/tests/lockcore/mutants/holdfast_$2" search "${@:3}" || code=$?
  if [ "$code" -gt 1 ]; then status=1; fi
  return "$code"
}

status=0 found=0 mutants=0
printf '%-37s%7s %7s %6s %7s  %s\n' lock runs seconds faults clients finding
for file in scenarios/protocols/*.json; do
  name=$(basename "$file" .json)
  if [[ ! $name =~ ^(set-nx-px|semaphore|read-write)$ ]]; then row "$name" unmutated 10 "$name" || status=1; fi
done
for file in tests/lockcore/mutants/*.mutant; do
  name=$(basename "$file" .mutant)
  mutants=$((mutants + 1))
  if row "$name" "mutant_$name" "$seconds"; then found=$((found + 1)); fi
done
if row "set-nx-px (correct)" unmutated 10 set-nx-px; then status=1; fi
if row "lock library (correct)" unmutated "$seconds"; then status=1; fi
echo "Found $found of $mutants mutants."
[ "$found" -ge 29 ] || status=1
exit "$status"
