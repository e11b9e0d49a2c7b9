"""A lease in a PostgreSQL row with a unique index. The row counts its owners as fencing tokens."""

import time
import uuid

from holdfast_driver import postgresql

SETUP = """CREATE TABLE IF NOT EXISTS leases
    (name text PRIMARY KEY, owner text, expires timestamptz, token bigint DEFAULT 1)"""
# The comparison of owners lets a client repeat an attempt whose reply was lost.
ACQUIRE = """INSERT INTO leases VALUES (%s, %s, now() + make_interval(secs => %s))
    ON CONFLICT (name) DO UPDATE
    SET owner = excluded.owner, expires = excluded.expires, token = leases.token + 1
    WHERE leases.expires <= now() OR leases.owner = excluded.owner RETURNING token"""
SET_TTL = """UPDATE leases SET expires = now() + make_interval(secs => %s)
    WHERE name = %s AND owner = %s AND expires > now() RETURNING 1"""


def describe(config):
    return postgresql.describe(claim="deadline", watchdog=True)


def connect(config):
    database = postgresql.Database(config, SETUP)

    def acquire(request):
        owner = uuid.uuid4().hex

        # The lease outlives its connection, so a connection failure is worth a retry.
        def set_ttl(ttl):
            (row,) = database.retry(
                request.ttl / 3, lambda _: [database.run(SET_TTL, ttl, request.key, owner)]
            )
            return row is not None

        def attempt(_):
            sent = time.monotonic()
            row = database.run(ACQUIRE, request.key, owner, request.ttl)
            if not row or time.monotonic() - sent > request.ttl / 2:
                return None
            return postgresql.make_lease(
                config, request, sent, lambda: set_ttl(request.ttl), lambda: set_ttl(0), row[0]
            )

        return database.retry(request.wait, attempt)

    return acquire
