"""What `holdfast run` prints."""

import contextlib
import os
import re
import subprocess

import pytest
from harness.files import copy_scenario
from harness.process import finish, streams
from harness.program import assert_golden, read_json, start, write


def summary(arguments, status):
    out, err = streams(f"run {arguments} --seeds 2", status=status)
    assert err == ""
    return out


def write_unmet_scenario():
    copy_scenario("gc-pause", "unmet.json")
    write("unmet.json", read_json("unmet.json") | {"expect": {"stale-write": "violated"}})


def test_met_expectation_names_its_reports():
    out = summary("gc-pause", 0)
    assert out.startswith("ok       gc-pause  sim      2 runs") and "1 of 1 expectations met" in out
    pages = re.findall("report: (.*)", out)
    assert pages == ["reports-out/gc-pause-sim-seed-1.html", "reports-out/index.html"]
    assert all(map(os.path.exists, pages))


def test_each_scenario_has_one_line_and_only_failures_have_details():
    write_unmet_scenario()
    lines, details = summary("unmet.json gc-pause-fenced", 1).split("\n\n", 1)
    assert re.fullmatch("NOT MET  gc-pause .*\nok       gc-pause-fenced .*", lines)
    assert_golden("unmet-expectation", re.sub(r",? \d+ runs| in \d+ of \d+", "", details))


def test_explanation_names_the_unexpected_violation():
    write_unmet_scenario()
    out = summary("unmet.json --explain", 1)
    assert "NOT MET" in out and "unexpected violation: mutual-exclusion" in out


def screen_lines(command, columns, status=0):
    """Returns what a command prints on a terminal of this width."""
    os.environ.update(COLUMNS=str(columns), NO_COLOR="1")
    screen, terminal = os.openpty()
    lines = []
    with start(*command.split(), stdout=terminal, stderr=subprocess.DEVNULL) as run:
        os.close(terminal)
        with open(screen) as shown, contextlib.suppress(OSError):  # A closed terminal reads as an error.
            lines.extend(shown)
        finish(run, status)
    return [line.rstrip() for line in lines]


@pytest.mark.parametrize("columns", [60, 80])
@pytest.mark.parametrize("command", ["run unmet.json stock-oversold --set=seeds=1 --explain", "test lock.json"])
def test_only_text_to_paste_is_wider_than_the_terminal(command, columns):
    write_unmet_scenario()
    write("lock.json", {"servers": {"n1": {}}, "lock": {"protocol": "get-then-del", "ttl": "2s"}, "survives": {"pause": "3s"}})
    lines = screen_lines(command, columns, status=1)
    assert not [line for line in lines if len(line) > columns and not re.match(r" *(replay|report|page|id|tested fix|fix|holdfast run)\b", line)]


def test_result_starts_with_the_harm_that_the_file_checks():
    assert "an oversold item, a lost update, two holders and a stale write, as expected" in summary("stock-oversold", 0)


def test_explanation_uses_a_wide_terminal():
    def line_count(columns):
        return len(screen_lines("run gc-pause --set=seeds=1 --explain", columns))

    assert line_count(70) > line_count(200) > 0
