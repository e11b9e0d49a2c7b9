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
    assert re.search(r"until it expires at (6.\d+) s.* From \1 s to [\d.]+ s: On n1, no key is in the way, and B sends no command", reason)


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
    assert "no key is in the way" in reason and "Retry more often (retry: 200ms)" in remedy


@pytest.mark.parametrize("ttl", ["20s", "8s"])
def test_each_part_of_a_failover_has_its_own_reason(ttl):
    servers = {"m": {"sentinels": 3, "down_after": "5s"}, "r": {"replica_of": "m"}}
    reason, remedy = explain({"servers": servers, "lock": {"protocol": "set-nx-px", "ttl": ttl}, "seeds": 1,
                              "clients": {"A": turn("0s"), "B": turn("200ms", "30s")},
                              "faults": [{"crash": "A", "at": "50ms"}, {"crash": "m", "at": "100ms"}]})
    assert re.match(r"From 0.200 s to [56].\d+ s: On m, Redis is down, and no replica has taken over. "
                    r"From [56].\d+ s to [\d.]+ s: On r, A's key is in the way until it expires", reason)
    assert "Make sure that a replica can take over" not in remedy


def test_advice_is_about_the_longest_part():
    faults = [{"crash": "A", "at": "50ms"}, {"crash": "n1", "at": "700ms"}]
    reason, remedy = explain({"lock": {"protocol": "set-nx-px", "ttl": "10s"}, "faults": faults,
                              "clients": {"A": turn("0s"), "B": turn("200ms", "9s")}})
    assert reason.index("A's key is in the way") < reason.index("Redis is down")
    assert "Make sure that a replica can take over" in remedy


@pytest.mark.parametrize("length, retry", [("30s", "100ms"), ("5m", "10ms")])
@pytest.mark.fixes(False)
def test_counted_part_is_explained_after_a_long_error(length, retry):
    error = {"error": "n1", "text": "OOM command not allowed", "writes_only": True, "at": "100ms", "for": length}
    reason, _ = explain({"lock": {"ttl": "2s", "retry": retry, "watchdog": False, "durable_nodes": False}, "seeds": 1,
                         "clients": {"B": turn("500ms", "15m")}, "faults": [error, {"restart": "n1", "at": length}],
                         "max_blocked": "1s", "until": "20m"})
    assert re.search(r"From 30+\.\d+ s to 30?2.000 s: On n1, the lock takes no key for 2 s after a start", reason)
    assert "no key is in the way" not in reason.partition("the lock takes no key")[0]
