"""Connections, retries and renewal for the shipped PostgreSQL drivers. Durations are in seconds."""

import contextlib
import os
import select
import threading
import time

import psycopg2
import psycopg2.errors
from psycopg2.extensions import TRANSACTION_STATUS_IDLE

from . import Description, Lease

# The holder does not use the last tenth of a lease or session timeout.
_TRUSTED_SHARE = 0.9
# A commit waits for the disk and the standby only if it has written WAL. nextval() rarely does.
_NEXT_TOKEN = "SELECT nextval('fencing_tokens'), pg_logical_emit_message(true, 'holdfast', '')"


class Database:
    """A pool of autocommit connections, as cursors. Each new connection runs `setup`."""

    def __init__(self, config, setup):
        # PGHOSTADDR or PGSERVICE would send the statements to the user's own database.
        for name in [name for name in os.environ if name.startswith("PG")]:
            del os.environ[name]
        self._config = config
        self._setup = setup
        self._idle = [self._open()]

    def _open(self):
        connection = psycopg2.connect(
            **self._config.nodes[0], user="holdfast", dbname="postgres", sslmode="disable"
        )
        connection.autocommit = True
        cursor = connection.cursor()
        # Concurrent CREATE ... IF NOT EXISTS statements can fail.
        cursor.execute("SELECT pg_advisory_xact_lock(0, 0);" + self._setup)
        return cursor

    def take(self):
        while True:
            try:
                cursor = self._idle.pop()
            except IndexError:
                return self._open()
            # An idle connection is readable only if its session has ended.
            if not select.select([cursor.connection], [], [], 0)[0]:
                return cursor
            cursor.connection.close()

    def put_back(self, cursor):
        self._idle.append(cursor)

    def run(self, statement, *arguments):
        """Runs one statement, and returns its first row or None."""
        with _closed_on_error(self.take()) as cursor:
            row = query(cursor, statement, *arguments)
        self.put_back(cursor)
        return row

    def retry(self, wait, attempt):
        """Repeats attempt(time_left) for `wait`, while it returns None or its connection fails."""
        give_up_at = time.monotonic() + wait
        while True:
            left = give_up_at - time.monotonic()
            is_last = left <= self._config.retry
            try:
                result = attempt(left)
                if result or is_last:
                    return result
            except psycopg2.errors.LockNotAvailable:
                return None
            except psycopg2.OperationalError:
                if is_last:
                    raise
            time.sleep(self._config.retry)


@contextlib.contextmanager
def _closed_on_error(cursor):
    try:
        yield cursor
    except psycopg2.Error:
        cursor.connection.close()
        raise


def query(cursor, statement, *arguments):
    """Returns the first row of the last statement, or None."""
    cursor.execute(statement, arguments)
    return cursor.fetchone() if cursor.description else None


def describe(**fields):
    return Description(backend="postgresql", packages=["psycopg2"], **fields)


def make_lease(config, request, sent, renew, release, fencing_token):
    """Returns a Lease that counts from the time `sent`. Its watchdog calls renew() every ttl/3."""
    released = threading.Event()
    renewing = threading.Lock()

    def keep_alive():
        nonlocal sent
        with renewing, contextlib.suppress(psycopg2.Error):
            while not released.wait(request.ttl / 3):
                now = time.monotonic()
                if not renew():
                    break
                sent = now
                request.on_renewed()
        if not released.is_set():
            request.on_lost()

    def stop_and_release():
        released.set()
        with renewing:
            return release()

    if config.watchdog:
        threading.Thread(target=keep_alive, daemon=True).start()
    return Lease(
        release=stop_and_release,
        remaining=lambda: sent + _TRUSTED_SHARE * request.ttl - time.monotonic(),
        fencing_token=fencing_token,
    )


def describe_session_lock(config, **options):
    return describe(
        claim="deadline" if config.options.get("session_timeout", True) else "none",
        options={"session_timeout": bool, "fencing": bool, **options},
        watchdog=True,
    )


def connect_session_lock(config, lock, unlock, timeout_setting, setup=""):
    """Returns the acquire function of a lock that ends with its session.

    lock(cursor, key, timeout_ms) blocks until it has the lock. unlock(cursor, key) releases it.
    `timeout_setting` names the server setting that ends the session of a silent holder.
    """
    setup += "CREATE SEQUENCE IF NOT EXISTS fencing_tokens;"
    if config.options.get("session_timeout", True):
        setup += f"SET {timeout_setting} = {round(config.ttl * 1000)}"
    database = Database(config, setup)

    def attempt(request, time_left):
        def ping():
            return query(cursor, "SELECT 1")

        def next_token():
            if cursor.connection.info.transaction_status == TRANSACTION_STATUS_IDLE:
                return query(cursor, _NEXT_TOKEN)[0]
            # A crash would reissue an uncommitted token, so another connection commits it.
            token = database.run(_NEXT_TOKEN)[0]
            ping()  # Proves that the lock was still held.
            return token

        def release():
            with _closed_on_error(cursor):
                unlock(cursor, request.key)
            database.put_back(cursor)

        with _closed_on_error(database.take()) as cursor:
            sent, token = time.monotonic(), None
            lock(cursor, request.key, max(1, round(time_left * 1000)))
            if config.options.get("fencing", True):
                token = next_token()
            if time.monotonic() - sent > request.ttl / 3:  # The wait has used up the deadline.
                sent = time.monotonic()
                ping()
        return make_lease(config, request, sent, ping, release, token)

    return lambda request: database.retry(request.wait, lambda left: attempt(request, left))
