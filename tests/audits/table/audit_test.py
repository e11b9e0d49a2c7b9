"""Audits a few tables, and checks that the audit refutes false ones. The first argument is the program."""

import json
import os
import sys
import tempfile
import unittest
from pathlib import Path

from audit import Audit
from lock_files import KINDS, draw_lock_file

PROGRAM = Path(sys.argv.pop(1)).resolve()
os.environ.setdefault("HOLDFAST_PYTHON", "/usr/bin/python3")


class AuditCase(unittest.TestCase):
    def audit_of(self, file, name="lock.json"):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / name).write_text(json.dumps(file))
        return Audit(PROGRAM, folder / name, folder)


class Sample(AuditCase):
    def check(self, kind, nth=0, rows=("all",), scenarios=12):
        number = KINDS.index(kind) + nth * len(KINDS)
        audit = self.audit_of(draw_lock_file(number), f"lock-{number}.json")  # The name selects the attacks.
        audit.attack(*audit.record_table(rows), scenarios)
        self.assertFalse(audit.refuted, f"to keep the evidence, run audit.py {PROGRAM} --first {number} --count 1")
        self.assertGreater(audit.counts["effective"], audit.counts["attacks"] / 2)

    def test_one_server(self):
        self.check("one server")

    def test_replicas(self):
        self.check("replicas")

    def test_sentinel(self):
        self.check("sentinel", scenarios=6)

    def test_cluster(self):
        self.check("cluster", scenarios=6)

    def test_redlock(self):
        self.check("redlock", scenarios=6)

    def test_semaphore(self):
        self.check("semaphore")

    def test_protocol(self):
        self.check("protocol")

    def test_driver_with_fixed_lease(self):
        self.check("driver", rows=["pause", "client crash"], scenarios=6)

    def test_driver_with_watchdog(self):
        self.check("driver", nth=1, rows=["pause", "client crash"], scenarios=6)


class Doctored(AuditCase):
    def check(self, name, column, doctor, watchdog=False):
        """Checks that a row stands as recorded, and that `column` is refuted after the changes of `doctor`."""
        audit = self.audit_of({"servers": {"n1": {}}, "lock": {"ttl": "10s", "watchdog": watchdog}, "work": "5s"})
        lock, table = audit.record_table([name])
        row = next(row for row in table if row["row"] == name)
        audit.attack(lock, [row])
        self.assertFalse(audit.refuted)
        audit.attack(lock, [row | doctor(row)])
        self.assertIn((name, column), audit.refuted)

    def test_rival_a_quarter_ttl_late_is_refuted(self):
        self.check("pause", "one holder", lambda row: {"tolerance": row["tolerance"] + 2.5})

    def test_tolerance_a_tenth_too_high_is_refuted(self):
        for name in ("pause", "server clock"):
            for watchdog in (False, True):
                with self.subTest(row=name, watchdog=watchdog):
                    self.check(name, "one holder", lambda row: {"tolerance": 1.1 * row["tolerance"]}, watchdog)

    def test_false_one_holder_is_refuted(self):
        self.check("power loss", "one holder", lambda row: {"one_holder": True})

    def test_false_safe_data_is_refuted(self):
        self.check("eviction", "data", lambda row: {"data": "safe"})

    def test_halved_unused_time_is_refuted(self):
        self.check("client crash", "unused", lambda row: {"unused": row["unused"] / 2})


if __name__ == "__main__":
    unittest.main()
