#!/usr/bin/env bash
# Usage: tests/system/fuzz/run.sh [SECONDS]
# Builds the libFuzzer targets and runs each for SECONDS (default 120), starting from corpus/.
# New and failing inputs are saved in build/fuzz/found/. Exits non-zero if an input fails.
set -euo pipefail
cd "$(dirname "$0")/../../.."
source scenarios/packages.sh
seconds=${1:-120}

# shellcheck disable=SC2086
install_missing $program_packages clang-19 libclang-rt-19-dev
quietly cmake --preset fuzz
quietly cmake --build --preset fuzz --target holdfast_request_parser_fuzz holdfast_commands_fuzz
cd build/fuzz
for target in request_parser commands; do
  corpus=../../tests/system/fuzz/corpus/$target
  mkdir -p "found/$target"
  echo "== $target, $seconds s"
  "tests/system/fuzz/holdfast_${target}_fuzz" -max_total_time="$seconds" -timeout=10 -rss_limit_mb=2048 \
    -max_len=512 -dict="../../tests/system/fuzz/$target.dict" -artifact_prefix="found/$target-" \
    -print_final_stats=1 -verbosity=0 "found/$target" "$corpus"
done
