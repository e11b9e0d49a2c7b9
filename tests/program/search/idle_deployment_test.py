"""A test that skips heartbeats, scans and refused calls reports what one without any shortcut reports."""

import os
import re
import sys
from pathlib import Path

import pytest
from harness.locks import ONE_SERVER, SET, THREE_MASTERS, driver, protocol
from harness.program import ANY_VERDICT, enter_new_folder, holdfast, read_json, write
from harness.tables import table

sys.path.append(str(Path(__file__).resolve().parents[2] / "audits/table"))
from lock_files import draw_lock_file, parse_duration  # noqa: E402

pytestmark = pytest.mark.fixes(False)

SENTINEL = {"n1": {"sentinels": 3, "down_after": "1s"}, "n2": {"replica_of": "n1"}}
CLUSTER = {"servers": THREE_MASTERS | {f"r{name}": {"replica_of": name} for name in THREE_MASTERS},
           "cluster": {"node_timeout": "1s"}}
# Of the audit's files, these kinds have Sentinel or Cluster, a protocol on any servers, or a driver.
GENERATED = [number for number in range(9400, 9440) if number % 10 in (2, 3, 7, 8, 9)]


def results(file, *options):
    """Returns the verdict, the blocked times and the work of a test."""
    enter_new_folder()
    write("lock.json", file)
    result = holdfast("test lock.json --jobs=1", *options, status=ANY_VERDICT, env=os.environ | {"HOLDFAST_COUNT_WORK": "1"})
    rows = {row["row"]: row for row in read_json("reports-out/test/findings.json")["searches"][0].get("table") or []}
    cells = {name: [row.get(cell) for cell in ("one_holder", "tolerance", "data", "bug")] for name, row in rows.items()}
    findings = {one["id"] for one in result.findings if one["label"] != "design limit"}
    events, steps = re.search(r"^work: \d+ simulations, (\d+) events, (\d+) steps$", result.output, re.M).groups()
    return ((result.status, findings, cells), {name: row.get("blocked") for name, row in rows.items()},
            {"events": int(events), "steps": int(steps)})


def compare(file, *options):
    """Tests the lock file both ways. Returns its verdict, and the share of each kind of work that remains."""
    verdict, blocked, work = results(file, *options)
    exact_verdict, exactly_blocked, exact_work = results(file, *options, "--every-poll")
    assert verdict == exact_verdict
    poll_and_rounding = parse_duration(file["lock"].get("retry", "200ms")) + 0.11
    assert blocked == pytest.approx(exactly_blocked, abs=poll_and_rounding)
    return verdict, {kind: work[kind] / max(exact_work[kind], 1) for kind in work}


@pytest.mark.parametrize("deployment", [{"servers": SENTINEL}, CLUSTER], ids=["sentinel", "cluster"])
def test_heartbeats_stop_during_a_long_job(deployment):
    file = deployment | {"lock": {"protocol": "set-nx-px", "ttl": "10s", "retry": "1s"}, "work": "5s"}
    compare(file, "--row=pause")
    _, share = compare(file, "--row=long work")
    assert share["events"] < 0.75


@pytest.mark.parametrize("deployment", [{"servers": SENTINEL}, CLUSTER], ids=["sentinel", "cluster"])
def test_failover_has_the_luck_of_its_seed(deployment):
    file = deployment | {"lock": {"protocol": "set-nx-px", "ttl": "4s", "retry": "500ms"}, "work": "2s"}
    assert results(file, "--row=failover")[:2] == results(file, "--row=failover", "--every-poll")[:2]


def test_failover_that_a_client_causes_is_not_slept_through():
    def has_one_holder(pause):
        # The pause outlasts `down_after`, and the replica is promoted before it gets the key.
        stall = {"send": ["CLIENT", "PAUSE", pause]}
        file = {"servers": SENTINEL, "network": {"replication_lag": "5s"}, "work": "8s",
                "lock": protocol(acquire=[SET, stall]) | {"ttl": "20s", "retry": "1s", "request_timeout": "500ms"}}
        (_, _, cells), _ = compare(file, "--row=no fault")
        return cells["no fault"][0]

    assert has_one_holder("1")
    assert not has_one_holder("4000")


@pytest.mark.long
def test_driver_sleeps_through_its_pings():
    file = {"servers": ONE_SERVER, "lock": driver("pinging_lock", watchdog=True) | {"ttl": "30s", "retry": "1s"}, "work": "45s"}
    compare(file, "--row=dropped reply")
    assert results(file, "--budget=2runs")[2]["steps"] < 12_000  # Most of them are for the plan's long runs.


@pytest.mark.long
def test_waiter_sleeps_while_its_connections_are_refused():
    servers = SENTINEL | {"n1": {"sentinels": 3, "down_after": "20s"}}
    _, share = compare({"servers": servers, "lock": {"driver": "redis-py", "ttl": "10s"}, "work": "2s"}, "--row=failover")
    assert share["steps"] < 0.6


@pytest.mark.long
def test_waiter_that_counts_its_errors_keeps_its_blocked_time():
    lock = driver("pinging_lock", watchdog=True, most_errors=60) | {"ttl": "10s", "retry": "100ms"}
    compare({"servers": ONE_SERVER, "lock": lock, "work": "2s"}, "--row=outage")
    assert table()["outage"]["blocked"] > 10


@pytest.mark.long
@pytest.mark.parametrize("number", GENERATED)
def test_generated_lock_file_has_the_same_verdict_and_table(number):
    compare(draw_lock_file(number))
