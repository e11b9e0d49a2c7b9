#!/usr/bin/env bash
# usage: workflow_test.sh BUILD
# Installs the program, and takes a broken driver lock from its first search to a passing CI job, with
# the commands of scenarios/docs/ci.md.
set -Eeuo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
cmake --install "$1" --prefix "$work/prefix" >/dev/null
PATH=$work/prefix/bin:$PATH
unset HOLDFAST_DATA HOLDFAST_DRIVERS
export HOLDFAST_PYTHON=/usr/bin/python3  # With Debian's redis module.
log=$work/log

exits_with() {  # code, command... The output goes to $log.
  local status=0
  "${@:2}" >"$log" 2>&1 || status=$?
  [ "$status" = "$1" ] || { cat "$log"; echo "exit code $status: ${*:2}"; return 1; }
}
commit() { git -c user.name=test -c user.email=test@example.org commit --quiet --no-gpg-sign "$@"; }
ci() { holdfast run tests/locks --fixed --allow-exec; }

echo "== write a lock that releases with GET and DEL, and explore it"
git init --quiet "$work/laptop"
mkdir -p "$work/laptop"/{src,tests/locks}
cd "$work/laptop/src"
holdfast new mylock --driver python >/dev/null
echo '{ "servers": { "n1": {} }, "lock": { "driver": "mylock.py", "ttl": "2s" } }' >mylock.json
exits_with 1 holdfast explore mylock.json --allow-exec --budget sites --faults pause
grep '^BUG: deleted-by-non-owner' "$log"

echo "== commit the finding"
if grep -rF "$work" reports-out/findings; then exit 1; fi
cp reports-out/findings/mylock-bug-* ../tests/locks/
git add mylock.json mylock.py ../tests
commit -m "Add a lock and its bug"

echo "== CI fails in another checkout"
git clone --quiet "$work/laptop" "$work/ci"
cd "$work/ci"
rm -rf "$work/laptop"
exits_with 0 holdfast run tests/locks --allow-exec
exits_with 1 ci
grep -F '<failure message="bug (deleted-by-non-owner)' reports-out/junit.xml

echo "== CI still fails if more commands only renumber the faulty one"
sed -i 's/^    token = uuid.uuid4().hex$/&\n    client.exists(key)\n    client.exists(key)/' src/mylock.py
git diff --quiet && exit 1
exits_with 1 ci

echo "== CI passes with an atomic release"
script="if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"
sed -i "s/^    return client.get(key).*/    return client.eval(\"$script\", 1, key, token) == 1/" src/mylock.py
exits_with 0 ci
grep 'fixed$' "$log"

echo "== and fails for a lock that is never granted"
sed -i 's/^    return token if .*/    return None/' src/mylock.py
exits_with 1 ci
