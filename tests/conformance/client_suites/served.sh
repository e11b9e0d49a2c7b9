#!/usr/bin/env bash
# served.sh TCP_SERVER COMMAND...
# Runs COMMAND while a simulated Redis listens on port 6379, and returns its exit code.
# Private network and PID namespaces keep this port free and leave no process behind.
exec unshare --user --map-root-user --net --pid --fork --kill-child \
  sh -c 'ip link set lo up && exec "$@"' sh "$@"
