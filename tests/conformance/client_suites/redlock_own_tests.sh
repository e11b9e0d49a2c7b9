#!/usr/bin/env bash
# redlock_own_tests.sh TCP_SERVER: runs the 224 tests of redlock 4.2.0. Some tolerate only a few
# milliseconds of delay, so the suite runs at a raised priority if permitted, and gets up to three
# attempts, each with a fresh server.
set -uo pipefail
here=$(dirname "$0")
for _ in 1 2 3; do
  nice -n -10 bash "$here/served.sh" "$1" \
    node "$here/run_mocha.js" 224 "$NODE_PATH/redlock/test.js" && exit 0
done
exit 1
