"""The order of a driver's grants decides whether a write is stale."""

import pytest
from harness.locks import ONE_SERVER
from harness.program import holdfast, write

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
