#!/usr/bin/env bash
# Usage: run.sh [kernel] [locks] [contention] [events] [scaling] [sweep] [drivers] [search] [pull-requests]
# Installs missing packages, then builds and runs the named benchmarks (default: all).
set -euo pipefail
cd "$(dirname "$0")/../.."
source scenarios/package/packages.sh
PATH=$PWD/tests/support/system_python:$PATH
parts=("$@")
if [ "${#parts[@]}" = 0 ]; then parts=(kernel locks contention events scaling sweep drivers search pull-requests); fi
for part in "${parts[@]}"; do
  case "$part" in
    kernel | locks | contention | events | scaling | sweep | drivers | search | pull-requests) ;;
    *) echo "usage: tests/bench/run.sh [kernel] [locks] [contention] [events] [scaling] [sweep] [drivers] [search] [pull-requests]" >&2; exit 2 ;;
  esac
done

packages="$program_packages libbenchmark-dev libns3-dev python3-redis"
command -v node >/dev/null || packages="$packages nodejs"
command -v npm >/dev/null || packages="$packages npm"
# shellcheck disable=SC2086
install_missing $packages
quietly cmake --preset release -DHOLDFAST_BENCH=ON  # It measures the build that users get.

status=0  # A missed goal sets this to 1, but the remaining benchmarks still run.
for part in "${parts[@]}"; do
  echo "== $part"
  case "$part" in
    kernel)
      quietly cmake --build build/release --target holdfast_bench
      build/release/tests/bench/holdfast_bench
      ;;
    locks)
      quietly cmake --build build/release --target holdfast_lock_bench
      build/release/tests/holdfast_lock_bench || status=1
      ;;
    contention)
      install_missing python3-pip
      quietly python3 -m pip install --upgrade --target build/contention -r tests/bench/contention/requirements.txt
      quietly cmake --build build/release --target holdfast_contention_worker
      PYTHONPATH=build/contention python3 tests/bench/contention/run.py \
        build/release/tests/bench/holdfast_contention_worker || status=1
      ;;
    events)
      bash scenarios/drivers/install.sh python java
      quietly cmake --build build/release --target holdfast
      python3 tests/bench/routine_events.py build/release/holdfast || status=1
      ;;
    scaling)
      quietly cmake --build build/release --target holdfast
      python3 tests/bench/search_scaling.py build/release/holdfast || status=1
      ;;
    sweep)
      quietly cmake --build build/release --target holdfast
      python3 tests/bench/sweep_speedup.py build/release/holdfast || status=1
      ;;
    drivers)
      bash scenarios/drivers/install.sh
      quietly cmake --build build/release --target holdfast
      python3 tests/bench/driver_runs.py build/release/holdfast || status=1
      ;;
    search)
      bash scenarios/drivers/install.sh
      quietly cmake --build build/release --target holdfast
      python3 tests/bench/search_cost.py build/release/holdfast ${HOLDFAST_BASELINE:+"$HOLDFAST_BASELINE"} || status=1
      ;;
    pull-requests)
      install_missing python3-venv
      bash scenarios/drivers/install.sh node java go
      quietly cmake --build build/release --target holdfast
      python3 tests/bench/pull_requests.py build/release/holdfast ${HOLDFAST_BASELINE:+"$HOLDFAST_BASELINE"} || status=1
      ;;
  esac
done
exit "$status"
