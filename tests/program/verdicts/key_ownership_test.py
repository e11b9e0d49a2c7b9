"""Keys whose owner is uncertain, as after a cancelled acquire."""

import pytest
from harness.locks import THREE_MASTERS, assert_label, assert_passes, driver, flawed, run, turn, works
from harness.program import LOCKS

pytestmark = pytest.mark.fixes(False)

CLIENTS = {"A": turn(), "B": turn("200ms") + [{"sleep": "1s"}]}


def test_keys_that_do_not_fit_are_not_checked():  # redis-rate-limiters
    result = run({"driver": str(LOCKS / "list_semaphore.py")}, clients=CLIENTS)
    assert_passes(result)
    assert '"key"' in result.text


def test_key_that_either_caller_may_have_set_excuses_both():  # Redisson 3.16.0
    pause = {"pause": "A", "on": {"client": "A", "point": "command_sent"}, "for": "2.6s"}
    clients = {"A": turn(), "B": {"process": "A", "steps": turn()}, "C": {"process": "A", "steps": turn("200ms")}}
    result = run(flawed(hide_token=True), clients=clients, faults=[pause])
    assert not result.bugs


def test_key_of_a_cancelled_caller_is_not_held_against_another():
    result = run(flawed(), servers=THREE_MASTERS, clients={"A": turn(), "B": {"process": "A", "steps": turn()}},
                 faults=[{"cancel": "A", "on": {"client": "A", "point": "command_sent"}}])
    assert not result.bugs


def test_expired_key_of_a_cancelled_caller_explains_no_stall():  # walrus 0.8.0
    result = run(flawed(mistake="waiter-oversleeps", hide_token=True),
                 clients={"A": turn("100us", "20s"), "B": {"process": "A", "steps": turn("0s", "20s")}},
                 faults=[{"cancel": "B", "on": {"client": "A", "point": "command_sent"}}])
    assert result.labels == {"progress", "bounded-calls"}


def test_majority_of_declared_keys_backs_a_holder():
    clients = {"A": works("1s", "0s", "0s"), "B": turn("200ms")}
    evict = [{"evict": "n1", "key": f"job:{i}", "at": "100ms"} for i in range(2)]
    assert_passes(run(flawed(keys=3), clients=clients, faults=evict[:1]))
    assert_label(run(flawed(keys=3), clients=clients, faults=evict), "eviction")


def test_key_of_a_cancelled_acquire_is_not_taken_for_a_part_of_a_release():
    lock = {"driver": str(LOCKS / "ignores_cancel.py")}
    clients = {"A": turn(), "B": {"process": "A", "steps": turn("100ms")}}
    unknown = "any of several callers in one process may have set"
    assert unknown not in run(lock, clients=clients).text
    assert unknown in run(lock, clients=clients, faults=[{"cancel": "B", "at": "300ms"}]).text


def test_key_of_a_cancelled_call_may_keep_out_another_caller():
    result = run(driver("receipt_key"), clients={"A": turn(), "C": {"process": "A", "steps": turn("500ms", "0s")}},
                 faults=[{"cancel": "A", "on": {"client": "A", "point": "command_sent"}}])
    assert not result.bugs


def test_expired_timestamp_belongs_to_the_caller_in_the_same_process_that_replaces_it():
    clients = {"A": works("3s"), "B": {"process": "A", "steps": works("1500ms", "2500ms")}, "C": works("100ms", "3200ms")}
    assert run(driver("timestamp_lock"), clients=clients).bugs == {"deleted-by-non-owner"}
