"""The order of a driver's grants decides whether a write is stale."""

import pytest
from harness.locks import ONE_SERVER, run
from harness.program import holdfast, write

pytestmark = pytest.mark.fixes(False)

# A and B both wait behind X. B is briefly paused, so that A is served first, and A then writes too late.
QUEUED_STALE_WRITE = {
    "servers": ONE_SERVER,
    "guarded": {"stock": {}},
    "lock": {"driver": "redis-py", "ttl": "2s", "retry": "100ms"},
    "clients": {
        "X": [{"acquire": "job"}, {"work": "500ms"}, {"release": "job"}],
        "A": [{"sleep": "100ms"}, {"acquire": "job", "wait": "30s"}, {"write": "stock"}, {"release": "job"}],
        "B": [{"sleep": "50ms"}, {"acquire": "job", "wait": "30s"}, {"write": "stock"}, {"release": "job"}],
    },
    "faults": [{"pause": "B", "at": "300ms", "for": "1s"},
               {"pause": "A", "on": {"client": "A", "point": "before_write"}, "for": "4s"}],
    "seeds": 3,
    "expect": "two holders and a stale write",
}


def test_stale_write_of_a_driver_is_seen_if_the_rival_was_already_waiting():
    write("stale.json", QUEUED_STALE_WRITE)
    holdfast("run stale.json")
    write("stale.json", QUEUED_STALE_WRITE | {"faults": QUEUED_STALE_WRITE["faults"][:1], "expect": "no violation"})
    holdfast("run stale.json")


def test_driver_that_is_granted_first_but_returns_last_makes_no_write_stale():
    # The servers grant A before B. A writes first, so the writes are in the order of the grants.
    write("late.json", QUEUED_STALE_WRITE | {
        "clients": {
            "A": [{"acquire": "job", "wait": "0s"}, {"write": "stock"}, {"release": "job"}],
            "B": [{"sleep": "1s"}, {"acquire": "job", "wait": "9s"}, {"work": "1500ms"}, {"write": "stock"},
                  {"release": "job"}],
        },
        "faults": [{"pause": "A", "on": {"client": "A", "point": "command_sent"}, "for": "2500ms"}],
        "requires": ["A acquired after B acquired", "B wrote after A wrote"],
        "expect": {"mutual-exclusion": "violated", "stale-write": "holds"},
    })
    holdfast("run late.json")


@pytest.mark.long
@pytest.mark.live
def test_stale_write_of_a_driver():
    write("stale.json", QUEUED_STALE_WRITE)
    holdfast("run stale.json --world live")


@pytest.mark.parametrize("after_release", [True, False])
def test_write_after_the_own_release_is_a_mistake_and_a_slow_one_is_not(after_release):
    write = [{"write": "balance", "add": 10}]
    steps = [{"acquire": "job", "wait": "5s"}, {"read": "balance"}, {"work": "500ms"}]
    steps += [{"release": "job"}, {"work": "200ms"}, *write] if after_release else [*write, {"release": "job"}]
    slow = [] if after_release else [{"delay": ["A", "guarded"], "by": "30s", "at": "400ms", "for": "200ms"}]
    result = run({}, until="60s", guarded={"balance": {"checked_by": ["lost-update"]}}, faults=slow,
                 clients={"A": steps, "B": [{"sleep": "100ms"}, *steps]})
    assert result.labels == {"commit-after-unlock" if after_release else "late-access"}
