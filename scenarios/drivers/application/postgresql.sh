# The service "postgresql". $0 is "create", which runs once and outside the simulation, or "serve".
# $DATA starts with the scenario's SQL file.
set -e
for folder in /usr/lib/postgresql/*/bin; do PATH=$folder:$PATH; done
if ! command -v postgres >/dev/null; then
  echo "PostgreSQL is not installed; run: apt-get install postgresql" >&2
  exit 1
fi
cd "$DATA"

if [ "$0" = serve ]; then
  exec postgres -D cluster -h 0.0.0.0 -k "" -c fsync=off -c shared_buffers=8MB -c autovacuum=off \
    -c dynamic_shared_memory_type=mmap -c log_line_prefix= -c jit=off
fi

sql=$(ls -A)
initdb --no-sync -A trust -U postgres -E UTF8 --locale C --wal-segsize 1 cluster >/dev/null
echo "host all all all trust" >cluster/pg_hba.conf
postgres --single -j -F -c exit_on_error=on -c log_checkpoints=off -D cluster postgres <"$sql" >/dev/null
rm -r cluster/base/1 cluster/base/4  # Each run would copy these two template databases.
