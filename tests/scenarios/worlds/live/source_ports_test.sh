#!/usr/bin/env bash
# usage: source_ports_test.sh HOLDFAST
#
# Runs a correct lock with so few ports that connections share source ports.
# A command that is attributed to the wrong client causes a false violation.
set -euo pipefail
if [ "${HOLDFAST_NETWORK:-}" != own ]; then
  exec env HOLDFAST_NETWORK=own unshare --user --map-root-user --net "$BASH" "$0" "$@"
fi
ip link set lo up
echo 40000 40099 >/proc/sys/net/ipv4/ip_local_port_range
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# Connections to different servers use a port at the same time.
steps='[{ "acquire": "job", "wait": "20s" }, { "work": "300ms" }, { "release": "job" }]'
cat >"$folder/source-ports.json" <<END
{ "holdfast": 1, "name": "source-ports", "worlds": ["live"], "live_scale": 1.0,
  "servers": { "n1": {}, "n2": {}, "n3": {}, "n4": {}, "n5": {} },
  "lock": { "algorithm": "redlock", "ttl": "5s", "retry": "100ms", "request_timeout": "250ms",
            "durable_nodes": true },
  "clients": { "A": $steps, "B": $steps, "C": $steps, "D": $steps, "E": $steps },
  "until": "30s", "expect": {} }
END
"$1" run "$folder/source-ports.json" --world live --seeds 3 --out "$folder/out"

# B reconnects until it has used most ports. After the restart, the runner connects from one of
# them and evicts A's key. That DEL is not B's.
cat >"$folder/reused-port.json" <<END
{ "holdfast": 1, "name": "reused-port", "worlds": ["live"], "live_scale": 1.0,
  "servers": { "n1": { "persistence": "aof_always" } },
  "lock": { "algorithm": "single", "ttl": "20s", "retry": "2ms", "request_timeout": "250ms" },
  "clients": { "A": [{ "acquire": "job" }, { "work": "6s" }, { "release": "job" }],
               "B": [{ "sleep": "200ms" }, { "acquire": "job", "wait": "3s" }] },
  "faults": [{ "reset": ["B", "n1"], "every": "10ms" },
             { "crash": "n1", "at": "4s", "restart_after": "100ms" },
             { "evict": "n1", "key": "job", "at": "5s" }],
  "until": "30s", "expect": { "key-lost": "violated" } }
END
"$1" run "$folder/reused-port.json" --world live --seeds 3 --out "$folder/out"
