#!/usr/bin/env bash
# usage: workflow_test.sh BUILD
# Installs the program, and checks that a saved finding fails in another checkout. The test of the
# tutorial goes on to the corrected lock.
set -Eeuo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
cmake --install "$1" --prefix "$work/prefix" >/dev/null
python3 "$(dirname "$0")/../docs/links_test.py" "$work/prefix"
PATH=$work/prefix/bin:$PATH
unset HOLDFAST_DATA HOLDFAST_DRIVERS
export HOLDFAST_PYTHON=/usr/bin/python3  # With Debian's redis module.
log=$work/log

exits_with() {  # code, command... The output goes to $log.
  local status=0
  "${@:2}" >"$log" 2>&1 || status=$?
  [ "$status" = "$1" ] || { cat "$log"; echo "exit code $status: ${*:2}"; return 1; }
}

echo "== write a lock that releases with GET and DEL, and test it"
git init --quiet "$work/laptop"
mkdir "$work/laptop/src"
cd "$work/laptop/src"
holdfast new mylock --driver python >/dev/null
exits_with 1 holdfast test --budget 60runs --jobs 1
grep '^BUG: deleted-by-non-owner' "$log"

echo "== commit the finding, but no report"
if grep -rF "$work" mylock.findings; then exit 1; fi
git add .
if git ls-files | grep reports-out; then exit 1; fi
git -c user.name=test -c user.email=test@example.org commit --quiet --no-gpg-sign -m "Add a lock"

echo "== CI fails in another checkout, at the faulty line"
git clone --quiet "$work/laptop" "$work/ci"
cd "$work/ci"
rm -rf "$work/laptop"
exits_with 1 holdfast test --fail-fast
grep '^Replayed 1 saved finding' "$log"
grep -F '<failure message="bug (deleted-by-non-owner)' reports-out/test/junit.xml
line=$(grep -n 'client.delete' src/mylock.py | cut -d: -f1)
grep "^::error file=src/mylock.py,line=$line," reports-out/test/annotations.txt
exits_with 1 holdfast test src/mylock.findings/deleted-by-non-owner.json

echo "== and for a lock that is never granted"
sed -i 's/return my_lock.*/return contextlib.nullcontext(False)/' src/mylock.py
exits_with 1 holdfast test --jobs 1 --budget 3runs --set lock.ttl=5s
