"""A project with the lock file mylock.json, for the tests of its table."""

import json
import re
from pathlib import Path

from project import Project

HERE = Path(__file__).resolve().parent
CI_PAGE = (HERE.parents[2] / "scenarios/docs/ci.md").read_text()
PROTECTED = re.search(r"```jsonc\n(.*?)```", CI_PAGE, re.S)[1]  # The built-in lock on Sentinel.
ONE_SERVER = {"n1": {}}
DURABLE = {"n1": {"persistence": "aof_always"}}
FIXED_LEASE = {"servers": DURABLE, "lock": {"ttl": "30s", "watchdog": False}, "work": "5s"}
PLAIN = {"servers": ONE_SERVER, "lock": {"protocol": "set-nx-px", "ttl": "10s"}}
FENCED = {"servers": ONE_SERVER, "lock": {"ttl": "2s", "fencing": True}}
REPLICATED = {"n1": {}, "n2": {"replica_of": "n1"}}
BASELINE = "mylock.baseline.json"


def with_lock(file, **settings):
    return file | {"lock": file["lock"] | settings}


class Locks(Project):
    def record(self, lock):
        self.write("mylock.json", lock)
        return self.holdfast("test mylock.json --update")

    def table(self, search=0):
        """Returns the rows of the last test by name."""
        rows = json.loads(self.read("reports-out/test/findings.json"))["searches"][search]["table"]
        return {row["row"]: row for row in rows}

    def measure(self, lock, row, status=0):
        """Measures only this row of the lock file, and returns it."""
        self.write("mylock.json", lock)
        self.holdfast("test mylock.json --row", row, status=status)
        return self.table()[row]

    def rows_that_are(self, change):
        return {name for name, row in self.table().items() if row["change"] == change}

    def assert_worse(self, lock, row, *phrases, options=("--row", "all")):
        """Expects the lock file to fail in this row, without a bug."""
        self.write("mylock.json", lock)
        log = self.holdfast("test mylock.json", *options, status=1)
        self.assertIn(row, self.rows_that_are("worse"), log)
        self.assertNotIn("BUG", log)
        for phrase in (f"WORSE: {row}\n", *phrases):
            self.assertIn(phrase, log)
        return log

    def edit_baseline(self, edit):
        baseline = json.loads(self.read(BASELINE))
        edit(baseline)
        self.write(BASELINE, baseline)
