"""The blocking holdfast::Lock under the simulation runtime."""

import pytest
from harness.locks import THREE_MASTERS, judge, turn, works
from harness.starters import Starter

SENTINEL = {"n1": {"sentinels": 3, "down_after": "1s"}, "n1r": {"replica_of": "n1"}}
CLUSTER = {"servers": THREE_MASTERS, "cluster": {"node_timeout": "1s"}}
ALONE = {"clients": {"A": turn(), "B": turn("1s")}}


def check(command, status=0, options={}, **keys):
    return judge(command, {"driver": "holdfast-lock", "ttl": "1s", "watchdog": True, "options": options}, status, **keys)


def test_holder_renews_and_then_loses_its_lock_in_a_pause():
    steps = ({"extend": "job"}, {"work": "1500ms"}, {"check_held": "job"}, {"work": "1s"}, {"write": "data"})
    for topology in ({}, {"servers": SENTINEL}, {"servers": THREE_MASTERS}, CLUSTER):
        check("run --seeds 1", options={"fencing": True}, **topology, guarded={"data": {"fencing": True}},
              clients={"A": turn("0s", "8s", *steps), "B": turn("1s", "8s", {"write": "data"})},
              faults=[{"pause": "A", "at": "2s", "for": "2s"}], expect="two holders",
              requires=["A renewed at least 4 times", "B never acquired before 2s", "A lost", "A was refused"])


def test_waiting_thread_gets_the_lock_promptly():
    # A turn takes 1 ms of work and two round trips. A waiter that wakes 20 ms late misses the limit.
    steps = [{"repeat": 10, "steps": works("1ms", "1ms", "8s")}]
    check("run --seeds 3", clients={"A": steps, **{name: {"process": "A", "steps": steps} for name in "BCD"}},
          requires=[f"{name} released at least 10 times before 200ms" for name in "ABCD"])


def test_cancel_ends_a_wait():
    check("run --seeds 1", options={"cancel": True}, clients={"A": turn(), "B": turn("100ms")},
          faults=[{"cancel": "B", "at": "200ms"}], requires=["B failed before 300ms"])


@pytest.mark.parametrize("options, text", [({"replicas": 1.5}, "replicas must be a 32-bit integer, not 1.5"),
                                           ({"poll": 1}, "poll must be true or false, not 1"),
                                           ({"pol": True}, 'no option "pol"')])
def test_wrong_options_are_rejected(options, text):
    assert text in check("test", 2, options).output


@pytest.mark.long
def test_search_passes_on_one_server():
    check("test", options={"fencing": True, "cancel": True})


@pytest.mark.long
def test_search_passes_on_sentinel():
    check("test", servers=SENTINEL)


@pytest.mark.long
def test_search_passes_on_redlock():
    check("test", servers=THREE_MASTERS)


@pytest.mark.long
@pytest.mark.live
def test_starter_and_blocking_lock_run_on_real_redis():
    Starter("cpp").check("run --world live", 0, **ALONE)
    check("run --world live", **ALONE)
