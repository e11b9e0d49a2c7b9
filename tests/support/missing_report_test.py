"""Usage: missing_report_test.py

Runs the tests of verdicts with stubs in place of Holdfast. The stubs write no report, so those tests must fail.
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
# Each script, with the classes to run. The default is all classes.
SCRIPTS = {file: [] for folder in ("drivers/verdicts", "scenarios/cli") for file in TESTS.glob(f"{folder}/*_test.py")}
SCRIPTS[TESTS / "applications/applications_test.py"] = []
SCRIPTS[TESTS / "bug_benchmark/benchmark_test.py"] = ["RealProgram"]

# These tests read no verdict, so they may pass.
WITHOUT_VERDICT = {
    "test_shape_that_would_be_ignored_is_an_error",  # It expects exit code 2.
    "test_documented_file_is_the_example",  # It does not run Holdfast.
}


class MissingReport(unittest.TestCase):
    def assert_tests_fail(self, status):
        stub = Path(self.enterContext(tempfile.TemporaryDirectory()), "holdfast")
        stub.write_text(f"#!/bin/sh\nexit {status}\n")
        stub.chmod(0o755)

        for script, classes in SCRIPTS.items():
            with self.subTest(os.path.relpath(script, TESTS)):
                log = subprocess.run([sys.executable, "-B", script, stub, "--verbose", *classes],
                                     capture_output=True, text=True).stderr
                self.assertRegex(log, r"\nRan [1-9]")
                passed = re.findall(r"^(test\w+) \(.*(?:\n(?!test| ).*)? \.\.\. ok$", log, re.M)  # A docstring adds a line.
                self.assertEqual(set(passed) - WITHOUT_VERDICT, set(), "these tests pass without a report")

    def test_no_verdict_test_passes_if_holdfast_rejects_every_input(self):
        self.assert_tests_fail(2)

    def test_no_verdict_test_passes_if_holdfast_only_exits_with_0(self):
        self.assert_tests_fail(0)


if __name__ == "__main__":
    unittest.main()
