#!/usr/bin/env bash
# controls.sh TCP_SERVER: checks that the harness detects failed, missing and skipped tests, and a
# failed client of the simulated Redis.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
server=$1
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

fails() {
  if "$@" >"$folder/log" 2>&1; then
    echo "did not fail: $*" >&2
    cat "$folder/log" >&2
    exit 1
  fi
}
cd "$folder"
echo "it('passes', () => {});" >one.js
echo "it('passes', () => {}); it('is pending');" >pending.js
echo "it('fails', () => { throw new Error('no'); }); it('passes', () => {});" >failing.js
node "$here/run_mocha.js" 1 one.js >/dev/null
fails node "$here/run_mocha.js" 2 one.js
fails node "$here/run_mocha.js" 0 one.js
fails node "$here/run_mocha.js" 1 pending.js
fails node "$here/run_mocha.js" 1 failing.js

served() { bash "$here/served.sh" "$server" "$@"; }
served redis-cli ping
fails served false
fails served redis-cli -e get
