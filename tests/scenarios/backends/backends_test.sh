#!/usr/bin/env bash
# Tests the etcd, ZooKeeper and PostgreSQL backends without any lock library.
#
# usage: tests/scenarios/backends/backends_test.sh HOLDFAST
set -euo pipefail
holdfast=$(realpath "$1")
cd "$(dirname "$0")"
source ../../../scenarios/package/packages.sh
install_missing iproute2 procps python3
../../../scenarios/drivers/servers/install.sh
TMPDIR=$(mktemp -d)
export TMPDIR
trap 'rm -rf "$TMPDIR"' EXIT
chmod 755 "$TMPDIR"
run=("$holdfast" run --world live --allow-exec --out "$TMPDIR/out")

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# Retries a command for up to two minutes.
eventually() {
  for _ in $(seq 600); do
    "$@" && return
    sleep 0.2
  done
  fail "$*"
}

clients_started() { compgen -G "$TMPDIR/holdfast-$1-*/A.log" >/dev/null; }
descendants() { for child in $(pgrep -P "$1"); do echo "$child" && descendants "$child"; done; }
all_ended() { [[ ! $(ps -o state= -p "$*") =~ [^Z[:space:]] ]]; }

# usage: expect_exit CODE TEXT COMMAND...
expect_exit() {
  local output code=0
  output=$("${@:3}" 2>&1) || code=$?
  [[ $code == "$1" && $output == *"$2"* ]] || fail "${*:3}: exit $code: $output"
}

expect_exit 2 "election.json:3:14: etcd cannot be simulated; use holdfast run" "$holdfast" test election.json
mkdir "$TMPDIR/bin"
ln -s /usr/bin/env "$TMPDIR/bin"
expect_exit 3 "servers/install.sh etcd" env PATH="$TMPDIR/bin" "${run[@]}" election.json

expect_exit 0 "replication to n1r" "${run[@]}" ./*.json --explain
expect_exit 0 ZooKeeper "${run[@]}" election.json --set backend=zookeeper
expect_exit 3 "two servers are down" "${run[@]}" election.json \
  --set '/faults=[{"crash":"n1","at":"0s"},{"crash":"n2","at":"0s"},{"crash":"leader","at":"1s"}]'
! compgen -G "$TMPDIR/holdfast-*" || fail "a temporary folder remains"

for arguments in election.json "election.json --set backend=zookeeper" sync-standby.json; do
  "${run[@]}" $arguments >/dev/null &
  disown
  eventually clients_started $!
  processes=$(descendants $!)
  if [[ $arguments == election.json ]]; then
    # Any user can reach a TCP port, and etcd would not refuse them.
    [[ $(ss -Hlxp) == *'"etcd"'* ]] || fail "etcd has no Unix socket"
    for process in $processes; do
      [[ $(ss -Hltp) != *'"etcd",pid='$process,* ]] || fail "etcd listens on a TCP port"
    done
  fi
  kill -KILL $!
  eventually all_ended $processes
done
echo "backends: ok"
