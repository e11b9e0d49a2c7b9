"""Limits the work of typical commands. The counts do not depend on the machine.

Each limit is about a tenth above its count. A commit that raises one says what the additional work buys.
A driver's counts depend on the version of redis-py, so its limits must hold on Debian 12 and 13.
"""

import os
import re

import pytest
from harness.locks import ONE_SERVER, driver
from harness.program import ANY_VERDICT, holdfast, read, write
from harness.tables import PROTECTED, record

# With WAIT, the tested fixes have much longer runs than the scenario itself.
LOST_KEY = {
    "servers": {"n1": {}, "n2": {"replica_of": "n1"}},
    "lock": {"ttl": "10s", "watchdog": False, "retry": "100ms", "request_timeout": "250ms"},
    "until": "60s",
    "clients": {"A": [{"sleep": "500ms"}, {"acquire": "k"}, {"work": "8s"}, {"release": "k"}],
                "B": [{"sleep": "1s"}, {"acquire": "k", "wait": "60s"}, {"work": "5s"}, {"release": "k"}]},
    "faults": [{"partition": ["n1", "n2"], "at": "0s"}, {"crash": "n1", "at": "600ms"}, {"promote": "n2", "at": "700ms"}],
    "expect": "two holders"}


def on_one_server(lock, **keys):
    return {"servers": ONE_SERVER, "lock": lock, **keys}


def polling(waiter, ttl, retry):
    return on_one_server(driver("polling_lock", waiter=waiter) | {"ttl": ttl, "retry": retry})


# The command, its lock file, and the most simulations, events and steps.
COMMANDS = {
    "catalogue scenario": ("run gc-pause", None, (1_200, 850_000, 0)),
    "one run with expected harm": ("run lock.json --seeds 1", LOST_KEY, (12, 12_000, 0)),
    "built-in lock": ("test", on_one_server({"ttl": "30s"}, work="5s"), (5_550, 2_700_000, 0)),
    "built-in lock with a long TTL": ("test", on_one_server({"ttl": "10m"}, work="100s"), (4_800, 11_800_000, 0)),
    "lock with a bug": ("test", on_one_server({"protocol": "get-then-del", "ttl": "2s"}), (465, 73_000, 0)),
    "driver that polls": ("test --faults=crash", polling("steady", "30s", "100ms"), (460, 148_000, 18_000)),
    "driver that counts its attempts": ("test --faults=crash --budget=60runs", polling("gives-up", "5s", "10ms"), (145, 200_000, 40_000)),
}


def assert_within(limits, output):
    counts = tuple(map(int, re.search(r"^work: (\d+) simulations, (\d+) events, (\d+) steps$", output, re.M).groups()))
    assert all(count <= limit for count, limit in zip(counts, limits)), f"{counts} exceeds {limits}"
    assert counts[0] > limits[0] / 2, "the command has skipped work, or its limits are out of date"


@pytest.mark.parametrize("name", COMMANDS)
def test_work_is_within_its_limits(name):
    command, file, limits = COMMANDS[name]
    if file:
        write("lock.json", file)
    assert_within(limits, holdfast(command, "--jobs=1", status=ANY_VERDICT, env=os.environ | {"HOLDFAST_COUNT_WORK": "1"}).output)


def test_work_on_sentinel_is_within_its_limits():
    # The table ends each fault at every instant that a run reveals, and adds random incidents, so that no cell rests on luck.
    assert_within((19_200, 47_700_000, 0), record(PROTECTED).output)


def test_expected_harm_gets_tested_fixes_after_many_runs_or_on_request():
    write("lock.json", LOST_KEY)
    for options, is_tested in [("--seeds 1", False), ("--seeds 1 --explain", True), ("--seeds 10000", True)]:
        holdfast(f"run lock.json --set seeds=20 {options}")
        assert ("Not tested" not in read("reports-out/report.md")) == is_tested, options
