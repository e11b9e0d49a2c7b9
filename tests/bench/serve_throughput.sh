#!/usr/bin/env bash
# serve_throughput.sh [HOLDFAST] [REQUESTS] [ROUNDS]
# Compares the throughput of `holdfast serve` and a real redis-server, using redis-benchmark with 50
# connections. Starts both servers, alternates between them, and prints the medians and their ratio.
set -euo pipefail
cd "$(dirname "$0")/../.."
holdfast=${1:-build/release/holdfast}
requests=${2:-200000}
rounds=${3:-5}
[ -x "$holdfast" ] || { echo "$holdfast not found: build it first (bash scenarios/run.sh)" >&2; exit 2; }
for program in redis-benchmark redis-cli; do
  command -v "$program" >/dev/null || { echo "$program not found (Debian: redis-tools)" >&2; exit 3; }
done

folder=$(mktemp -d)
started=()
finish() {
  for process in "${started[@]}"; do kill "$process" 2>/dev/null || true; done
  wait
  rm -rf "$folder"
}
trap finish EXIT
export XDG_RUNTIME_DIR=$folder

# Prints an unused TCP port.
free_port() {
  local port
  while true; do
    port=$((20000 + RANDOM % 20000))
    if ! (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then
      echo "$port"
      return
    fi
  done
}
wait_until_ready() {
  for _ in $(seq 200); do
    [ "$(redis-cli -p "$1" ping 2>/dev/null)" = PONG ] && return
    sleep 0.05
  done
  echo "no reply from port $1" >&2
  exit 3
}

served=$(free_port)
"$holdfast" serve tests/system/suites/single_node.json --port "$served" >"$folder/serve.log" 2>&1 &
started+=($!)
real=$(free_port)
server=$(command -v redis-server || true)
if [ -z "$server" ]; then server=$(command -v redis-check-rdb); fi  # The same binary.
(exec -a redis-server "$server" --port "$real" --bind 127.0.0.1 --save "" --appendonly no \
  --dir "$folder" >"$folder/redis.log" 2>&1) &
started+=($!)
wait_until_ready "$served"
wait_until_ready "$real"

release="if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end"
for port in "$served" "$real"; do sha=$(redis-cli -p "$port" script load "$release"); done

# measure PORT PIPELINE COMMAND... prints requests per second.
measure() {
  local port=$1 pipeline=$2
  shift 2
  redis-benchmark -p "$port" -c 50 -n "$requests" -P "$pipeline" -r 10000 --csv "$@" |
    tail -n 1 | cut -d '"' -f 4
}
median() { sort -n | sed -n "$((rounds / 2 + 1))p"; }

compare() {
  local name=$1 pipeline=$2
  shift 2
  : >"$folder/served.rates"
  : >"$folder/real.rates"
  for _ in $(seq "$rounds"); do
    measure "$served" "$pipeline" "$@" >>"$folder/served.rates"
    measure "$real" "$pipeline" "$@" >>"$folder/real.rates"
  done
  awk -v name="$name" -v pipeline="$pipeline" -v served="$(median <"$folder/served.rates")" \
    -v real="$(median <"$folder/real.rates")" 'BEGIN {
      printf "%-12s pipeline %2d   serve %8.0f/s   redis-server %8.0f/s   ratio %.2f\n",
             name, pipeline, served, real, served / real }'
}

for pipeline in 1 16; do
  compare "SET NX PX" "$pipeline" SET lock:__rand_int__ token NX PX 10000
  compare "EVALSHA" "$pipeline" EVALSHA "$sha" 1 lock:__rand_int__ token
done
