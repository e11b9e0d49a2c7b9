"""No cell rests on the seeds that the table happens to use."""

import pytest
from harness.program import holdfast, write
from harness.tables import DURABLE, REPLICATED, measure

pytestmark = pytest.mark.fixes(False)


def cluster(node_timeout, replicas=3):
    servers = {f"m{i}": {"persistence": "aof_always"} for i in (1, 2, 3)}
    servers |= {f"c{i}": {"persistence": "aof_always", "replica_of": f"m{i}"} for i in range(1, replicas + 1)}
    return {"servers": servers, "cluster": {"node_timeout": node_timeout}}


def job(start, wait, work):
    return [{"sleep": start}, {"acquire": "job", "wait": wait, "on_failure": "skip"}, {"read": "data"}, {"work": work},
            {"write": "data"}, {"release": "job"}]


HANGS = cluster("1500ms") | {"lock": {"ttl": "3s"}, "work": "1s"}


@pytest.mark.long  # A missed requirement makes the test search for fixes.
def test_cluster_misses_the_requirement_to_survive_any_outage():
    assert measure(HANGS | {"survives": {"outage": True}}, "outage", status=1)["missed"]


def test_master_that_resumes_just_after_the_promotion_grants_the_lock():
    row = measure(HANGS, "outage")
    assert not row["one_holder"] and row["tolerance"] == 1.5 and row["data"] == "damaged"

    # A scenario of its own shows that harm, but only with some seeds.
    write("hang.json", {"lock_file": "mylock.json", "faults": [{"pause": "m1", "for": "3.29s", "at": "499ms"}],
                        "clients": {"A": job("500ms", "6s", "1s"), "B": job("3.792s", "1s", "30ms")},
                        "min_checked": 0, "expect": "no violation", "seeds": 50})
    assert "two holders" in holdfast("run hang.json", status=1).output


@pytest.mark.parametrize("node_timeout, ttl, work", [(0.3, "1s", "100ms"), (1, "10s", "2s"), (4, "5s", "50ms")])
def test_hang_is_tolerated_only_until_an_election_can_begin(node_timeout, ttl, work):
    lock = cluster(f"{node_timeout}s") | {"lock": {"ttl": ttl}, "work": work}
    assert measure(lock, "outage")["forms"]["Redis hangs"]["tolerance"] == node_timeout


def test_hang_does_no_harm_if_a_replica_confirms_each_grant():
    lock = cluster("1s") | {"lock": {"ttl": "3s", "replicas": 1}, "work": "1s", "abort_on_loss": True}
    assert measure(lock, "outage")["forms"]["Redis hangs"]["one_holder"]


def test_request_on_an_open_connection_is_pending_when_the_master_resumes():
    master = {"min_replicas_to_write": 1, "sentinels": 1, "quorum": 1, "down_after": "5s"}
    lock = {"servers": {"n1": master, "n2": {"replica_of": "n1"}}, "work": "9s",
            "lock": {"ttl": "10s", "durable_nodes": False, "retry": "1s", "request_timeout": "500ms"}}
    assert not measure(lock, "outage")["forms"]["Redis hangs"]["one_holder"]


def test_master_can_hang_for_good():
    lock = {"servers": REPLICATED, "lock": {"protocol": "one-token-for-retries", "ttl": "3s"}, "work": "1s"}
    assert measure(lock, "failover")["forms"]["hung master"]["blocked_until_repaired"]


def test_tolerance_allows_for_a_round_trip_that_only_some_seeds_have():
    lock = {"servers": DURABLE, "lock": {"ttl": "30s", "watchdog": False, "request_timeout": "9s"}, "work": "15s"}
    assert measure(lock, "network delay")["tolerance"] <= 15 / 5


def test_promotion_can_fall_between_an_attempt_and_its_clean_up():
    lock = cluster("1s", replicas=1) | {"lock": {"protocol": "one-token-for-retries", "ttl": "30s"}, "work": "9s"}
    assert not measure(lock, "restart", status=(0, 1))["one_holder"]


def test_rival_can_enter_when_a_full_sync_ends_just_before_the_job():
    servers = {"n1": {"min_replicas_to_write": 1}, "n2": {"replica_of": "n1"}}
    lock = {"servers": servers, "lock": {"ttl": "10s", "watchdog": False}, "work": "5s"}
    assert not measure(lock, "power loss")["one_holder"]
    assert measure(lock | {"work": "4s"}, "power loss")["one_holder"]
