"""A soak of the C++ lock without options, on real servers, under each kind of split.

HOLDFAST_REPEAT=10 repeats each kind, at other moments.
"""

import itertools
import os
import random

import pytest
from harness.histories import default_lock, double_grants, is_grant, jobs, run_live
from harness.program import PROGRAM

pytestmark = [pytest.mark.long, pytest.mark.live]

MASTER = {"sentinels": 3, "down_after": "2s", "failover_timeout": "6s"}
TWO_REPLICAS = {"servers": {"n1": MASTER, "r1": {"replica_of": "n1"}, "r2": {"replica_of": "n1"}}}
ONE_REPLICA = {"servers": {"n1": MASTER, "r1": {"replica_of": "n1"}}}
CLUSTER = {"cluster": {"node_timeout": "2s"},
           "servers": {f"n{i}": {} for i in (1, 2, 3)} | {f"r{i}": {"replica_of": f"n{i}"} for i in (1, 2, 3)}}
SENTINELS = ["s1", "s2", "s3"]

# Each kind names the hosts that stay with the master n1.
KINDS = {
    **{f"two-replicas-{replicas}-{sentinels}": (TWO_REPLICAS, ["r1", "r2"][:replicas] + SENTINELS[:sentinels])
       for replicas, sentinels in itertools.product(range(3), range(4))},
    **{f"one-replica-0-{sentinels}": (ONE_REPLICA, SENTINELS[:sentinels]) for sentinels in (1, 2)},
    **{"cluster-" + "-".join(["n1", *near]): (CLUSTER, near) for near in ([], ["r1"], ["r2"], ["n2"])},
}
LENGTH = 40  # Seconds. That outlasts a failover and the default TTL.
TAKES_EFFECT = 0.2  # Seconds until the proxies of all links drop their traffic.


def run_split(deployment, near, seed, **settings):
    """Returns the events of a run. On each side, one client takes long turns at a key, and one short turns at another."""
    hosts = [*deployment["servers"], *([] if "cluster" in deployment else SENTINELS)]
    sides = [["near-long", "near-short", "n1", *near], ["far-long", "far-short", *(h for h in hosts[1:] if h not in near)]]
    clients = {}
    for side, start in (("near", "1s"), ("far", "2s")):  # The tag {b} has a slot of n1.
        clients[f"{side}-long"] = [{"sleep": start}, *jobs("{b}long", "60s", "100ms")]
        clients[f"{side}-short"] = jobs("{b}short", "20ms", "100ms")
    at = random.Random(seed).randrange(3000, 8000)
    return run_live(PROGRAM, deployment | {
        "lock": default_lock() | settings, "abort_on_loss": True, "clients": clients, "until": f"{at // 1000 + LENGTH + 8}s",
        "faults": [{"partition": sides, "at": f"{at}ms", "for": f"{LENGTH}s"}]})


def sides_that_succeed(events):
    """Returns the sides on which an acquire or a renewal was sent during the split, and has succeeded."""
    begin, end = (next(one["at"] for one in events if one["kind"] == kind) for kind in ("fault_fired", "fault_ended"))
    sent, sides = {}, set()
    for event in events:
        if event["kind"] in ("attempt_sent", "renewal_sent"):
            sent[event["actor"]] = event["at"]
        has_succeeded = is_grant(event) or event["kind"] == "renewed"
        if has_succeeded and sent[event["actor"]] > begin + TAKES_EFFECT and event["at"] < end:
            sides.add(event["actor"].split("-")[0])
    return sides


def overlaps(events):
    return double_grants(events, ends=("release_called", "loss_notified", "valid_until_reached"))


@pytest.mark.parametrize("seed", range(int(os.environ.get("HOLDFAST_REPEAT", 1))))
@pytest.mark.parametrize("kind", KINDS)
def test_only_one_side_of_a_split_gets_locks(kind, seed):
    events = run_split(*KINDS[kind], seed=f"{kind} {seed}")
    assert sum(map(is_grant, events)) > 10
    # With two masters and no replica on one side, neither side has all slots, and the Cluster is down.
    assert len(sides_that_succeed(events)) == (0 if kind == "cluster-n1-n2" else 1)
    assert overlaps(events) == []


def test_both_sides_get_locks_without_the_majority_of_the_sentinels():
    events = run_split(*KINDS["two-replicas-1-1"], seed=0, require_sentinel_majority=False)
    assert sides_that_succeed(events) == {"near", "far"}
    assert overlaps(events) != []
