"""Output that cannot be written gives exit code 3."""

import os

import pytest
from harness.files import write_lock
from harness.process import ENDLESS, refusal, streams
from harness.program import holdfast, read, write


@pytest.mark.parametrize("options, error", [
    ("--out taken", "cannot create the folder taken: Not a directory"),
    ("--out /proc/x", "cannot create the folder /proc/x: No such file or directory"),
    ("--out folder --junit missing/junit.xml", "cannot write missing/junit.xml: No such file or directory"),
    ("--out folder --json folder", "cannot write folder: Is a directory"),
])
def test_paths_are_checked_before_the_first_run(options, error):
    write("taken", "mine")
    os.mkdir("folder")
    assert refusal(f"run gc-pause {ENDLESS} {options}", status=3) == f"holdfast: {error}\n"
    assert read("taken") == "mine"


@pytest.mark.parametrize("command", ["test gc-pause", "sweep gc-pause --vary lock.ttl=9s"])
def test_file_in_place_of_the_output_folder_is_kept(command):
    write("taken", "mine")
    refusal(f"{command} --out taken", status=3)
    assert read("taken") == "mine"


def test_full_standard_output():
    write_lock("set-nx-px")
    with open("/dev/full", "w") as full:
        for command in "list", "run --help", "new x", "run lock.json --seeds 1":
            assert "holdfast: cannot write to standard output: No space left" in streams(command, status=3, stdout=full)[1]
        streams("run missing.json", status=2, stdout=full)


def test_result_is_printed_even_if_junit_cannot_be_written():
    write_lock("set-nx-px")
    out, err = streams("run lock.json --seeds 1 --junit /dev/full", status=3)
    assert "1 of 1 expectations met" in out and "write /dev/full: No space" in err


def test_finding_that_cannot_be_saved_has_no_replay_command():
    write_lock("bare-del")
    write("lock.findings", "")
    out, _ = streams("test --max-faults 0", status=3)
    assert "BUG: " in out and "replay" not in out

    replay = "test elsewhere/lock.findings/deleted-by-non-owner.json"
    assert replay in holdfast("test --max-faults 0 --save-in elsewhere", status=1).text
    assert "VIOLATED" in holdfast(replay, status=1).text
