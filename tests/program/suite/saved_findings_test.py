"""A finding is saved at once, and replays after the code or the checkout has changed."""

import os
import re
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from harness.locks import BARE_DEL, CORRECT
from harness.program import PROGRAM, assert_golden, holdfast, read, start, write
from harness.tables import FENCED, PLAIN, record, with_lock

FINDING = "mylock.findings/deleted-by-non-owner.json"


@pytest.fixture
def saved_race():
    """Saves the finding of the Python starter, which releases by GET and DEL."""
    holdfast("new mylock --driver python")
    holdfast("test --fail-fast --faults pause --jobs=1", status=1)


def replay_after(old, new):
    assert old in read("mylock.py")
    write("mylock.py", read("mylock.py").replace(old, new))
    return holdfast("test", FINDING, status=1)


@pytest.mark.fixes(False)
def test_fault_follows_its_command(saved_race):
    assert '"command": "release GET"' in read(FINDING)
    result = replay_after("    try:\n", "    client.get(key), client.pttl(key)\n    try:\n")
    assert "no longer fit" not in result.text


@pytest.mark.long
def test_search_replaces_a_fault_that_no_longer_fits(saved_race):
    result = replay_after("client.get(key) ==", "client.mget(key)[0] ==")
    assert re.search("no longer fit.* after its release sends MGET", result.text)


def replays(output):
    """Returns the arguments of each printed `holdfast test` that replays a bug."""
    return [shlex.split(words) for words in re.findall(r"replay +holdfast test (.*)", output)]


def test_replay_of_a_ci_log_works_in_another_checkout():
    runner = Path.cwd() / "runner"
    for checkout in (".", "runner"):
        write(checkout + "/my app/lock.json", CORRECT)
    options = ["--budget=900runs", "--seed=7", "--set", "lock.protocol=bare-del"]
    log = subprocess.run([PROGRAM, "test", runner, "--fail-fast", "--save-in", runner / "saved", *options],
                         cwd=runner, env=os.environ | {"CI": "true"}, text=True, capture_output=True).stdout
    shutil.rmtree(runner)
    assert replays(log) == [["my app/lock.json", *options, "--out", "reports-out/replay"]]
    assert "deleted-by-non-owner" in holdfast("test --fail-fast", *replays(log)[0], status=1).bugs


def test_search_takes_the_place_of_a_missing_finding():
    write("lock.json", BARE_DEL)
    command = "test lock.findings/deleted-by-non-owner.json"
    assert_golden("missing_finding", holdfast(command, status=1).paragraph("search of"))
    assert "VIOLATED" in holdfast(command, status=1).output
    holdfast("test other.findings/deleted-by-non-owner.json", status=2)


def test_each_bug_is_printed_before_the_test_ends():
    write("mylock.json", with_lock(PLAIN, protocol="bare-del"))
    with start("test", "--budget=1h") as test:
        assert any(line.startswith("  remedy") for line in test.stdout)
        assert Path("mylock.findings/deleted-by-non-owner.json").exists()
        test.send_signal(signal.SIGINT)
        assert "BUG: deleted-by-non-owner causes two holders" not in test.communicate()[0]


@pytest.mark.long
def test_search_that_replaces_an_outdated_finding_uses_the_baseline():
    write("mylock.json", with_lock(PLAIN, protocol="get-then-del"))
    holdfast("test --fail-fast", status=1)
    record(with_lock(FENCED, ttl="10s"))
    write("mylock.json", PLAIN)
    assert "WORSE" in holdfast("test mylock.findings/deleted-by-non-owner.json", status=1).output
