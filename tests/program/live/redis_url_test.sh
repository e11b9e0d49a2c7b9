#!/usr/bin/env bash
# usage: redis_url_test.sh HOLDFAST redis|rediss
# Runs a scenario on a server that requires a user and password, and searches all output and the
# command lines of all child processes for the password.
set -euo pipefail
holdfast=$1
scheme=$2
folder=$(mktemp -d)
cd "$folder"
trap 'status=$?; [ "$status" = 0 ] || cat output; kill $(jobs -p) || true; wait; rm -rf "$folder"' EXIT

# Prints a free port whose cluster bus port, 10000 higher, is also free.
free_port() {
  python3 -c '
import contextlib, socket
while True:
    with socket.socket() as data, socket.socket() as bus, contextlib.suppress(OSError, OverflowError):
        data.bind(("127.0.0.1", 0))
        port = data.getsockname()[1]
        bus.bind(("127.0.0.1", port + 10000))
        break
print(port)'
}

# usage: start_redis LOG OPTION...
start_redis() {
  (exec -a redis-server "$(command -v redis-server redis-check-rdb | head -n 1)" \
    --bind 127.0.0.1 --save '' --logfile "$@") &
  timeout 20 sh -c "until grep -qs 'Ready to accept' $1; do sleep 0.05; done"
}

port=$(free_port)
listen=(--port "$port")
if [ "$scheme" = rediss ]; then
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout key -out cert 2>output
  listen=(--port 0 --tls-port "$port" --tls-cert-file cert --tls-key-file key --tls-auth-clients no)
  export SSL_CERT_FILE=$folder/cert
fi
start_redis log "${listen[@]}" --user default off --user app on '>hunter2,@' '~*' '&*' +@all

server=localhost:$port/5
run=("$holdfast" run gc-pause --world live --explain --junit junit.xml)
"${run[@]}" --redis "$scheme://app:hunter2%2C%40@$server" >>output 2>&1 &
runner=$!
while kill -0 "$runner" 2>/dev/null; do
  # Between fork and exec, a child still shows the command line of the runner.
  pgrep -aP "$runner" | grep -v ' run gc-pause ' >>children || true
  sleep 0.1
done
wait "$runner"
grep -q live-client children
grep -qF -- "--redis $scheme://app:@$server" reports-out/gc-pause-live-seed-1.html
REDISCLI_AUTH='hunter2,@' "${run[@]}" --redis "$scheme://app:@$server" --out second >>output 2>&1

expect_exit() {
  local status=0
  "${run[@]}" --out failed "${@:2}" >>output 2>&1 || status=$?
  [ "$status" = "$1" ]
}
expect_exit 3 --redis "$scheme://app:hunter2@$server"
grep -q WRONGPASS output
expect_exit 2 --redis "$scheme://app:1,hunter2:x,@$server"
expect_exit 2 "--url=$scheme://app:hunter2@$server"
expect_exit 2 "$scheme://app:hunter2@$server"

# A cluster node would redirect the clients to servers that the run does not observe.
node_port=$(free_port)
start_redis cluster.log --port "$node_port" --cluster-enabled yes
expect_exit 3 --redis "127.0.0.1:$node_port"
grep -q 'is a Redis Cluster node' output

! grep -r hunter2 .
