"""Neither a missing report nor a retry lets a test pass that should fail."""

import shutil
import subprocess

import pytest
from harness.program import ROOT, holdfast, write


@pytest.mark.parametrize("command, report", [("run", "report.json"), ("test", "test/findings.json")])
def test_verdict_without_a_new_report_fails(monkeypatch, command, report):
    monkeypatch.setattr("harness.program.PROGRAM", shutil.which("true"))
    write(f"reports-out/{report}", {"scenarios": []})
    with pytest.raises(AssertionError, match="wrote no report"):
        holdfast(command)


@pytest.mark.parametrize("marker, output, status", [
    ("live", "too slow", 0), ("live", "unexpected violation: mutual-exclusion", 1), ("long", "too slow", 1),
], ids=["slow", "unsafe", "simulated"])
def test_only_live_tests_are_retried_and_no_violation_is_hidden(marker, output, status):
    shutil.copytree(ROOT / "tests/support", "tests/support", ignore=shutil.ignore_patterns("*_test.py", "__pycache__"))
    for name in "conftest.py", "pytest.ini":
        shutil.copy(ROOT / "tests" / name, "tests")
    write("tests/flaky_test.py", f"import pytest\nresults = [True, False]\n@pytest.mark.{marker}\n"
                                 f"def test_flaky(): print({output!r}); assert results.pop()")
    done = subprocess.run(["bash", "tests/support/run_pytest.sh", ".", "flaky", "-n1", "-m", marker], capture_output=True)
    assert (done.returncode, b"retried: " in done.stdout) == (status, marker == "live")
