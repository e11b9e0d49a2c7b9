#!/usr/bin/env bash
# run.sh HOLDFAST [RUNS]
# Runs `test`, `run` and `sweep` as four shards on real Slurm daemons, kills one shard and submits
# it again. The merged files and exit code must equal those of the unsharded command.
# The daemons are unpacked instead of installed, so that no service is enabled. They run in private
# network and PID namespaces, which end with this script.
set -euo pipefail
holdfast=$(realpath "$1")
runs=${2:-10000}
here=$(dirname "$(realpath "$0")")
project=$(realpath "$here/../../..")
slurm=$project/build/slurm

if [ "${HOLDFAST_NETWORK:-}" != own ]; then
  source "$project/scenarios/package/packages.sh"
  install_missing iproute2 procps libmunge2 libhwloc15 libnuma1 libdbus-1-3
  if [ ! -e "$slurm/unpacked" ]; then
    mkdir -p "$slurm"
    cd "$slurm"
    quietly apt-get download slurmctld slurmd slurm-client slurm-wlm-basic-plugins munge
    for package in *.deb; do dpkg-deb --extract "$package" .; done
    touch unpacked
  fi
  as_root=()
  [ "$(id -u)" = 0 ] || as_root=(sudo)
  exec "${as_root[@]}" env HOLDFAST_NETWORK=own timeout --foreground --signal=KILL 600 \
    unshare --net --uts --pid --fork --kill-child --mount-proc "$BASH" "$here/run.sh" "$holdfast" "$runs"
fi

work=$(mktemp -d)
trap '[ $? = 0 ] || tail -n 5 "$work"/*.log "$work"/out/*.log >&2 || true; rm -rf "$work"' EXIT
cd "$work"

await() {  # command...
  local deadline=$((SECONDS + 120))
  until "$@" >/dev/null; do
    [ "$SECONDS" -lt "$deadline" ] || { echo "timed out waiting for: $*" >&2; exit 1; }
    sleep 0.05
  done
}
node_is_idle() { [ "$(sinfo --noheader --format=%t)" = idle ]; }
queue_is_empty() { [ -z "$(squeue --noheader)" ]; }

start_cluster() {
  hostname localhost
  ip link set lo up
  ip address add 192.0.2.1/32 dev lo  # Slurm resolves no names on a host with only 127.0.0.1.
  local plugins=("$slurm"/usr/lib/*/slurm-wlm)
  export PATH=$slurm/usr/bin:$slurm/usr/sbin:$PATH LD_LIBRARY_PATH=${plugins[0]}
  export SLURM_CONF=$work/slurm.conf
  sed "s|@WORK@|$work|; s|@PLUGINS@|${plugins[0]}|" "$here/slurm.conf" >"$SLURM_CONF"
  mungekey --keyfile=munge.key
  munged --foreground --force --key-file="$work/munge.key" --socket="$work/munge.socket" \
    --pid-file="$work/munged.pid" --seed-file="$work/munged.seed" &>munged.log &
  await test -S munge.socket
  slurmctld-wlm -D &>slurmctld.log &
  slurmd-wlm -D -d "$slurm/usr/sbin/slurmstepd-wlm" &>slurmd.log &
  await node_is_idle
}

# Removes the wall-clock times from the reports of `run` and `test`. Nothing else may differ.
remove_times() {  # folder
  find "$1" \( -name report.json -o -name findings.json \) -exec sed -Ei 's/"seconds\w*": [0-9.e-]+//' {} +
  find "$1" -name junit.xml -exec sed -Ei 's/ time="[0-9.]+"//' {} +
  find "$1" \( -name report.md -o -name index.html \) -exec sed -Ei 's/[0-9.]+ s( \|$|<\/li>)//' {} +
}

compare() {  # holdfast arguments...
  local code=0
  rm -rf out unsharded
  "$holdfast" "$@" --jobs 2 --out out &>unsharded.log || code=$?
  [ "$code" -le 1 ]
  mv out unsharded
  rm -rf ./*.findings

  bash "$project/scenarios/package/slurm.sh" 4 out "$holdfast" "$@" >submit.log
  await pgrep --full -- '--shard 3/4'
  kill -KILL "$(pgrep --full -- '--shard 3/4')"
  await queue_is_empty
  grep -q 'missing shards: 3 (of 4)' out/merge.log

  bash "$project/scenarios/package/slurm.sh" 4 out "$holdfast" "$@" >submit.log
  grep -q ': shards 3 of 4' submit.log
  await queue_is_empty
  scontrol show job "$(grep -oP '^job \K\d+(?=: merge)' submit.log)" >job.log
  grep -q "ExitCode=$code:0" job.log

  if [ "$1" != sweep ]; then
    remove_times out
    remove_times unsharded
  fi
  diff -r -x 'shard-*' -x merge.log -x command.txt unsharded out
  echo "$1: $(find unsharded -type f | wc -l) files and exit code $code are identical after the merge"
}

start_cluster
cp "$here/setnx-expire.json" .
compare test setnx-expire.json --budget "${runs}runs"
[ -n "$(ls setnx-expire.findings)" ]
compare run "$here/random-pauses.json" --seeds "$runs"
compare sweep "$here/random-pauses.json" --vary lock.ttl=1s,2s --seeds "$runs"
