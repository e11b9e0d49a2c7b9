"""Which results "expect" and "accept" allow, and which "expect" a failed run suggests."""

import json
import re

import pytest
from harness.locks import BARE_DEL, ONE_SERVER, run, turn, works
from harness.program import run_scenario, write

pytestmark = pytest.mark.fixes(False)

# A works past its lease, so B is a second holder with any lock. A bare DEL then lets C in, too.
LATE_RELEASE = {"seeds": 3, "expect": "two holders", "clients": {
    "A": works("3s", "0s", "0s"), "B": works("1500ms", "2500ms", "0s"), "C": works("100ms", "3200ms", "5s")}}
# Each waiter's GETSET removes the key's TTL, and the holder crashes.
GETSET = {
    "servers": ONE_SERVER,
    "lock": {"ttl": "1s", "protocol": {
        "holdfast-protocol": 1, "name": "getset-mutex", "claim": "none", "token": "constant",
        "acquire": [{"send": ["GETSET", "$key", "$token"], "expect": None}, {"send": ["EXPIRE", "$key", "$lease_s"]}],
        "release": [{"send": ["DEL", "$key"]}]}},
    "clients": {"A": works("800ms", "0s", "0s"), "B": works("1ms", "200ms", "5s")},
    "faults": [{"crash": "A", "at": "500ms"}], "seeds": 3}


def test_bug_fails_wherever_the_lock_is_written():
    write("lock.json", BARE_DEL)
    for lock in (BARE_DEL, {"lock_file": "lock.json"}):
        assert "unexpected: deleted-by-non-owner causes two holders" in run_scenario(LATE_RELEASE | lock, status=1).output
        run_scenario(LATE_RELEASE | lock, "--set", "lock.protocol=set-nx-px")


def test_bug_passes_if_the_file_names_it():
    for words in ("deleted-by-non-owner causes two holders", "a bug causes two holders",
                  "deleted-by-non-owner causes two holders (release DEL; no fault)"):
        run_scenario(LATE_RELEASE | BARE_DEL | {"expect": words})
        run_scenario(LATE_RELEASE | BARE_DEL | {"expect": words}, "--set", "lock.protocol=set-nx-px", status=1)
    for words in ("long-work causes two holders", "short-ttl causes two holders", "deleted-by-non-owner",
                  "deleted-by-non-owner causes two holders (renewal)"):
        run_scenario(LATE_RELEASE | BARE_DEL | {"expect": words}, status=1)


def test_accept_names_a_bug_wherever_it_is_written():
    accepting = BARE_DEL | {"accept": {"deleted-by-non-owner causes two holders (release; no fault)": "known"}}
    write("lock.json", accepting)
    for lock in (accepting, {"lock_file": "lock.json"}):
        run_scenario(LATE_RELEASE | lock)
        run_scenario(LATE_RELEASE | lock | {"expect": "no violation"}, status=1)


def hint(scenario):
    """Returns the "expect" that is suggested for a failed scenario."""
    return json.loads(re.search(r'write:\n +"expect": (.*)', run_scenario(scenario, status=1).output)[1])


def test_two_holders_do_not_name_a_bug_without_a_known_cause():
    no_lock = {"holdfast-protocol": 1, "name": "none", "claim": "none",
               "acquire": [{"send": ["INCR", "$key"]}], "release": [{"send": ["DECR", "$key"]}]}
    scenario = {"servers": ONE_SERVER, "lock": {"protocol": no_lock}, "expect": "two holders", "seeds": 3,
                "clients": {"A": works("1s", "0s", "0s"), "B": works("1s", "500ms", "0s")}}
    run_scenario(scenario | {"expect": hint(scenario)})


def test_hint_names_a_bug_with_its_own_harm():
    scenario = LATE_RELEASE | BARE_DEL | {"clients": {"A": works("3s", "0s", "0s"), "B": works("1s", "2500ms", "0s")}}
    assert hint(scenario) == "deleted-by-non-owner causes a failed hold, and two holders"
    run_scenario(scenario | {"expect": hint(scenario)})


def test_stuck_lock_allows_what_leads_to_it():
    result = run_scenario(GETSET | {"expect": "key-without-ttl causes a stuck lock"}, "--explain")
    assert re.search(r"cause +bug \(key-without-ttl\)", result.output)
    assert hint(GETSET) == "key-without-ttl causes a blocked lock"


def test_excused_stuck_lock_is_a_design_limit():
    scenario = GETSET | {"lock": {"ttl": "1s"}}
    crash = scenario["faults"]
    for limit, fault in (("server-clock", {"clock": "n1", "freeze": True, "at": "100ms"}),
                         ("server-clock", {"clock": "n1", "step": "-1h", "at": "600ms"}),
                         ("unreachable", {"partition": ["B", "n1"], "at": "600ms"})):
        assert limit in run_scenario(scenario | {"faults": crash + [fault]}, status=1).limits
    run_scenario(scenario)


def test_expected_design_limit_hides_no_stuck_lock_of_a_bug():
    scenario = GETSET | {"faults": GETSET["faults"] + [{"partition": ["B", "n1"], "at": "300ms", "for": "6s"}],
                         "clients": GETSET["clients"] | {"C": works("1ms", "7s", "20s")}}
    for words in ("a stuck lock", "unreachable causes a stuck lock"):
        assert "key-without-ttl" in run_scenario(scenario | {"expect": words}, status=1).output
    run_scenario(scenario | {"expect": "unreachable causes a stuck lock", "lock": {"ttl": "1s"}})


@pytest.mark.parametrize("fault",
                         [{"delay": ["B", "n1"], "by": "5ms", "at": "0s"}, {"clock": "n1", "step": "2s", "at": "100ms"},
                          {"partition": ["B", "n1"], "at": "2s", "for": "500ms"}])
def test_unrelated_fault_is_not_blamed_for_a_key_without_ttl(fault):
    result = run_scenario(GETSET | {"lock": {"protocol": "setnx-only", "ttl": "1s"}, "min_checked": 0,
                                    "faults": GETSET["faults"] + [fault]}, status=1)
    assert "(key-without-ttl)" in result.output
    assert "design limit" not in result.output


def test_hint_says_sometimes_for_harm_that_some_runs_lack():
    scenario = {"servers": ONE_SERVER, "lock": {"ttl": "1s"}, "abort_on_loss": False, "seeds": 20,
                "clients": {"A": works("500ms", "0s", "0s"), "B": works("100ms", "100ms", "5s")},
                "faults": [{"pause": "A", "at": "200ms", "within": "10ms", "for": "2s", "probability": 0.5}]}
    assert hint(scenario) == "sometimes two holders"
    run_scenario(scenario | {"expect": "sometimes two holders"})
    run_scenario(scenario | {"expect": "two holders"}, status=1)
    assert hint(scenario | {"expect": "sometimes two holders", "faults": []}) == "no violation"


@pytest.mark.live
def test_suggested_expect_also_holds_on_real_redis():
    run_scenario(GETSET | {"expect": hint(GETSET)}, "--world", "live")


def exit_code(expect):
    """Runs a late release that deletes B's key. Nobody comes after that."""
    return run({"protocol": "bare-del"}, expect=expect, clients={"A": works("3s"), "B": works("1500ms", "1s")}).status


def test_expect_takes_the_words_of_a_test():
    bug = " and deleted-by-non-owner causes a failed hold"
    for expect in ("two holders", "mutual-exclusion violated", "long-work causes two holders"):
        assert exit_code(expect + bug) == 0
        assert exit_code(expect) == 1
    assert exit_code("pause causes two holders" + bug) == 1
    assert exit_code("deleted-by-non-owner causes two holders") == 1  # The overlap came first.


def test_expected_cause_allows_no_harm():
    assert exit_code({"long-work": "violated", "deleted-by-non-owner": "violated"}) == 1


@pytest.mark.parametrize("name, status", [("key-without-ttl", 0), ("key-left-behind", 0), ("long-ttl", 1), (None, 1)])
def test_cause_without_harm_must_be_expected_by_one_of_its_names(name, status):
    result = run({"protocol": "setnx-only"}, expect={name: "violated"} if name else {},
                 clients={"A": works("1s"), "B": turn("500ms")})
    assert result.status == status
