"""The commands that run no scenario."""

import pytest
from harness.process import refusal, streams
from harness.program import CATALOGUE, holdfast, write


def test_command_is_required():
    assert "usage: holdfast COMMAND" in "".join(streams("", status=2))


@pytest.mark.parametrize("command", ["", "run", "list", "new", "test", "sweep", "merge"])
def test_help_has_an_example_and_a_short_option(command):
    out, _ = streams(command, "--help")
    assert ("usage: holdfast " if command == "merge" else "example: holdfast ") in out
    assert streams(command, "-h") == (out, "")


def test_list_shows_every_scenario_under_its_topic():
    listing, files = holdfast("list"), list(CATALOGUE.rglob("*.json"))
    assert len(files) > 40
    for file in files:
        assert f"\n  {file.stem} " in listing.paragraph(f"^{file.parent.name}:$")


def test_list_shows_what_a_scenario_expects():
    write("s.json", {"servers": {"n1": {}}, "lock": {}, "guarded": {"stock": {}},
                     "clients": {"A": [{"acquire": "job"}, {"write": "stock"}]},
                     "expect": {"mutual-exclusion": "violated", "stale-write": "violated"}})
    assert "expects mutual-exclusion violated, stale-write violated" in holdfast("list s.json").text


def test_topic_selects_its_scenarios():
    listing = holdfast("list pauses").text
    assert "gc-pause-fenced" in listing and "bare-del" not in listing


def test_new_prints_a_scenario_that_meets_its_expectation():
    write("my-lock.json", streams("new my-lock")[0])
    assert holdfast("run my-lock.json --seeds 20").scenarios[0]["name"] == "my-lock"
    assert "expected a name of letters" in refusal("new ../my-lock")


@pytest.mark.parametrize("language, file", [("node", "my-lock.js"), ("java", "my-lock.java"), ("go", "my-lock.go")])
def test_new_writes_a_driver_and_overwrites_nothing(language, file):
    assert file in holdfast("new my-lock --driver", language).text
    assert "pass --allow-exec" in holdfast("run my-lock.json", status=2).text
    assert "already exists" in refusal("new my-lock --driver python")
