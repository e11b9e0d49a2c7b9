# A PostgreSQL primary or standby. scripted_backend.h has the actions and variables.
set -euo pipefail
unset "${!PG@}"
export LC_ALL=C PGDATA=$SERVER_DATA PGHOST=127.0.0.1 PGUSER=holdfast PGDATABASE=postgres
export PGSSLMODE=disable PGGSSENCMODE=disable PGCONNECT_TIMEOUT=10
bin=$(printf '%s\n' /usr/lib/postgresql/*/bin/postgres | sort -V | tail -n 1)
bin=${bin%/*}
cd /

# If Holdfast is killed, SIGQUIT ends every session and frees the shared memory. SIGKILL would not.
as_owner=(setpriv --pdeathsig QUIT)
# PostgreSQL refuses to run as root.
[ "$EUID" != 0 ] || as_owner+=(--reuid nobody --regid nogroup --clear-groups)

create_primary() {
  "${as_owner[@]}" "$bin/initdb" --no-sync --username postgres --encoding UTF8 --wal-segsize 1 >/dev/null
  # Any local user can connect, so no superuser may log in.
  echo 'host postgres,replication holdfast 127.0.0.1/32 trust' >"$PGDATA/pg_hba.conf"
  cat >>"$PGDATA/postgresql.conf" <<END
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
shared_buffers = 16MB
dynamic_shared_memory_type = mmap
wal_keep_size = 256MB
wal_retrieve_retry_interval = 100ms
END
  "${as_owner[@]}" "$bin/postgres" --single -F -c exit_on_error=on postgres >/dev/null <<END
CREATE ROLE holdfast LOGIN REPLICATION IN ROLE pg_monitor
ALTER DATABASE postgres OWNER TO holdfast
END
}

create_standby() {
  until "$bin/pg_isready" --quiet --port "$SERVER_PRIMARY_PORT"; do sleep 0.2; done
  "${as_owner[@]}" "$bin/pg_basebackup" --port "$SERVER_PRIMARY_PORT" --pgdata "$PGDATA" --no-sync \
    --checkpoint fast --wal-method fetch --no-manifest --write-recovery-conf
}

case $1 in
  version)
    "$bin/postgres" --version | awk '{ print "PostgreSQL", $3 }'
    ;;
  run)
    trap exit QUIT
    if [ ! -d "$PGDATA" ]; then
      mkdir -m 700 "$PGDATA"
      if [ "$EUID" = 0 ]; then
        chmod o+x "${PGDATA%/*}"
        chown nobody "$PGDATA"
        "${as_owner[@]}" test -w "$PGDATA" ||
          { echo "the user nobody cannot reach $PGDATA; set TMPDIR=/tmp" >&2 && exit 1; }
      fi
      if [ -v SERVER_PRIMARY_PORT ]; then create_standby; else create_primary; fi
    fi
    # The standby does not copy this option, so after a promotion it commits on its own.
    exec "${as_owner[@]}" "$bin/postgres" -p "$SERVER_PORT" \
      -c "synchronous_standby_names=${SERVER_SYNCHRONOUS:+*}"
    ;;
  role)
    exec "$bin/psql" -XAt --port "$SERVER_PORT" --command "SELECT CASE
      WHEN NOT pg_is_in_recovery() THEN 'leader'
      WHEN EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming') THEN 'follower' END" 2>/dev/null
    ;;
  promote)
    exec "${as_owner[@]}" "$bin/pg_ctl" promote --wait
    ;;
esac
