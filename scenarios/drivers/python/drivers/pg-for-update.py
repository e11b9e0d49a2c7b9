"""SELECT FOR UPDATE in an open transaction. The TTL is idle_in_transaction_session_timeout."""

from holdfast_driver import postgresql

SETUP = "CREATE TABLE IF NOT EXISTS locks (name text PRIMARY KEY);"
LOCK = "SET lock_timeout = %s; SELECT 1 FROM locks WHERE name = %s FOR UPDATE"


def describe(config):
    return postgresql.describe_session_lock(config, transaction=bool)


def connect(config):
    begin = "BEGIN;" if config.options.get("transaction", True) else ""

    def lock(cursor, key, timeout_ms):
        # FOR UPDATE locks nothing if the row does not exist.
        while not postgresql.query(cursor, begin + LOCK, timeout_ms, key):
            cursor.execute("INSERT INTO locks VALUES (%s) ON CONFLICT DO NOTHING; COMMIT", (key,))

    def unlock(cursor, key):
        cursor.execute("COMMIT")

    return postgresql.connect_session_lock(
        config, lock, unlock, "idle_in_transaction_session_timeout", SETUP
    )
