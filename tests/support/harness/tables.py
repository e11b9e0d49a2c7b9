"""Measures the table of the lock file mylock.json, and records its baseline."""

import re
import subprocess

from harness.locks import ONE_SERVER
from harness.program import BUILD, holdfast, read_json, write
from harness.shared import shared

# The built-in lock on Sentinel. This is text, so that a test can edit it as a pull request would.
PROTECTED = """{
  "servers": {
    "n1": { "persistence": "aof_always", "sentinels": 3, "down_after": "2s", "failover_timeout": "2s" },
    "n2": { "persistence": "aof_always", "replica_of": "n1" },
    "n3": { "persistence": "aof_always", "replica_of": "n1" }
  },
  "lock": { "ttl": "3s", "watchdog": true, "fencing": true, "replicas": 1 },
  "work": "5s",          // The longest job.
  "abort_on_loss": true  // The application stops working when its lease is lost.
}
"""
DURABLE = {"n1": {"persistence": "aof_always"}}
REPLICATED = {"n1": {}, "n2": {"replica_of": "n1"}}
FIXED_LEASE = {"servers": DURABLE, "lock": {"ttl": "30s", "watchdog": False}, "work": "5s"}
PLAIN = {"servers": ONE_SERVER, "lock": {"protocol": "set-nx-px", "ttl": "10s"}}
FENCED = {"servers": ONE_SERVER, "lock": {"ttl": "2s", "fencing": True}}
BASELINE = "mylock.baseline.json"


def with_lock(file, **settings):
    return file | {"lock": file["lock"] | settings}


def record(lock):
    """Writes the lock file and runs `test --update`. Tests whose folders have the same files share one search."""
    write("mylock.json", lock)
    return shared("test mylock.json --update --jobs=1", HOLDFAST_COUNT_WORK="1", HOLDFAST_SKIP_FIXES="1")


def record_rows(lock, *rows):
    """Writes the lock file, and a baseline with only these rows. That takes a fraction of the time of record()."""
    write("mylock.json", lock)
    write(BASELINE, subprocess.check_output([BUILD / "tests/holdfast_record_rows", "mylock.json", *rows], text=True))


def table(search=0):
    """Returns the rows of the last test by name."""
    return {row["row"]: row for row in read_json("reports-out/test/findings.json")["searches"][search]["table"]}


def rows_that_are(change):
    return {name for name, row in table().items() if row["change"] == change}


def measure(lock, row, status=0):
    """Measures only this row of the lock file, and returns it."""
    write("mylock.json", lock)
    holdfast("test mylock.json --jobs=1 --row", row, status=status)  # Each job would start its own drivers.
    return table()[row]


def assert_worse(lock, row, *phrases, options=None):
    """Expects the lock file to fail in this row, without a bug. Without `options`, measures only that row."""
    write("mylock.json", lock)
    result = holdfast("test mylock.json", *(["--row", row] if options is None else options), status=1)
    assert row in rows_that_are("worse") and not result.bugs
    assert re.search(rf"WORSE: {row}\n|\n  likewise .*{row}", result.output)
    for phrase in phrases:
        assert " ".join(phrase.split()) in result.text
    return result
