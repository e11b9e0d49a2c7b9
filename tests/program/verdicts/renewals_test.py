"""Mistakes of watchdogs and of `extend`."""

import re

import pytest
from harness.locks import (EXTEND, THREE_MASTERS, assert_label, assert_separates, driver, flawed, judge, run, search,
                           shared_state, turn, works)
from harness.program import run_scenario

pytestmark = pytest.mark.fixes(False)

EXTENDS = {"repeat": 4, "steps": [{"work": "1s"}, {"extend": "job"}]}


def test_successful_extend_must_move_the_expiry():  # go-zero 1.3.1
    assert_separates("extend-does-nothing", "false-renewal",
                     clients={"A": turn("0s", "0s", EXTENDS), "B": turn("500ms")})


def test_extend_must_not_create_a_lost_key():  # RedBeat 0.13
    clients = {"A": turn("0s", "0s", {"work": "3s"}, {"extend": "job"}), "B": works("1ms", "2300ms", "0s")}
    assert_label(run(flawed(mistake="extend-recreates-key"), clients=clients), "renewal-recreates-key")
    assert run(flawed(), clients=clients).labels == {"long-work"}


def test_delete_is_put_down_to_the_extend():  # redsync 4.12.0
    assert_separates("extend-deletes-after-error", "deleted-by-owner", "A: extend job.* > 1.00. s n2: script",
                     "Never delete the key in a renewal", servers=THREE_MASTERS,
                     clients={"A": turn("0s", "0s", EXTENDS), "B": turn("500ms")},
                     faults=[{"crash": "n3", "at": "700ms"}])


def test_ttl_must_not_shrink():  # rueidis 1.0.69
    assert_separates("delays-add-up", "short-ttl",
                     options={"watchdog": True},
                     clients={"A": works("12s", "0s", "0s"), "B": turn("6s")},
                     faults=[{"delay": ["A", "n1"], "by": "100ms", "direction": "to_client", "at": "200ms"}])


def test_stopped_renewal_is_no_short_ttl():  # rueidis 1.0.49
    assert_separates("renewal-stops", "watchdog-gives-up", options={"watchdog": True, "keys": 3},
                     clients={"A": works("4s", "0s", "0s"), "B": turn("1s")},
                     faults=[{"drop_reply": ["A", "n1"], "reset": True, "at": "600ms"}])


def test_busy_loop_has_a_rate():  # rueidis 1.0.80
    assert_separates("renewal-spins", "busy-loop", r"[\d,]+ commands per second", options={"watchdog": True},
                     clients={"A": works("20s", "0s", "0s"),
                              "B": turn("19s")})


@pytest.mark.long
@pytest.mark.parametrize("kind", ["error", "drop_reply"])
def test_watchdog_that_an_error_ends_silently_is_a_bug(kind):
    result = search(shared_state("error-ends-watchdog", watchdog=True), f"--faults {kind}")
    assert result.bugs == {"not-renewed"}


@pytest.mark.long
def test_errors_that_escape_one_thread_are_one_bug():
    result = judge("test --faults error,drop_reply --max-faults 1", shared_state("error-escapes-watchdog", watchdog=True))
    assert result.bugs == {"not-renewed"}  # The crash and the end of the renewals are one mistake.
    assert re.findall(r"id +(library-crash\S*)", result.output) == ["library-crash-in-thread"]


def test_error_in_a_thread_keeps_its_name_if_the_call_fails_with_it():
    acquires_in_thread = driver("planted/orphan-renewed", watchdog=True)
    last_try = {"client": "B", "point": "command_sent", "command": "acquire SET", "nth": 3}
    result = run(acquires_in_thread, clients={"A": works("3s"), "B": turn("200ms", "400ms")},
                 faults=[{"restart": "n1", "on": last_try}])
    assert result.bugs == {"library-crash-in-thread"}


def test_fault_that_begins_with_the_release_does_not_excuse_a_later_error():
    release = {"client": "A", "point": "before_release"}
    result = run(driver("planted/orphan-renewed", watchdog=True), clients={"A": works("3s") + turn("0s", "100ms")},
                 faults=[{"error": "n1", "text": "MISCONF", "for": "100ms", "on": release}])
    assert result.bugs == {"library-crash-in-thread"}
    location = result.scenarios[0]["violations"][0]["location"]
    assert location["stack"][0]["function"] == "hold"
    assert not location.get("note"), "the line must come from the error's own stack"


@pytest.mark.long
def test_watchdog_that_retries_passes():
    search(shared_state(watchdog=True), "--faults error,drop_reply", status=0)


@pytest.mark.parametrize("mistake, count", [("renewal-needs-all-masters", 1), ("", 0)])
def test_watchdog_must_work_without_a_minority(mistake, count):
    result = run(driver("any_topology", watchdog=True, mistake=mistake), servers=THREE_MASTERS,
                 clients={"A": works("6s"), "B": turn("1s")}, faults=[{"crash": "n3", "at": "300ms"}])
    assert (result.status, len(result.bugs)) == (count, count)


def test_extend_does_not_restart_a_watchdog_that_gave_up():  # python-redis-lock 4.0.0
    result = run(driver("lock_service", watchdog=True, variant="renews-until-gone"),
                 clients={"A": turn("0s", "8s", {"work": "1500ms"}, EXTEND, {"work": "310s"}), "B": turn("3s")},
                 faults=[{"error": "n1", "client": "A", "text": "OOM", "at": "400ms", "for": "200ms"}])
    assert result.bugs == {"not-renewed"}


def test_repair_does_not_take_the_result_of_its_renewal():
    result = run_scenario({
        "servers": {"n1": {}, "n2": {}, "n3": {}}, "seeds": 50,
        "lock": {"algorithm": "redlock", "ttl": "2s", "watchdog": False},
        "clients": {"A": [{"acquire": "job"}, {"work": "500ms"}, {"extend": "job"}, {"release": "job"}]},
        "faults": [{"flush": "n1", "at": "100ms"},
                   {"flush": "n3", "on": {"client": "A", "point": "before_renew"}, "after": "400us"}]}, status=1)
    assert "false-renewal" not in result.output
