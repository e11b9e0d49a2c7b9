# The services "postgresql" and "mysql". $0 is the kind.
#
# Without arguments, it serves $DATA. Otherwise it fills that folder, which may have the scenario's
# SQL file. The arguments are then a folder, and the "setup" command to run there, if there is one.
set -e
PATH=$PATH:/usr/sbin
for folder in /usr/lib/postgresql/*/bin; do PATH=$folder:$PATH; done
cd "$DATA"

if [ "$0" = postgresql ]; then
  packages=postgresql
  server="postgres -D cluster -h 0.0.0.0 -c unix_socket_directories= -c fsync=off -c jit=off
    -c shared_buffers=8MB -c autovacuum=off -c dynamic_shared_memory_type=mmap -c log_line_prefix="
  client="psql -Xq -v ON_ERROR_STOP=1 -h 127.0.0.1 -U postgres"
  create="initdb --no-sync -A trust -U postgres -E UTF8 --locale C --wal-segsize 1 cluster"
  unused="cluster/base/1 cluster/base/4"  # The template databases.
else
  packages="mariadb-server-core mariadb-client-core"
  options="--no-defaults --datadir=$DATA/cluster --innodb-use-native-aio=0 --innodb-log-file-size=4M
    --innodb-buffer-pool-size=16M --innodb-flush-method=nosync --debug-no-sync --character-set-server=utf8mb4
    --innodb-data-file-path=ibdata1:4M:autoextend --innodb-temp-data-file-path=ibtmp1:3M:autoextend"
  server="mariadbd $options --socket=$TMPDIR/socket --skip-grant-tables --skip-name-resolve"
  client="mariadb --no-defaults -h 127.0.0.1 test"
  create="mariadb-install-db $options --skip-name-resolve"
  unused=cluster/sys
fi
[ $# != 0 ] || exec $server
command -v "${server%% *}" >/dev/null || { echo "Install it first: apt-get install $packages"; exit 1; }

sql=$(ls -A)

# The servers refuse to run as root, but the "setup" command may need root's files.
[ "$(id -u)" != 0 ] || as_owner="chroot --userspec=nobody --skip-chdir /"
log=$TMPDIR/log
{ $as_owner $create && exec $as_owner $server; } >"$log" 2>&1 &
until sleep 1 && grep -Eq 'ready (to accept|for connections)' "$log"; do
  kill -0 $! || { cat "$log"; exit 1; }
done
$client <"${sql:-/dev/null}" >/dev/null
(cd "$1" && shift && "$@")
kill $!
wait
find $unused "$TMPDIR" -mindepth 1 -delete  # Each run would copy them.
