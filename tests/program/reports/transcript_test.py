"""The commands, callers and source lines that the run of a bug shows."""

import re

import pytest
from harness.locks import (BARE_DEL, SET, assert_bug, assert_label, driver, explain, explain_split_vote, home_made, protocol, run,
                           search, turn, works)
from harness.program import LOCKS, holdfast, write

pytestmark = pytest.mark.fixes(False)

DRIVER = LOCKS / "hard_to_explain.py"


def try_once(start, *steps):
    return [{"sleep": start}, {"acquire": "job", "on_failure": "skip"}, *steps, {"release": "job"}]


def line_of(code):
    """Returns the driver's line with this code, as the reports name it."""
    lines = DRIVER.read_text().splitlines()
    return f"{DRIVER.name}:{next(number for number, line in enumerate(lines, 1) if code in line)}"


def test_line_is_found_in_an_async_generator():
    clients = {"A": try_once("0s", {"work": "3s"}), "B": try_once("2500ms", {"work": "1s"}),
               "C": try_once("3200ms", {"work": "100ms"})}
    result = explain(driver("hard_to_explain", design="async_with"), clients=clients)
    line = line_of("async_client.delete")
    assert f"{line} in guard" in result.text
    assert re.search(rf"> 3.00\d s DEL job -> 1; deleted B's key \({line}\)", result.text)
    assert f"({line_of('async_client.set')})" in result.text


@pytest.mark.long
def test_run_says_which_callers_share_a_process():
    result = search(driver("hard_to_explain", design="token_per_process"))
    assert result.bugs == {"shared-token"}
    assert re.search(r"run \w and \w are callers in the same process", result.text)
    assert "owner" not in result.text  # That setting would hide the bug.


@pytest.mark.long
def test_servers_share_a_row_only_if_they_got_the_same_token():
    runs = [explain_split_vote(seed, reports_token=True) for seed in range(1, 5)]
    transcripts = [result.paragraph("^run$") for result in runs if result.bugs]
    assert transcripts
    for transcript in transcripts:
        first_attempts = re.findall(r"0\.\d+ s +(n\d.*): SET job (<.*?>)", transcript)
        votes = {(master, token) for masters, token in first_attempts for master in re.findall(r"n\d", masters)}
        assert len(votes) == 6  # Each of the two tokens went to each master.


def test_long_silence_is_shown():
    result = explain(driver("hard_to_explain", design="sleeps_after_refusal"),
                     clients={"A": turn(), "B": turn("100ms", "60s")})
    assert re.search(r"B: acquire job .* -> nil .* sends nothing for \d", result.text)
    assert re.search(rf"blocked at \S*{line_of('time.sleep(300)')}", result.text)


def test_call_that_sent_nothing_shows_the_earlier_failure():
    scenario = {"clients": {"A": works("3s") + turn("6s", "0s"), "B": turn("1s", "0s")}}
    assert_label(run(home_made("busy-after-failed-release"), **scenario), "progress",
                 r"A: release job -> failed 3\.00\d s script [^(]*\(home_made.py:\d+\) 9\.00\d s A: acquire job -> failed .*Why A")
    assert not run(home_made(""), **scenario).bugs


@pytest.mark.long
def test_command_of_a_background_thread_is_not_blamed_on_the_call():
    result = search(home_made("early-watchdog", watchdog=True), "--faults crash")
    assert re.search(r"(unknown call|in the background) ([\d.]+ s PEXPIRE (?:(?! s [AR]:).)*)?> [\d.]+ s PEXPIRE", result.text)


def test_callers_of_one_process_are_named_as_such():
    clients = {"A": works("3s"), "B": {"process": "A", "steps": works("1500ms", "1s")},
               "C": {"process": "A", "steps": turn("3100ms")}}
    assert "B and C are callers in the same process" in run(home_made("bare-del"), clients=clients).text


def test_renewal_that_is_never_sent_blames_no_command():
    result = search(driver("one_mistake", mistake="never-renews", watchdog=True))
    assert_bug(result, "not-renewed")
    assert not re.search("(?m)^ +(>|line) ", result.output)


def test_tokens_are_named_after_their_owner():
    clients = {"A": works("3s"), "B": works("2s", "2500ms"), "C": turn("3100ms", "0s")}
    text = explain(home_made("bare-del"), clients=clients).text
    assert re.search(r"SET job <A's token> .* SET job <B's token> ", text) and not re.search(r"\w\.\.\.\w", text)


def test_tokens_that_differ_only_in_the_middle_look_different():
    sent = lambda name: f"{'1' * 12}{name}{'1' * 12}"
    lock = protocol(acquire=[{"send": ["SET", "other", sent("a")]}, {"send": ["GETSET", "other", sent("b")]}, SET],
                    release=[{"send": ["DEL", "$key"]}])
    text = explain(lock, clients={"A": works("3s"), "B": works("2s", "2500ms"), "C": turn("3100ms", "0s")}).text
    assert "SET other <A's value 1>" in text and "GETSET other <A's value 2> -> <A's value 1>" in text


def test_needs_has_only_the_faults_that_began():
    write("lock.json", BARE_DEL)
    unused = {"pause": "A", "for": "3s", "on": {"client": "A", "point": "released", "nth": 9}}
    write("lock.findings/old.json", {
        "finding": {"file": "lock.json", "cause": "deleted-by-non-owner"}, "seeds": 1, "faults": [unused], **BARE_DEL,
        "clients": {"A": works("3s"), "B": works("2s", "2500ms"), "C": turn("3100ms", "0s")}})
    assert "needs no fault" in holdfast("test lock.json --fail-fast", status=1).text


def test_long_wait_shows_its_fault_and_no_later_command():
    retries = [{"sleep": "200ms"}, {"acquire": "job", "wait": "20s", "on_failure": "retry"}, {"release": "job"}]
    fault = {"drop_reply": ["B", "n1"], "reset": True,
             "on": {"client": "B", "point": "command_sent", "command": "acquire PEXPIRE", "nth": 3}}
    text = explain(driver("counting_flag"), clients={"A": works("500ms"), "B": retries}, faults=[fault], until="25s").text
    assert re.search(r"fault F1: drop .*? after its acquire sends INCR job 3 times", text)
    shown_at, sent_at = re.search(r"([\d.]+) s B last sent EXEC at ([\d.]+) s", text).groups()
    assert float(sent_at) <= float(shown_at) and "B has not released it" not in text


def test_equal_renewals_have_no_changing_values():
    lock = protocol(renew=[{"send": ["SET", "$key", "$token", "PX", "$lease_ms"]}], every="200ms",
                    release=[{"send": ["DEL", "$key"]}])
    clients = {"A": works("1s"), "B": works("3s", "100ms"), "C": works("100ms", "3600ms")}
    text = explain(lock, clients=clients,
                   faults=[{"pause": "A", "for": "2500ms", "on": {"client": "A", "point": "before_release"}}]).text
    assert re.search(r"PX 2000 -> OK; \S+ key expires at [\d.]+ s \(\d+ times, the last", text)
