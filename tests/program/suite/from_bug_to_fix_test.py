"""`holdfast test` prints a bug and saves it. It then fails until the bug is fixed or accepted."""

import contextlib
import os
import re

import pytest
from harness.files import saved_findings, write_lock
from harness.process import finish, temporary_folder
from harness.program import assert_golden, holdfast, read, start, write

BUG = "deleted-by-non-owner"
SAVED = f"lock.findings/{BUG}.json"
SEARCH = "test --faults pause"


@pytest.fixture
def found():
    write_lock("get-then-del")
    return holdfast("test --fail-fast", status=1)


def test_bug_fits_on_a_screen_and_names_its_replay(found):
    assert f"BUG: {BUG} causes two holders" in found.output and f"test {SAVED} --out reports-out/replay\n" in found.output
    assert found.output.count("\n") <= 40
    assert found.output.endswith(f"\nfailed: lock.json: {BUG}\n")


def test_red_test_says_nothing_about_coverage_and_saves_only_the_bug():
    write_lock("bare-del", ttl="1s")
    result = holdfast(f"{SEARCH} --budget 60runs", status=1)
    assert result.limits and not re.search("Some runs met|Covered|Found ", result.output)
    assert_golden("remedy-for-a-bare-delete", result.paragraph("remedy"))
    assert list(saved_findings()) == [f"{BUG}.json"]


def test_worse_run_of_a_bug_replaces_the_first():
    write_lock("bare-del")
    text = holdfast(SEARCH, status=1).text
    assert f"BUG: {BUG} causes a failed hold" in text and text.count("BUG:") == 1
    assert f"with a further id: {BUG} causes two holders" in text
    (finding,) = saved_findings().values()
    assert "two clients held" in finding


def test_simultaneous_tests_save_one_finding():
    write_lock("bare-del")
    with contextlib.ExitStack() as stack:
        for test in [stack.enter_context(start("test", "--max-faults=0", f"--out={out}")) for out in range(3)]:
            finish(test, 1)
    assert len(saved_findings()) == 1


@pytest.mark.long
@pytest.mark.live
def test_bug_is_confirmed_on_real_redis():
    temporary = temporary_folder()
    write_lock("bare-del", ttl="1s")
    assert "real Redis confirmed" in holdfast(f"{SEARCH} --set lock.request_timeout=250ms --confirm-live", status=1).text
    assert not os.listdir(temporary)


def test_saved_finding_fails_at_once_and_is_not_saved_again(found):
    before = saved_findings()
    result = holdfast("test --fail-fast", status=1)
    assert "Replayed 1 saved finding" in result.text and result.searches[0]["runs"] == 1
    assert saved_findings() == before

    result = holdfast(SEARCH, status=1)
    assert result.searches[0]["runs"] > 50 and result.text.count("BUG:") == 1
    assert len(saved_findings()) == 1


@pytest.mark.fixes(False)
def test_replay_fails_even_if_the_bug_is_accepted(found):
    assert f"VIOLATED {BUG}" in holdfast(f"test {SAVED}", status=1).text
    holdfast(f"test {SAVED} --set accept.{BUG}=known", status=1)
    assert "--fail-fast has no effect" in holdfast(f"test {SAVED} --fail-fast", status=2).text


def test_damaged_finding_is_not_skipped(found):
    write("lock.findings/notes.json", {})
    assert "notes.json:1:1: a saved finding needs" in holdfast("test", status=2).text
    write(SAVED, read(SAVED).replace('pause":', 'xpause":', 1))
    assert "a fault must be one of" in holdfast(f"test {SAVED}", status=2).text


@pytest.mark.fixes(False)
def test_only_a_correct_lock_passes(found):
    assert holdfast(f"{SEARCH} --fail-fast --set lock.ttl=20s", status=1).bugs == {BUG}
    assert f"{BUG}-2.json" in saved_findings()
    assert "key-without-ttl" in holdfast("test --faults crash --set lock.protocol=setnx-only", status=1).bugs

    write_lock("set-nx-px")
    assert "\npassed: no bug found in lock.json\n" in holdfast(f"{SEARCH} --junit junit.xml").output
    assert 'file="lock.json" time="' in read("junit.xml")
    assert "Covered" in holdfast(f"test {SAVED}").text  # Its fault needs a second command in the release.
    replay = holdfast("test lock.findings/key-without-ttl.json --set lock.protocol=set-nx-px")
    assert "passed: the finding no longer reproduces" in replay.text


def test_accepted_bug_needs_a_reason_and_hides_no_other(found):
    accepting = f"test --set accept.{BUG}=known"
    assert f"Accepted {BUG} causes two holders (release DEL): known" in holdfast(f"{accepting} --faults pause").text
    assert "BUG: key-without-ttl" in holdfast(f"{accepting} --faults crash --set lock.protocol=setnx-only", status=1).text
    assert "you can remove it" in holdfast(f"{accepting} --set lock.protocol=set-nx-px").text
    assert "needs a reason" in holdfast(f"test --set accept.{BUG}=true", status=2).text
    assert f'did you mean "{BUG}"' in holdfast("test --set accept.deleted-by-nonowner=known", status=2).text


def test_accepted_bug_does_not_stop_the_search():
    write_lock("bare-del", ttl="1s")
    result = holdfast(f"{SEARCH} --fail-fast --set", f"accept.{BUG} (no fault)=known")
    assert f"Accepted {BUG}" in result.text and "Stopped" not in result.text
    assert result.searches[0]["complete"]
