#!/usr/bin/env bash
# usage: fingerprint_matrix.sh [SEEDS]
#
# Checks that every catalogue scenario has the same fingerprints with GCC -O3, GCC -O0 and clang, and
# with one and two threads. The last two builds also run the catalogue under ASan and UBSan.
set -euo pipefail
cd "$(dirname "$0")/../../.."
source scenarios/package/packages.sh
seeds=${1:-20}
# shellcheck disable=SC2086
install_missing $program_packages libgtest-dev libgmock-dev clang-19 libclang-rt-19-dev

expected=
for preset in release gcc-asan clang-asan; do
  quietly cmake --preset "$preset" -DHOLDFAST_TESTS=ON
  quietly cmake --build --preset "$preset" --target holdfast_fingerprints
  for threads in 1 2; do
    actual=$("build/$preset/tests/holdfast_fingerprints" "$seeds" "$threads")
    expected=${expected:-$actual}
    diff <(echo "$expected") <(echo "$actual") ||
      { echo "fingerprints differ with preset $preset and $threads threads" >&2; exit 1; }
  done
done
echo "fingerprints match: $(wc -l <<<"$expected") scenarios, $seeds seeds each"
