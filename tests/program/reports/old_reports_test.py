"""A command removes the reports of the previous one, and no other file."""

import os

import pytest
from harness.files import write_lock
from harness.locks import ONE_SERVER
from harness.program import holdfast, read, write


def test_pages_of_the_previous_run_are_removed():
    old = "reports-out/gc-pause-sim-seed-1.html", "reports-out/gc-pause-sim-seed-1.history.jsonl"
    holdfast("run gc-pause --seeds 1")
    assert all(map(os.path.exists, old))
    write("reports-out/mine.html", "mine")
    holdfast("run bare-del --seeds 1")
    assert not any(map(os.path.exists, old)) and os.path.exists("reports-out/bare-del-sim-seed-1.html")
    assert read("reports-out/mine.html") == "mine"


@pytest.mark.parametrize("status, broken", [(2, "{"), (3, {"servers": ONE_SERVER, "lock": {"driver": ["false"]}})])
@pytest.mark.parametrize("command, reports", [
    ("test --max-faults 0 --junit copy", ["out/test/junit.xml", "out/test/report.md", "out/test/index.html", "copy"]),
    ("run --allow-exec --seeds 2 --json copy", ["out/junit.xml", "out/index.html", "copy"]),
    ("sweep --allow-exec --vary lock.ttl=1s,2s --seeds 2", ["out/sweep.html"]),
])
def test_no_old_report_survives_a_failed_command(command, reports, status, broken):
    write_lock("set-nx-px")
    holdfast(f"{command} lock.json --out out")
    assert all(map(read, reports))
    write("lock.json", broken)
    holdfast(f"{command} lock.json --out out", status=status)
    assert not [file for file in reports if os.path.exists(file) and read(file)]


def test_failed_command_keeps_files_that_are_no_reports():
    files = "index.html", "report.json", "test/index.html", "sweep.csv"
    for file in files:
        write(file, "mine")
    assert "is not a report of Holdfast" in holdfast("run missing.json --out . --json index.html", status=2).text
    assert "has no shard" in holdfast("merge .", status=2).text
    assert set(map(read, files)) == {"mine"}
