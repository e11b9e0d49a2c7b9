#!/usr/bin/env bash
# served.sh HOLDFAST SCENARIO COMMAND...
# Runs COMMAND while `holdfast serve SCENARIO` listens on ports 6379, 6380, ...
# Private network and PID namespaces keep these ports free and leave no process behind.
# COMMAND can use $HOLDFAST (the executable), $SERVE_LOG (its output) and $CONTROL (its control socket).
# Succeeds if COMMAND succeeds and `serve` exits with 0.
set -euo pipefail

if [ "${HOLDFAST_NETWORK:-}" != own ]; then
  exec env HOLDFAST_NETWORK=own unshare --user --map-root-user --net --pid --fork --kill-child \
    "$BASH" "$0" "$@"
fi
export HOLDFAST=$1
scenario=$2
shift 2
ip link set lo up
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
export XDG_RUNTIME_DIR=$folder SERVE_LOG=$folder/serve.log

"$HOLDFAST" serve "$scenario" --port 6379 >"$SERVE_LOG" 2>&1 &
serve=$!
until grep -q '^control' "$SERVE_LOG"; do
  kill -0 "$serve" || { cat "$SERVE_LOG" >&2; exit 3; }
  sleep 0.02
done

CONTROL=$(sed -n 's/^control //p' "$SERVE_LOG")
export CONTROL
failed=0
"$@" || failed=$?
kill -INT "$serve"
code=0
wait "$serve" || code=$?
if [ "$code" != 0 ]; then
  echo "holdfast serve ended with $code:" >&2
  tail -n 20 "$SERVE_LOG" >&2
  exit 1
fi
exit "$failed"
