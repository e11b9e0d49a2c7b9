# One member of an etcd cluster. scripted_backend.h has the actions and variables.
set -euo pipefail
unset "${!ETCD@}"

# Unix sockets keep other users out. etcd makes "localhost:PORT" a file in the working directory.
cd "$(dirname "$SERVER_DATA")"
url=unix://localhost

case $1 in
  version)
    command -v etcdctl >/dev/null
    etcd --version | sed -n 's/^etcd Version:/etcd/p'
    ;;
  run)
    id=0 members=
    for ports in $SERVER_PEERS; do
      members+=,m$((++id))=$url:${ports%:*}
      [ "$id" != "$SERVER_ID" ] || peer=$url:${ports%:*}
    done
    rm -f "${peer#unix://}" "localhost:$SERVER_PORT"  # A crash leaves the sockets behind.
    exec etcd --name "m$SERVER_ID" --data-dir "$SERVER_DATA" --initial-cluster "${members#,}" \
      --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" \
      --listen-client-urls "$url:$SERVER_PORT" --advertise-client-urls "$url:$SERVER_PORT" \
      --logger zap --log-level error
    ;;
  role)
    # The fifth column is IS LEADER. A member replies only after it has joined the cluster.
    etcdctl --endpoints "$url:$SERVER_PORT" --command-timeout 2s endpoint status |
      awk -F ', ' '{ print $5 == "true" ? "leader" : "follower" }'
    ;;
esac
