"""A file without options runs the lock that a program without options gets."""

from harness.locks import ONE_SERVER, works
from harness.program import run_scenario


def test_release_wakes_the_waiter():
    scenario = {"servers": ONE_SERVER, "lock": {}, "seeds": 50, "requires": ["B acquired before 1020ms"],
                "clients": {"A": works("1s"), "B": works("1ms", "100ms", "5s")}}
    run_scenario(scenario)
    run_scenario(scenario | {"lock": {"wake": "poll"}}, status=1)
