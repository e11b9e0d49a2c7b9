#!/usr/bin/env bash
# usage: apt_test.sh PACKAGES_SH
# Tests install_missing with the real apt. It installs packages, so clean_root.sh runs it.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
# shellcheck source=scenarios/package/packages.sh
source "$1"
log=$(mktemp)

echo "== the first alternative that apt offers is installed, even before the first update"
install_missing 'no-such-package|awk|python3-minimal|hello'  # awk is only a virtual package.
is_installed python3-minimal
if is_installed hello; then false; fi

echo "== any installed alternative is enough"
[ -z "$(install_missing 'hello|python3-minimal')" ]

echo "== the error names all alternatives"
status=0
install_missing 'no-such-package|nor-this' 2>"$log" || status=$?
[ "$status" = 3 ]
grep 'no-such-package or nor-this' "$log"

# Holds the lock until install_missing says that it waits.
hold='
import fcntl, sys, time
lock = open(sys.argv[1], "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
print(flush=True)
while "waiting for apt" not in open(sys.argv[2]).read():
    time.sleep(0.1)'
for lock in /var/lib/apt/lists/lock /var/lib/dpkg/lock-frontend /var/cache/apt/archives/lock; do
  echo "== the installation waits for $lock"
  : >"$log"
  read -r < <(python3 -c "$hold" "$lock" "$log")
  install_missing hello >"$log"
  grep "waiting for apt.*$lock" "$log"
  hello
  quietly dpkg --purge hello
done
