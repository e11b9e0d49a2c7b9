#!/usr/bin/env bash
# usage: archive_test.sh ARCHIVE
# Unpacks the archive, and goes from a red to a green test. Needs only Python and its redis module.
set -Eeuo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
mkdir "$work/any folder" "$work/project"
tar -C "$work/any folder" --strip-components=1 -xf "$1"
PATH="$work/any folder/bin:$PATH"

echo "== only glibc comes from the system, although even a minimal one has some other libraries"
cd "$work/any folder"
ldd bin/holdfast lib/holdfast/holdfast-* | grep ' => ' >"$work/libraries"
if grep -vE 'lib[cm]\.so|/bundled/' "$work/libraries"; then exit 1; fi
ls share/doc/holdfast/copyright.libseccomp2

echo "== the starter is red at its faulty line"
cd "$work/project"
holdfast new mylock --driver python
status=0
holdfast test --budget 25runs >log || status=$?
cat log
[ "$status" = 1 ]
grep -q 'mylock.py:[0-9]* in unlock' log

echo "== an atomic release is green"
script="if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"
sed -i "s/return self.client.get.*/return self.client.eval(\"$script\", 1, self.key, self.token) == 1/" mylock.py
holdfast test
