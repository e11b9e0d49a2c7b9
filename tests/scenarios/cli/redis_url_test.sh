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

port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
listen=(--port "$port")
if [ "$scheme" = rediss ]; then
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout key -out cert 2>output
  listen=(--port 0 --tls-port "$port" --tls-cert-file cert --tls-key-file key --tls-auth-clients no)
  export SSL_CERT_FILE=$folder/cert
fi
(exec -a redis-server "$(command -v redis-server redis-check-rdb | head -n 1)" "${listen[@]}" \
  --bind 127.0.0.1 --save '' --logfile log --user default off --user app on '>hunter2,@' '~*' '&*' +@all) &
timeout 20 sh -c 'until grep -qs "Ready to accept" log; do sleep 0.05; done'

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
! grep -r hunter2 .
