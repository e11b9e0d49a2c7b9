#!/usr/bin/env bash
# Installs what is missing, builds, and runs all tests: the release build with every test, then the
# unit tests under g++ AddressSanitizer and UBSan, then clang-tidy on the files that changed.
# --all adds the other presets, TLS, clang-tidy on everything, the fingerprint matrix, ten seconds of
# each fuzzer, and the benchmarks' build.
set -euo pipefail
cd "$(dirname "$0")/.."
source scenarios/packages.sh

all=0
for argument in "$@"; do
  case "$argument" in
    --all) all=1 ;;
    *) echo "usage: tests/run.sh [--all]" >&2; exit 2 ;;
  esac
done

test_packages="git libgtest-dev libgmock-dev libbenchmark-dev clang-format-19 clang-tidy-19 chromium"
# For holdfast::prometheus, which is built where this is.
test_packages="$test_packages prometheus-cpp-dev"
# Clients of others (tests/system/suites). Some builds of Node.js bring npm with them.
test_packages="$test_packages python3-redis iproute2"
command -v node >/dev/null || test_packages="$test_packages nodejs"
command -v npm >/dev/null || test_packages="$test_packages npm"
if [ "$all" = 1 ]; then test_packages="$test_packages clang-19 libclang-rt-19-dev libns3-dev"; fi
# shellcheck disable=SC2086
install_missing $program_packages $test_packages

jobs=$(nproc)
# The rooms whose tests start servers, browsers or other programs. A busy machine can starve those, so
# what fails there is tried twice more, unless it was a broken lock or broken memory (findings.sh).
# Whatever is pure has one try.
real='^(hiredis|hiredis/tls|live|main|serve|reports/browser|conformance/real|soak|suites|package|prometheus)$'
build_and_test() {  # preset, target, further ctest arguments
  local preset=$1 target=$2
  shift 2
  echo "== $preset"
  quietly cmake --preset "$preset" -DHOLDFAST_TESTS=ON
  quietly cmake --build --preset "$preset" --target "$target"
  ctest --preset "$preset" -j "$jobs" --label-exclude "$real" "$@"
  # These wait for most of their time.
  bash tests/support/findings.sh \
    ctest --preset "$preset" -j $((jobs + 1)) --label-regex "$real" --repeat until-pass:3 "$@"
}

unit='^(lockcore|hiredis|hiredis/tls|sim|reports|format)$'
build_and_test release all
build_and_test gcc-asan holdfast_unit_tests --label-regex "$unit"

echo "== fingerprints"
quietly cmake --build --preset gcc-asan --target holdfast_fingerprints
for workers in 1 2; do
  diff <(build/release/tests/holdfast_fingerprints 10 1) \
    <(build/gcc-asan/tests/holdfast_fingerprints 10 "$workers")
done
echo "the same at -O3 and at -O0 under the sanitizers, with one worker and with two"

echo "== scenarios/run.sh"
bash scenarios/run.sh scenarios/catalogue/gc-pause.json --world both --out build/release/gc-pause

echo "== clang-tidy"
bash tests/lint/clang_tidy.sh "$([ "$all" = 1 ] && echo everything || echo changed)"

if [ "$all" = 1 ]; then
  build_and_test dev holdfast_unit_tests --label-regex "$unit"
  build_and_test clang-asan all --label-regex "$unit"
  build_and_test tsan holdfast_unit_tests --label-regex "$unit"
  echo "== TLS"
  bash tests/lockcore/io/tls/run.sh
  bash tests/scenarios/runner/fingerprint_matrix.sh
  bash tests/system/fuzz/run.sh 10
  echo "== benchmarks"
  quietly cmake -S . -B build/bench -G Ninja -DCMAKE_BUILD_TYPE=Release -DCMAKE_UNITY_BUILD=ON -DHOLDFAST_BENCH=ON
  quietly cmake --build build/bench
fi
echo "all tests passed"
