#!/usr/bin/env bash
# usage: source_ports_test.sh HOLDFAST
#
# Runs a correct lock with so few ports that connections to different servers share source ports.
# A command that is attributed to the wrong client causes a false violation.
set -euo pipefail
if [ "${HOLDFAST_NETWORK:-}" != own ]; then
  exec env HOLDFAST_NETWORK=own unshare --user --map-root-user --net "$BASH" "$0" "$@"
fi
ip link set lo up
echo 40000 40099 >/proc/sys/net/ipv4/ip_local_port_range
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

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
