"""Each row is the whole incident that its name says, as an operator would write it in a scenario."""

import pytest
from harness.program import ROOT, holdfast, read, read_json, write
from harness.tables import DURABLE, FIXED_LEASE, PLAIN, REPLICATED, measure, with_lock

pytestmark = pytest.mark.fixes(False)


def job(start, work):
    return [{"sleep": start}, {"acquire": "job", "wait": "60s"}, {"read": "data"}, {"work": work},
            {"write": "data", "add": 1}, {"release": "job"}]


CUT_OFF = ({"servers": DURABLE, "lock": {"ttl": "10s"}, "work": "5s", "abort_on_loss": True},
           {"partition": [["A"], ["n1", "guarded"]], "at": "5500ms", "for": "15s"})
SLOW_RESTART = ({"servers": DURABLE, "lock": {"ttl": "10s"}, "work": "20s"}, {"crash": "n1", "at": "4s", "restart_after": "8s"})
PLANNED = ({"servers": {"n1": {"sentinels": 3}, "n2": {"replica_of": "n1"}}, "lock": {"driver": "redis-py", "ttl": "30s"},
            "work": "10s"}, {"failover": "s1", "at": "500ms"})


def assert_damages_data(lock, fault, *options):
    write("mylock.json", lock)
    write("incident.json", {"lock_file": "mylock.json", "clients": {"A": job("1s", lock["work"]), "B": job("3s", "1s")},
                            "faults": [fault], "expect": "two holders and a stale write", "seeds": 2})
    holdfast("run incident.json", *options)


def test_partition_and_delay_also_hit_the_link_to_the_resource():
    assert_damages_data(*CUT_OFF)
    for name in "partition", "network delay":
        row = measure(CUT_OFF[0] | {"survives": {name: True}}, name, status=1)
        assert row["data"] == "damaged" and 0 < row["tolerance"] < 15
    assert measure(CUT_OFF[0], "outage")["one_holder"]  # The holder stops, and no write is under way.


def test_size_of_a_restart_is_its_downtime():
    assert_damages_data(*SLOW_RESTART)
    for name in "restart", "power loss":
        assert 5 < measure(SLOW_RESTART[0], name)["tolerance"] < 20 / 3  # The TTL, less one renewal interval.
    measure(SLOW_RESTART[0] | {"survives": {"restart": "5s"}}, "restart")


@pytest.mark.long
def test_failover_can_be_planned():
    assert_damages_data(*PLANNED)
    forms = measure(PLANNED[0] | {"survives": {"failover": True}}, "failover", status=1)["forms"]
    assert forms["planned failover"]["data"] == "damaged"
    assert forms["all replicas lag"]["one_holder"]  # The job ends before Sentinel notices a dead master.


@pytest.mark.long
@pytest.mark.live
@pytest.mark.parametrize("incident", [CUT_OFF, SLOW_RESTART, PLANNED], ids=["partition", "restart", "planned failover"])
def test_incident_damages_data_on_real_redis(incident):
    assert_damages_data(*incident, "--world", "live")


def test_stopped_clock_is_a_pause():
    assert measure(PLAIN | {"work": "3s"}, "pause")["forms"]["stopped clock"]["tolerance"] == pytest.approx(7, abs=0.15)
    assert measure(PLAIN | {"work": "3s"}, "client clock")["one_holder"]


def test_promoted_replica_may_be_the_one_that_lags():
    servers = REPLICATED | {"n3": {"replica_of": "n1"}}
    row = measure(with_lock(FIXED_LEASE, replicas=1) | {"servers": servers, "work": "8s"}, "failover")
    assert row["forms"]["all replicas lag"]["one_holder"] and not row["forms"]["some replicas lag"]["one_holder"]
    assert row["blocked"] is not None  # The other replica follows, so WAIT succeeds again.


def test_cell_claims_no_job_that_was_stopped():
    lock = FIXED_LEASE | {"abort_on_loss": True}
    row = measure(lock, "long work")
    assert row["one_holder"] and 29 < row["tolerance"] < 30 < row["largest"]
    measure(lock | {"survives": {"long work": True}}, "long work", status=1)
    measure(lock | {"survives": {"long work": "25s"}}, "long work")


def test_lock_that_recovers_after_a_repair_is_not_blocked_for_ever():
    without_spare = measure(with_lock(FIXED_LEASE, replicas=1) | {"servers": REPLICATED}, "failover")
    assert without_spare["blocked"] is None and without_spare["blocked_until_repaired"]

    # The new master keeps a key without a TTL, whose release it has missed.
    write("mylock.json", with_lock(PLAIN, protocol="setnx-only") | {"servers": REPLICATED})
    holdfast("test --row failover", status=(0, 1))
    row = read_json("reports-out/test/findings.json")["searches"][0]["table"][0]
    assert row["blocked"] is None and not row["blocked_until_repaired"]


def test_caller_that_gives_up_early_does_not_make_a_lock_blocked_for_ever():
    servers = {"n1": {"sentinels": 3, "down_after": "5s"}, "n2": {"replica_of": "n1"}}
    assert 20 < measure({"servers": servers, "lock": {"ttl": "10s", "replicas": 1}, "work": "1s"}, "restart")["blocked"] < 60


@pytest.mark.parametrize("master, lock, work", [({}, {"replicas": 1}, "45s"), ({"min_replicas_to_write": 1}, {}, "15s")])
def test_lock_that_is_safe_only_while_it_is_blocked_has_two_holders(master, lock, work):
    servers = {"n1": master, "n2": master | {"replica_of": "n1"}}
    row = measure({"servers": servers, "lock": lock | {"ttl": "10s"}, "work": work}, "failover")
    assert row["blocked_until_repaired"] and not row["forms"]["dead master"]["one_holder"]


def test_replica_of_a_redlock_master_can_miss_the_key_of_a_bare_majority():
    servers = {name: {} for name in ("n1", "n2", "n3")} | {"r1": {"replica_of": "n1"}}
    lock = {"servers": servers, "lock": {"algorithm": "redlock", "ttl": "1s", "watchdog": False}, "work": "500ms"}
    assert not measure(lock, "failover")["one_holder"]


@pytest.mark.parametrize("fencing", [True, False])
def test_lock_may_remove_its_key_while_the_holder_waits_for_its_last_write(fencing):
    servers = {"n1": {"sentinels": 3}, "n2": {"replica_of": "n1"}, "n3": {"replica_of": "n1"}}
    lock = {"servers": servers, "lock": {"ttl": "3s", "fencing": fencing, "replicas": 1}, "work": "5s", "abort_on_loss": True}
    assert measure(lock, "network delay")["tolerance"] < 0.6  # The lock's timeout.


@pytest.mark.parametrize("aborts", [True, False])
def test_only_a_job_that_stops_on_a_loss_asks_whether_it_holds_the_lock(aborts):
    measure({"servers": DURABLE, "lock": {"driver": "redis-py", "ttl": "2s"}, "work": "1s", "abort_on_loss": aborts}, "pause")
    assert ("check_held" in read("reports-out/test/mylock.evidence/pause.json")) == aborts


@pytest.mark.long
@pytest.mark.parametrize("replicas, is_safe", [(1, False), (3, True)])
def test_takeover_can_promote_the_replica_that_wait_did_not_cover(replicas, is_safe):
    servers = {"n1": {}, "n2": {}, "n3": {}} | {f"r{i}": {"replica_of": "n1"} for i in range(3)}
    lock = {"servers": servers, "cluster": {"node_timeout": "5s"}, "work": "1s",
            "lock": {"ttl": "5s", "watchdog": False, "replicas": replicas}}
    assert measure(lock, "failover")["forms"]["forced failover"]["one_holder"] == is_safe


def test_outage_lasts_for_a_failover_even_if_the_ttl_is_short():
    servers = {"n1": {"sentinels": 3, "down_after": "4s"}, "n2": {"replica_of": "n1"}}
    row = measure({"servers": servers, "lock": {"protocol": "set-nx-px", "ttl": "1s"}, "work": "500ms"}, "outage")
    assert row["largest"] > 4 and row["forms"]["Redis hangs"]["blocked"] > 4


@pytest.mark.parametrize("timeout, has_one_holder", [("50ms", True), ("2.5s", False), ("20s", False)])
def test_waiting_for_a_hung_minority_can_use_up_the_lease(timeout, has_one_holder):
    asks_in_turn = read_json(ROOT / "scenarios/protocols/redlock-wall-clock.json") | {"claim": "deadline"}
    lock = {"servers": {"n1": {}, "n2": {}, "n3": {}}, "work": "1s",
            "lock": {"protocol": asks_in_turn, "ttl": "3s", "request_timeout": timeout}}
    assert measure(lock, "minority outage")["one_holder"] == has_one_holder
