"""A stranger's text cannot control the terminal or the log of a CI job."""

import re

from harness.files import copy_scenario
from harness.locks import BARE_DEL
from harness.process import refusal, streams
from harness.program import holdfast, write

HOSTILE = "x\x1b[31m\n::notice::a\r##[error]b\ninjected"


def assert_inert(output):
    assert output and not re.search(r"(?m)[\x00-\x09\x0b-\x1f]|::notice|##\[|^injected", output)


def test_error_is_one_line_without_control_characters():
    write("s.json", BARE_DEL | {HOSTILE: 1})
    assert_inert(refusal("run s.json"))


def test_every_command_escapes_names_and_keys():
    steps = [{"acquire": HOSTILE, "wait": "9s"}, {"work": "3s"}, {"release": HOSTILE}]
    write("s.json", BARE_DEL | {"name": HOSTILE, "description": HOSTILE, "source": [HOSTILE], "seeds": 1,
                                "clients": {"A": steps, "B": steps}})
    for command, status in [("list", 0), ("run --explain", 1), ("sweep --vary lock.ttl=2s --seeds 2", 0),
                            ("test --max-faults 0 --strict", 1)]:
        assert_inert("".join(streams(command, "s.json", status=status)))
    holdfast("run s.findings", status=1)  # A line break in a key must not end the comment at the top of a finding.


def test_output_of_a_driver_is_escaped():
    write("s.json", BARE_DEL | {"lock": {"driver": ["sh", "-c", r"printf '\033[2J\n%s\n' ::notice::a >&2"]}})
    _, err = streams("run s.json --allow-exec", status=3)
    assert r"\x1b[2J" in err
    assert_inert(err)


def test_suggested_command_quotes_the_file_name():
    copy_scenario("gc-pause", "$(reboot).json")
    assert "run './$(reboot).json'" in holdfast("run . --seeds 1 --explain").text


def test_malformed_address_is_not_echoed():
    error = refusal("run gc-pause --world live --redis host:6379:hunter2")
    assert "address 1" in error and "hunter2" not in error
