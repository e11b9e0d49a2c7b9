"""Optimistic locking in PostgreSQL: a write succeeds only if the row has the version last read."""

from holdfast_driver import Store, postgresql

SETUP = "CREATE TABLE IF NOT EXISTS data (name text PRIMARY KEY, value bigint, version bigint)"
READ = "SELECT value, version FROM data WHERE name = %s"
# A missing row has version 0.
WRITE = """INSERT INTO data VALUES (%s, %s, 1) ON CONFLICT (name) DO UPDATE
    SET value = excluded.value, version = data.version + 1
    WHERE data.version = %s OR NOT %s RETURNING version"""


def describe(config):
    return postgresql.describe(claim="none", store=True, options={"check_version": bool})


def connect(config):
    database = postgresql.Database(config, SETUP)
    check_version = config.options.get("check_version", True)
    versions = {}

    def read(key):
        value, versions[key] = database.retry(
            config.ttl, lambda _: database.run(READ, key) or (None, 0)
        )
        return value

    # A write is not retried, because a failed one may have been committed.
    def write(key, value):
        row = database.run(WRITE, key, value, versions.get(key, 0), check_version)
        if row:
            versions[key] = row[0]
        return row is not None

    return Store(read, write)
