#!/bin/sh
# Runs the driver file $1. Packages that are not installed next to it come from install.sh.
here=${0%/*}
if ! command -v node >/dev/null; then
  echo "node was not found in PATH; run ${here%/*}/install.sh node" >&2
  exit 127
fi
drivers=${here%/*}
. "$drivers/state.sh"
export NODE_PATH="${NODE_PATH:+$NODE_PATH:}$state/node/node_modules"
# A simulated run is too short to gain from compiling or from freeing memory, so each of its copies
# of the snapshot would do that in vain.
options="--no-memory-reducer --min-semi-space-size=16 --no-lazy --no-sparkplug --no-opt"
exec ${HOLDFAST_RUNTIME:+"$HOLDFAST_RUNTIME"} node ${HOLDFAST_RUNTIME:+$options} "$here/host/main.js" "$1"
