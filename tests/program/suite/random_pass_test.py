"""Random incidents correct the cells that the planned runs get wrong, and a baseline repeats them."""

import pytest
from harness.program import holdfast, read_json, run_scenario, write
from harness.tables import measure, record_rows

pytestmark = pytest.mark.fixes(False)

# After a restart, the replicas can finish their sync just as the lease ends.
SERVER = {"persistence": "aof_always"}
LOCK = {"servers": {"n1": SERVER, "r1": SERVER | {"replica_of": "n1"}, "r2": SERVER | {"replica_of": "n1"}},
        "lock": {"replicas": 1, "ttl": "10s", "retry": "0.5s"}, "work": "15s"}


def test_rare_harm_misses_the_requirement_and_is_the_evidence():
    row = measure(LOCK | {"survives": {"restart": True}}, "restart", status=1)
    assert row["missed"] and row["tolerance"] < 0.7 and row["data"] == "damaged"
    assert "two holders" in holdfast("run reports-out/test/mylock.evidence/restart-holders.json").text


def test_baseline_keeps_the_incident_when_the_row_gets_little_work():
    record_rows(LOCK, "restart")
    recorded = read_json("mylock.baseline.json")["rows"]["restart"]
    assert recorded["incidents"] and recorded["one_holder"] is not True

    slower = LOCK | {"network": {"latency": {"median": "240us", "p99": "1ms"}}, "survives": {"client crash": True}}
    assert measure(slower, "restart")["tolerance"] < 2


@pytest.mark.parametrize("incidents", [5, [0], ["a"], [1.5], [10**9]])
def test_invalid_incidents_are_an_error(incidents):
    record_rows(LOCK, "client crash")
    baseline = read_json("mylock.baseline.json")
    baseline["rows"]["client crash"]["incidents"] = incidents
    write("mylock.baseline.json", baseline)
    assert '"incidents" must be a list of numbers' in holdfast("test --row pause", status=2).text


def test_grant_of_a_master_that_is_replaced_during_the_acquire_does_not_count():
    def job(start):
        return [{"sleep": start}, {"acquire": "job", "wait": "60s", "on_failure": "retry"}, {"work": "1s"}, {"release": "job"}]

    master = {"sentinels": 1, "quorum": 1, "down_after": "3750ms", "failover_timeout": "10s"}
    run_scenario({"servers": {"n1": master, "r1": {"replica_of": "n1"}}, "abort_on_loss": True,
                  "lock": {"ttl": "5s", "retry": "50ms", "durable_nodes": False},
                  "clients": {"A": job("268ms"), "B": job("869ms")},
                  "faults": [{"crash": "n1", "at": "267ms", "restart_after": "4665ms", "power_loss": True}],
                  "expect": "no violation"}, "--seeds=500")
