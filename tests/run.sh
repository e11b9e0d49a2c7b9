#!/usr/bin/env bash
# Installs missing packages, builds, and runs the tests. See --help.
set -euo pipefail
cd "$(dirname "$0")/.."
source scenarios/packages.sh

usage() {
  cat <<'TEXT'
usage: tests/run.sh [STAGE...]

  --fast        unit tests, simulated tests and short live tests (the default)
  --long        the live catalogue, soak, third-party clients, packaging and other slow tests
  --sanitizers  unit tests under ASan and UBSan (GCC and clang); the lock library under TSan
  --determinism compare simulation fingerprints across compilers, optimization levels and threads
  --tidy        clang-format and clang-tidy
  --tls         the lock library with hiredis 1.x and TLS
  --fuzz        each libFuzzer target for ten seconds
  --builds      build the benchmarks, and compile each source file separately
  --all         all of the above
TEXT
}

build() {  # preset, targets...
  echo "building preset $1"
  quietly cmake --preset "$1" -DHOLDFAST_TESTS=ON
  quietly cmake --build --preset "$1" --target "${@:2}"
}

run_tests() { bash tests/support/run_ctest.sh "build/$1" "${@:2}"; }  # preset, label, ctest options

stage_fast() {
  build release holdfast_fast_tests
  local status=0
  run_tests release unit || status=1
  run_tests release live || status=1
  return "$status"
}

stage_long() {
  install_missing chromium python3-redis
  command -v node >/dev/null || install_missing nodejs
  command -v npm >/dev/null || install_missing npm
  build release all
  run_tests release long
  quietly bash scenarios/run.sh
}

stage_sanitizers() {
  install_missing clang-19 libclang-rt-19-dev
  local preset
  for preset in gcc-asan clang-asan; do
    build "$preset" holdfast_{lockcore,io,sim,reports,format}_test
    run_tests "$preset" unit -R '^(lockcore|sim|reports|format): shard'
    run_tests "$preset" 'live|long' -R '^(io|tls):'
  done
  build tsan holdfast_{lockcore,io}_test
  run_tests tsan unit -R '^lockcore: shard'
  run_tests tsan 'live|long' -R '^(io|tls):'
}

stage_determinism() { bash tests/scenarios/runner/fingerprint_matrix.sh; }
stage_tidy() { bash tests/lint/clang_tidy.sh; }
stage_tls() { bash tests/lockcore/io/tls/run.sh; }
stage_fuzz() { bash tests/system/fuzz/run.sh 10; }

stage_builds() {
  install_missing libbenchmark-dev libns3-dev
  quietly cmake --preset release -DHOLDFAST_BENCH=ON
  build release holdfast_bench holdfast_lock_bench
  build dev all  # The unity builds of the other presets can hide a missing #include.
}

stages=()
for option in "${@:---fast}"; do
  if [ "$option" = --all ]; then
    stages+=(fast long sanitizers determinism tidy tls fuzz builds)
  elif [[ $option == --* ]] && declare -F "stage_${option#--}" >/dev/null; then
    stages+=("${option#--}")
  elif [ "$option" = --help ]; then
    usage
    exit 0
  else
    { echo "unknown option: $option"; usage; } >&2
    exit 2
  fi
done

# shellcheck disable=SC2086
install_missing $program_packages git iproute2 libgtest-dev libgmock-dev prometheus-cpp-dev \
  python3-jsonschema
for stage in "${stages[@]}"; do
  echo "== $stage"
  "stage_$stage"
done
echo "passed in $SECONDS s: ${stages[*]}"
