#!/bin/sh
# Runs the driver file $1. The interpreter is HOLDFAST_PYTHON, or else that of the active virtual
# environment, or else the system's with the packages of install.sh. Shipped drivers ignore an
# environment, because they are written for pinned versions.
here=${0%/*}
drivers=${here%/*}
. "$drivers/state.sh"
python=$HOLDFAST_PYTHON
environment=${VIRTUAL_ENV:-$CONDA_PREFIX}
if [ -z "$python" ] && [ -n "$environment" ] && [ "${1%/*}" != "$here/drivers" ]; then
  python=$environment/bin/python
fi
if [ -z "$python" ]; then
  python=/usr/bin/python3
  export PYTHONPATH="${PYTHONPATH:+$PYTHONPATH:}$state/python/packages"
fi
if ! command -v "$python" >/dev/null; then
  echo "$python was not found; activate a virtual environment, set HOLDFAST_PYTHON, or run $drivers/install.sh python" >&2
  exit 127
fi
# The order of a set of strings must be the same in every process. Output must not wait in a buffer.
export PYTHONHASHSEED=0 PYTHONUNBUFFERED=1
# Simulated processes must find the same files, so none may add to the cache of compiled modules.
[ -z "$HOLDFAST_RUNTIME" ] || export PYTHONDONTWRITEBYTECODE=1
exec ${HOLDFAST_RUNTIME:+"$HOLDFAST_RUNTIME"} "$python" "$here/run_driver.py" "$1"
