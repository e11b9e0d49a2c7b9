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
exec node "$here/host/main.js" "$1"
