#!/usr/bin/env bash
# Installs missing packages, builds Holdfast and runs scenarios.
#
#   scenarios/run.sh              three lock failures and their fixes, simulated and on real Redis
#   scenarios/run.sh --all        the whole catalogue, simulated and on real Redis
#   scenarios/run.sh ARGUMENT...  the same as `holdfast run ARGUMENT...` in the repository root
set -euo pipefail
cd "$(dirname "$0")/.."
source scenarios/package/packages.sh

# shellcheck disable=SC2086
install_missing $program_packages
if [ -x build/release/holdfast ]; then echo "Updating the build..."; else echo "Building Holdfast..."; fi
quietly cmake --preset release
cmake --build --preset release --parallel "$(build_jobs)" --target holdfast holdfast_{clock,host}_shim

holdfast=build/release/holdfast
status=0

if [ "${1:-}" = --all ]; then
  results=reports-out/catalogue
  "$holdfast" run scenarios/catalogue --world both --out "$results" "${@:2}" || status=$?
  # A live failure may not happen again, so keep its reports where the next run will not erase them.
  if [ "$status" = 1 ]; then
    rm -rf "$results-not-met"
    cp -r "$results" "$results-not-met"
    echo "Saved a copy of the reports in $results-not-met" >&2
  fi
  exit "$status"
fi
if [ "$#" -gt 0 ]; then
  exec "$holdfast" run "$@"
fi

# Usage: compare PROBLEM FIX LINE...
# Prints the lines, then runs both scenarios in both worlds. Only Ctrl-C ends the script early.
compare() {
  printf '%s\n' '' "${@:3}" ''
  "$holdfast" run "$1" "$2" --world both --out "reports-out/$1" || status=$?
  [ "$status" != 130 ] || exit "$status"
}

cat <<TEXT

Three ways in which a Redis lock fails, each followed by a fix. Every scenario runs in the
simulator (sim) and on real Redis servers (live). "ok" means that the result is the expected one.
TEXT

compare gc-pause gc-pause-fenced \
  "1. GC pause: a client is paused past the end of its lease, then overwrites the next holder's data." \
  "   Fix: fencing tokens. The two clients still overlap, but the stale write is rejected."
compare failover-loses-lock failover-wait-link-held \
  "2. Replication loss: the master crashes before replicating the lock, so a second client gets it." \
  "   Fix: WAIT. An acquire succeeds only after the replica has acknowledged the key."
compare fast-server-clock fast-server-clock-watchdog \
  "3. Clock drift: the server's clock runs 25% fast, so the key expires while the lock is in use." \
  "   Fix: a watchdog renews the key in time. Clients no longer overlap, although the holder" \
  "   still overestimates how long its lease lasts (validity)."

printf '\n%s\n\n' "Holdfast traces each violation back to its cause. This is the first one:"
"$holdfast" run gc-pause --seeds 1 --explain | sed -n '/^VIOLATED/,/^$/p' || status=$?

cat <<TEXT
Next steps:
  See the timeline     open reports-out/gc-pause/gc-pause-sim-seed-1.html in a browser
  List the scenarios   $holdfast list
  Run one              $holdfast run failover-loses-lock --explain
  Run all              bash scenarios/run.sh --all
  Test your own lock   see scenarios/docs/tutorial.md
TEXT
exit "$status"
