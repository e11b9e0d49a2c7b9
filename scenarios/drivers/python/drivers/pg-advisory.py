"""A session-level advisory lock of PostgreSQL. The TTL is the session's idle_session_timeout."""

from holdfast_driver import postgresql

describe = postgresql.describe_session_lock


def lock(cursor, key, timeout_ms):
    cursor.execute(
        "SET lock_timeout = %s; SELECT pg_advisory_lock(hashtextextended(%s, 0))", (timeout_ms, key)
    )


def unlock(cursor, key):
    cursor.execute("SELECT pg_advisory_unlock(hashtextextended(%s, 0))", (key,))


def connect(config):
    return postgresql.connect_session_lock(config, lock, unlock, "idle_session_timeout")
