#!/usr/bin/env bash
# usage: clang_tidy.sh [FILE.cc...]
#
# Checks the formatting of all sources, then runs clang-tidy on the given files or on all product code.
set -euo pipefail
cd "$(dirname "$0")/../.."
source scenarios/packages.sh
install_missing clang-format-19 clang-tidy-19

git ls-files '*.h' '*.cc' | xargs clang-format-19 --dry-run --Werror

# clang cannot read GCC's precompiled headers, so it needs its own compile commands. The static
# analyzer examines the .cc files that a unity file includes only if its path contains "UnifiedSource".
build=build/tidy-UnifiedSource
configure() {
  quietly cmake --preset release -B "$build" -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON "$@"
}
options=(-p "$build" --quiet --extra-arg=-Wno-unknown-warning-option)
files=("$@")
if [ "$#" -gt 0 ]; then
  configure -DCMAKE_UNITY_BUILD=OFF
else
  # Unity groups take a third of the time. clang-tidy sees the sources in a group as headers.
  configure
  mapfile -t files < <(sed -nE 's/^ *"file": "(.*\.(cc|cxx))",?$/\1/p' "$build"/compile_commands.json)
  options+=("--header-filter=$PWD/(lockcore|sim|reports|scenarios)/.*"
    --checks=-bugprone-suspicious-include)
fi
# Turn a crash into an ordinary failure, because xargs stops when a child dies from a signal.
printf '%s\n' "${files[@]}" | quietly xargs -d '\n' -P "$(nproc)" -n 1 \
  bash -c 'clang-tidy-19 "$@" || exit 1' tidy "${options[@]}"
echo "clang-format and clang-tidy: no findings"
