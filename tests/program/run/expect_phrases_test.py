"""What a phrase such as "two holders" in "expect" allows, and the "expect" that an unmet scenario prints."""

import json
import re

import pytest
from harness.locks import CORRECT, ONE_SERVER, THREE_MASTERS, turn, works
from harness.program import run_scenario

pytestmark = pytest.mark.fixes(False)

WRITE = {"write": "stock"}
SINGLE = {"ttl": "10s", "watchdog": False}
CLIENTS = {"A": turn("0s", None, {"work": "9s"}, WRITE), "B": turn("1s", "30s", WRITE)}
NO_OVERLAP = CLIENTS | {"B": turn("20s", "30s", WRITE)}
CLOCK_DRIFT = {"servers": THREE_MASTERS, "guarded": {"stock": {}}, "lock": SINGLE | {"algorithm": "redlock"},
               "faults": [{"clock": server, "rate_ppm": 300000, "at": "0s"} for server in ("n1", "n2")],
               "clients": CLIENTS, "expect": "two holders and a stale write"}


def run(status, **keys):
    return run_scenario(CLOCK_DRIFT | keys, "--seeds=4", status=status)


def test_phrase_covers_the_causes_and_effects_of_clock_drift():
    assert "two holders and a stale write, as expected" in run(0).text
    assert run(0, expect="a stale write").scenarios[0]["expectation"] == "a stale write"


def test_phrase_covers_the_causes_and_effects_of_a_sentinel_failover():
    result = run(0, lock=SINGLE, servers={"n1": {"sentinels": 3, "down_after": "1s"}, "n2": {"replica_of": "n1"}},
                 faults=[{"partition": ["n1", "n2"], "at": "0s"}, {"crash": "n1", "at": "2s"}])
    assert "two holders and a stale write, as expected" in result.text


def test_two_holders_fails_once_fencing_is_off():
    paused = {"servers": ONE_SERVER, "lock": SINGLE | {"fencing": True}, "expect": "two holders",
              "faults": [{"pause": "A", "at": "1s", "for": "5s"}]}
    assert "two holders, as expected" in run(0, **paused, guarded={"stock": {"fencing": True}}).text
    assert "unexpected: a stale write" in run(1, **paused, guarded={"stock": {"fencing": False}}).text


def test_no_violation_allows_none():
    assert "unexpected: two holders" in run(1, expect="no violation").text
    assert run(0, expect="no violation", faults=[]).scenarios[0]["violations"] == []


def test_lesser_harm_does_not_cover_a_worse_one():
    lesser = "a lease that outlasts its key"
    assert "unexpected: two holders" in run(1, expect=lesser).text
    assert f"{lesser}, as expected" in run(0, expect=lesser, clients=NO_OVERLAP).text


def test_phrase_does_not_cover_the_same_property_of_another_lock():
    (scenario,) = run(1, clients=CLIENTS | {"C": [{"acquire": "x"}, {"work": "9s"}, {"release": "x"}]}).scenarios
    assert "unexpected violation: validity and key-lost" in scenario["not_met_reason"]


def test_phrase_covers_nothing_unless_its_harm_occurs():
    assert "unexpected violation: validity and key-lost" in run(1, clients=NO_OVERLAP).scenarios[0]["not_met_reason"]


def test_phrase_hides_no_later_damage_by_other_clients():
    unlocked = [{"sleep": "20s"}, {"read": "stock"}, {"work": "1s"}, WRITE]
    result = run(1, **CORRECT, faults=[], expect="two holders", guarded={"stock": {"checked_by": ["lost-update"]}},
                 clients={"A": works("3s"), "B": turn("1s"), "C": unlocked, "D": unlocked})
    assert "lost-update" in result.scenarios[0]["not_met_reason"] and "a lost update" in result.text


def test_printed_expect_can_be_pasted():
    _, hint = run(1, expect={"mutual-exclusion": "violated"}).output.split("If this result is intended")
    assert ", as expected" in run(0, expect=json.loads(re.search('"expect":(.*)', hint)[1])).text


def test_no_expect_is_printed_if_none_would_be_met():
    result = run(1, faults=[], requires=["A acquired at least 2 times"])
    assert not result.scenarios[0]["met"] and '"expect":' not in result.text


def test_phrase_must_be_known_and_enabled():
    assert "two holders" in run(2, expect="two holder").text
    assert "checked_by" in run(2, expect="a lost update").text
