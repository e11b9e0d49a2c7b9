"""Usage: fingerprints_test.py HOLDFAST SCENARIOS HOST_REPORTS [unittest options]

Checks that simulated runs are deterministic on arm64. HOST_REPORTS has the traces of the catalogue
from another processor.
"""

import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HOLDFAST = sys.argv[1]
SCENARIOS, HOST_REPORTS = map(Path, sys.argv[2:4])


def fingerprints_in(folder):
    return {
        path.name: re.search(r'"fingerprint":"(\w+)"', path.read_text())[1]
        for path in folder.glob("*.trace.history.jsonl")
    }


class Fingerprints(unittest.TestCase):
    def run_scenarios(self, path):
        """Runs the first seed of each scenario, which must pass, and returns the fingerprints."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        command = [HOLDFAST, "run", SCENARIOS / path, "--seeds=1", "--trace", "--out", folder]
        result = subprocess.run(command, capture_output=True, text=True)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        fingerprints = fingerprints_in(folder)
        self.assertTrue(fingerprints)
        return fingerprints

    def assert_repeats(self, name):
        first, second = (self.run_scenarios(f"comparisons/libraries/{name}.json") for _ in range(2))
        print(name, *first.values(), *second.values(), flush=True)
        self.assertEqual(first, second)

    def test_catalogue_runs_as_on_the_host(self):
        self.assertEqual(self.run_scenarios("catalogue"), fingerprints_in(HOST_REPORTS))

    def test_python_run_repeats(self):
        self.assert_repeats("redis-py-threads")

    def test_node_run_repeats(self):
        self.assert_repeats("redlock5-lost-reply")

    def test_go_run_repeats(self):
        self.assert_repeats("redsync-goroutines")

    def test_java_run_repeats(self):
        self.assert_repeats("redisson-interrupted-acquire")


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
