#!/bin/sh
# Runs the driver file $1, with the packages of install.sh unless HOLDFAST_PYTHON names an interpreter.
here=${0%/*}
drivers=${here%/*}
. "$drivers/state.sh"
python=${HOLDFAST_PYTHON:-/usr/bin/python3}
if ! command -v "$python" >/dev/null; then
  echo "$python was not found; run ${here%/*}/install.sh python, or set HOLDFAST_PYTHON" >&2
  exit 127
fi
[ -n "$HOLDFAST_PYTHON" ] || export PYTHONPATH="${PYTHONPATH:+$PYTHONPATH:}$state/python/packages"
# The order of a set of strings must be the same in every process.
export PYTHONHASHSEED=0
# Simulated processes must find the same files, so none may add to the cache of compiled modules.
[ -z "$HOLDFAST_RUNTIME" ] || export PYTHONDONTWRITEBYTECODE=1
exec ${HOLDFAST_RUNTIME:+"$HOLDFAST_RUNTIME"} "$python" "$here/run_driver.py" "$1"
