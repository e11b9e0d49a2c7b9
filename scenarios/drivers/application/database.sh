# The services "postgresql" and "mysql". $0 is the kind.
#
# Without arguments, it serves $DATA. Otherwise it fills that folder, which may have the scenario's
# SQL file. The arguments are then the user, the name of the database, a folder, and the "setup"
# command to run there, if there is one.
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
  client="mariadb --no-defaults -h 127.0.0.1"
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

if [ "$0" = postgresql ]; then
  echo "host all all all trust" >>cluster/pg_hba.conf  # Other services have their own addresses.
  [ "$1" = postgres ] || $client -d template1 -c "create role \"$1\" superuser login"
  [ "$2" = postgres ] || $client -d template1 -c "alter database postgres rename to \"$2\""
  $client -U "$1" -d "$2" <"${sql:-/dev/null}" >/dev/null
else
  $client -e "create database if not exists \`$2\`"
  # Each dump of MySQL 8 names its default collation, which MariaDB lacks before 11.4.
  sed s/utf8mb4_0900_ai_ci/utf8mb4_general_ci/g "${sql:-/dev/null}" | $client "$2" >/dev/null
fi
(cd "$3" && shift 3 && "$@")
kill $!
wait
find $unused "$TMPDIR" -mindepth 1 -delete  # Each run would copy them.
