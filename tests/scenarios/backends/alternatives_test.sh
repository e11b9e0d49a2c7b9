#!/usr/bin/env bash
# Checks that the drivers reject unsuitable settings. Then, in each round, the negative controls must
# be caught and every verdict must equal the documented one.
#
# usage: alternatives_test.sh HOLDFAST ROUNDS
set -euo pipefail
holdfast=$(realpath "$1")
rounds=$2
cd "$(dirname "$0")/../../../scenarios/comparisons"
out=$(mktemp -d)  # After a failure, it keeps the reports.

rejects() {  # lock, setting, part of the message
  local status=0
  "$holdfast" run "alternatives/$1/holder-pause.json" --world live --set "$2" --out "$out" \
    >"$out/log" 2>&1 || status=$?
  [ "$status" = 2 ] && grep -qF "$3" "$out/log" && return
  echo "$1 with $2: expected exit code 2 and \"$3\", but got $status: $(<"$out/log")" >&2
  return 1
}

rejects etcd-node /lock/ttl=2500ms 'whole seconds'
rejects etcd-node /lock/watchdog=false 'always renews'
rejects zookeeper-java /lock/watchdog=false 'always renewed'
rejects zookeeper-java '/lock/options={"listen":1}' 'must be a boolean'
rejects pg-advisory-python '/lock={"driver":"pg-version"}' 'only reads and writes'
rejects pg-version-python /guarded/data/fencing=true 'only reads and writes'
rejects pg-version-python '/faults=[{"crash":"guarded","at":"0s"}]' 'faults on "guarded"'

# The drivers must ignore libpq's variables. No server listens on this address.
PGHOSTADDR=127.0.0.2 "$holdfast" run ../../tests/scenarios/backends/drivers --world live --out "$out"

sequence=$(seq "$rounds")
for round in $sequence; do
  echo "round $round of $rounds"
  "$holdfast" run alternatives/*/control-*.json --world live --out "$out"
  python3 ../../tests/bench/alternatives.py "$holdfast" --check --out "$out/comparison"
done
rm -rf "$out"
