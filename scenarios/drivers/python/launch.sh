#!/bin/sh
# Runs the driver file $1. The interpreter is HOLDFAST_PYTHON, or else that of VIRTUAL_ENV, or else
# the python3 in PATH. Shipped drivers are written for pinned versions, so they get the system's
# instead of the last two. install.sh installs its packages only for that interpreter.
here=${0%/*}
drivers=${here%/*}
. "$drivers/state.sh"
system=/usr/bin/python3

if [ -n "$HOLDFAST_PYTHON" ]; then
  python=$HOLDFAST_PYTHON
elif [ "${1%/*}" = "$here/drivers" ]; then
  python=$system
elif [ -n "$VIRTUAL_ENV" ]; then
  python=$VIRTUAL_ENV/bin/python
else
  python=$(command -v python3) || python=$system
fi
if ! command -v "$python" >/dev/null; then
  echo "$python was not found; activate a virtual environment, set HOLDFAST_PYTHON, or run $drivers/install.sh python" >&2
  exit 127
fi

# The shim of a version manager must choose the interpreter here: a simulation hides its variables.
[ "$python" = $system ] || python=$("$python" -Ec 'import sys; print(sys.executable)' 3>&-) || exit
if [ -z "$HOLDFAST_PYTHON" ] && [ "${python%/*}" -ef ${system%/*} ] && [ "$python" -ef $system ]; then
  export PYTHONPATH="${PYTHONPATH:+$PYTHONPATH:}$state/python/packages"
fi

# The order of a set of strings must be the same in every process. Output must not wait in a buffer.
export PYTHONHASHSEED=0 PYTHONUNBUFFERED=1
# Simulated processes must find the same files, so none may add to the cache of compiled modules.
[ -z "$HOLDFAST_RUNTIME" ] || export PYTHONDONTWRITEBYTECODE=1
exec ${HOLDFAST_RUNTIME:+"$HOLDFAST_RUNTIME"} "$python" "$here/run_driver.py" "$1"
