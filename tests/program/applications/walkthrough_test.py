"""The steps of the documentation, from a broken application to a correct one."""

import glob
import re
import shutil
from pathlib import Path

import pytest
from harness.applications import SYSTEM_PATH
from harness.program import ROOT, assert_golden, holdfast, read, wait_until, write


def test_starter_is_red_and_then_green():
    holdfast("new --app", env=SYSTEM_PATH)
    write("myapp.json", read("myapp.json").replace('"5s"', '"2s"'))
    broken = holdfast("test --budget=2runs", status=1, env=SYSTEM_PATH)
    assert "no-lock" in broken.bugs
    assert_golden("application_starter_bug", broken.paragraph("BUG:").splitlines()[0])
    code = Path("myapp.py")
    code.write_text(code.read_text().replace('not client.get(f"sent:{second}")', "client.setnx(second, 1)"))
    holdfast("test", env=SYSTEM_PATH)
    # The starter does not catch a broken connection. No fault makes it repeat a job.
    assert re.search("failed: myapp.json: program-dies$", holdfast("test --strict", status=1, env=SYSTEM_PATH).text)


def test_documented_file_is_the_example():
    example = read(ROOT / "scenarios/examples/applications/stock-python/broken.json").split("\n", 1)[1]
    assert example in read(ROOT / "scenarios/docs/applications.md")


@pytest.mark.applications
def test_commit_after_unlock_is_found_and_nothing_is_left_behind():
    segments = read("/proc/sysvipc/shm")
    shutil.copytree(ROOT / "scenarios/examples/applications/stock-python", Path("shop"))
    shutil.copy(ROOT / "scenarios/examples/applications/stock.sql", Path.cwd())
    before = set(glob.glob("/tmp/holdfast-program-*"))
    slow = ["--set", 'faults=[{"delay": ["shop1", "db"], "by": "10ms", "at": "0s"}]', "--set", "until=2s"]
    options = ["--seeds=1", "--jobs=1", "--allow-exec", "--explain", *slow]
    result = holdfast("run shop/broken.json", *options, status=1, env=SYSTEM_PATH)
    assert "commit-after-unlock" in result.bugs
    assert re.search(r"shop.py:21 select n from stock -> (\d+) .* > \S+ shop1 #\d+ shop.py:31 COMMIT.* -> \1", result.text)
    crash = ["--set", 'faults.1={"crash": "db", "at": "1s", "restart_after": "100ms"}']
    holdfast("run shop/fixed.json", *options, *crash, env=SYSTEM_PATH)

    # Another process removes the folders, just after Holdfast has ended.
    wait_until(lambda: set(glob.glob("/tmp/holdfast-program-*")) <= before)
    assert read("/proc/sysvipc/shm") == segments
