#!/usr/bin/env bash
# Prints the lock/unlock pairs per second of the npm package redlock on ioredis.
# Usage: npm_redlock.sh PORT IN-FLIGHT SECONDS
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
packages=${TMPDIR:-/tmp}/holdfast-bench-npm
if [ ! -d "$packages/node_modules/redlock" ]; then
  mkdir -p "$packages"
  npm install --prefix "$packages" --ignore-scripts --no-audit --no-fund --silent \
    redlock@5.0.0-beta.2 ioredis@5 >/dev/null
fi
NODE_PATH=$packages/node_modules exec node "$here/npm_redlock.js" "$@"
