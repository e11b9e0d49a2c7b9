"""A missing or invalid file gets one error with its position, before anything runs."""

import os

import pytest
from harness.files import copy_scenario
from harness.locks import THREE_MASTERS
from harness.process import refusal
from harness.program import SCENARIOS, write
from harness.tables import REPLICATED


@pytest.mark.parametrize("command", ["run", "list"])
def test_missing_or_malformed_file(command):
    os.mkdir("empty")
    os.symlink("nowhere", "dangling.json")
    write("invalid.json", '{ "holdfast": 1,\n  "name" }')
    assert "missing.json: no such file, folder or catalogue scenario; see holdfast list" in refusal(command, "missing.json")
    assert "dangling.json" in refusal(command, "dangling.json")
    assert "empty: no scenario files" in refusal(command, "empty")
    assert "invalid.json:2:10: " in refusal(command, "invalid.json")
    assert 'did you mean "gc-pause"?' in refusal(command, "gc-puase")


@pytest.mark.parametrize("old, new, error", [
    ('"watchdog"', '"watchdg"', ':13:67: unknown key "watchdg"'),
    ('"watchdog"', '"watchdg"', 'did you mean "watchdog"?'),
    ('"10s"', '"10 parsecs"', ':13:60: "ttl" must be a duration'),
    ('["n1"]', '["n2"]', 'no server is named "n2"; did you mean "n1"?'),
    ('"pause": "A"', '"pause": "C"', 'is named "C"'),
    ('"name": "gc-pause"', '"name": "a", "name": "b"', "wrong.json:7:"),
])
def test_error_has_a_position_and_a_suggestion(old, new, error):
    copy_scenario("gc-pause", "wrong.json", old, new)
    assert error in refusal("run wrong.json")


def test_nothing_runs_if_one_file_is_invalid():
    copy_scenario("gc-pause", "bad.json", '"10s"', "10")
    assert 'bad.json:13:60: "ttl"' in refusal("run gc-pause bad.json")


def test_missing_lock_is_one_error():
    for scenario in {"servers": REPLICATED}, {"servers": THREE_MASTERS}, {"servers": THREE_MASTERS, "cluster": {}}:
        write("servers.json", scenario)
        assert 'servers.json:1:1: "lock" is missing' in refusal("run servers.json")


def test_busy_retry_of_a_protocol_is_rejected():
    assert "retry must be 1 ms to 365 days, not 1 ns" in refusal("run", SCENARIOS / "bad/busy-retry.json")
