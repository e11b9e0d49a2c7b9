"""A lock that is blocked for too long gets a red page, the obstacle and a remedy."""

import re

import pytest
from harness.program import read, run_scenario


def turn(start, wait="0s"):
    return [{"sleep": start}, {"acquire": "job", "wait": wait, "on_failure": "skip"}, {"work": "100ms"}, {"release": "job"}]


def explain(scenario, *options):
    """Returns the reason and the remedy, after checking that the page is red and shows the reason."""
    result = run_scenario({"servers": {"n1": {}}, "seeds": 2, "max_blocked": "2s", "min_checked": 0} | scenario, *options, status=1)
    page = read(re.search(r"report: +(\S+trace.html)", result.output)[1])
    assert '<span class="badge bad">a blocked lock</span>' in page and "Nothing was violated" not in page
    return result.scenarios[0]["blocked_by"], result.scenarios[0]["remedy"]


def test_key_of_a_failed_acquire():
    tries = [{"repeat": 13, "steps": turn("10m")}]
    reason, remedy = explain({"lock": {"protocol": "set-nx-px", "ttl": "2h"}, "clients": {"A": turn("1s"), "B": tries},
                              "faults": [{"drop_reply": ["A", "n1"], "at": "900ms"}], "max_blocked": "1m"})
    assert "A's acquire failed although its SET had run: the reply was lost, and nobody removed the key" in reason
    assert "Release after a failed acquire (cleanup_tries: 3)" in remedy and "Use a shorter TTL (ttl: 30s)" in remedy


@pytest.mark.parametrize("world", ["sim", pytest.param("live", marks=pytest.mark.live)])
def test_key_of_a_crashed_holder(world):
    reason, _ = explain({"lock": {"ttl": "3s"}, "clients": {"A": turn("0s"), "B": turn("200ms", "9s")}, "max_blocked": "1s",
                         "faults": [{"crash": "A", "on": {"client": "A", "point": "acquired"}}]}, "--world", world)
    assert re.fullmatch(r"On n1, A's key is in the way until it expires at 3.\d+ s. A crashed at 0.\d+ s.", reason)


def test_key_that_is_removed_does_not_expire():
    reason, _ = explain({"lock": {"protocol": "set-nx-px", "ttl": "60s"}, "clients": {"A": turn("0s"), "B": turn("50ms", "30s")},
                         "faults": [{"crash": "A", "at": "50ms"}, {"flush": "n1", "at": "5s"}]})
    assert "A's key is in the way until it is removed at 5." in reason


def test_waiter_that_sleeps_after_the_key_has_expired():
    reason, _ = explain({"lock": {"protocol": "set-nx-px", "ttl": "6s", "retry": "3s"}, "seeds": 10,
                         "clients": {"A": turn("0s"), "B": turn("50ms", "30s")},
                         "faults": [{"crash": "A", "on": {"client": "A", "point": "acquired"}}]})
    assert re.search(r"until it expires at 6.\d+ s.* After 6.\d+ s, nobody takes the lock until", reason)


@pytest.mark.parametrize("master, lock, obstacle", [
    ({}, {"replicas": 1}, "On n1, too few replicas confirm WAIT; n2 is down."),
    ({"min_replicas_to_write": 1}, {"protocol": "set-nx-px"}, 'On n1, A\'s SET gets the error "NOREPLICAS')])
def test_missing_replica(master, lock, obstacle):
    reason, remedy = explain({"servers": {"n1": master, "n2": {"replica_of": "n1"}}, "lock": lock | {"ttl": "10s"},
                              "clients": {"A": turn("3s", "8s")}, "faults": [{"crash": "n2", "at": "1s"}]})
    assert reason.startswith(obstacle) and reason.endswith("n2 is down.")
    assert remedy.startswith("No tested setting frees the lock in time.") and "is less safe" in remedy


def test_waiter_that_sleeps_while_the_lock_is_free():
    reason, remedy = explain({"lock": {"protocol": "set-nx-px", "ttl": "30s", "retry": "10s"},
                              "clients": {"A": turn("0s"), "B": turn("50ms", "30s")}})
    assert "the lock has no key" in reason and "Retry more often (retry: 200ms)" in remedy
