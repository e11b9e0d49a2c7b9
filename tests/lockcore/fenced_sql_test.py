"""Runs the SQL fencing example of lockcore/README.md in SQLite."""

import re
import sqlite3
import unittest

from harness.program import ROOT, read

readme = read(ROOT / "lockcore/README.md")
sql = re.sub("--.*", "", re.search("```sql\n(.*?)```", readme, re.DOTALL).group(1))
create, register, select, write = [one.strip() for one in sql.split(";")][:4]


class FencedTableTest(unittest.TestCase):
    def setUp(self):
        self.database = sqlite3.connect(":memory:", isolation_level=None)
        self.database.execute(create)
        self.database.execute("INSERT INTO stock VALUES ('lamp', 50, 0)")

    def read(self, token):
        """Returns the amount in stock, or None if the token is stale."""
        values = {"article": "lamp", "token": token}
        self.database.execute("BEGIN")
        found = self.database.execute(register, values).rowcount
        amount = self.database.execute(select, {"article": "lamp"}).fetchone()[0]
        self.database.execute("COMMIT" if found else "ROLLBACK")
        return amount if found else None

    def write(self, token, amount):
        values = {"article": "lamp", "token": token, "amount": amount}
        return self.database.execute(write, values).rowcount == 1

    def test_refuses_a_writer_when_a_later_owner_has_read(self):
        self.assertEqual(self.read(token=1), 50)
        self.assertEqual(self.read(token=2), 50)
        self.assertFalse(self.write(token=1, amount=49))
        self.assertIsNone(self.read(token=1))
        self.assertTrue(self.write(token=2, amount=48))
        self.assertEqual(self.read(token=2), 48)

    def test_refuses_a_reader_when_a_later_owner_has_written(self):
        self.assertTrue(self.write(token=2, amount=49))
        self.assertIsNone(self.read(token=1))
        self.assertEqual(self.read(token=3), 49)
