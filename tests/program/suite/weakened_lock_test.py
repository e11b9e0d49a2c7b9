"""A lock that loses a protection, or gets a worse setting or a mistake, fails against its baseline."""

import shutil

import pytest
from harness.locks import ONE_SERVER
from harness.program import LOCKS, holdfast, read_json, write
from harness.tables import (DURABLE, FENCED, FIXED_LEASE, PLAIN, PROTECTED, assert_worse, measure, record, record_rows,
                            rows_that_are, table, with_lock)

pytestmark = pytest.mark.fixes(False)


def assert_guarded(edits, row, *phrases, lock=PROTECTED, options=None):
    record(lock)
    weaker = lock
    for old, new in edits.items():
        assert old in weaker
        weaker = weaker.replace(old, new)
    return assert_worse(weaker, row, *phrases, options=options)


def test_losing_fencing_fails():
    assert_guarded({'"fencing": true': '"fencing": false'}, "pause", "lock.fencing: true -> false")


def test_losing_fencing_of_reads_fails():
    assert_guarded({'"lock":': '"guarded": { "data": { "fencing": "writes" } }, "lock":'}, "pause",
                   'guarded.data.fencing: true -> "writes"')


def test_losing_wait_fails():
    assert_guarded({'"replicas": 1': '"replicas": 0'}, "split brain", "lock.replicas: 1 -> 0")


def test_losing_confirmed_renewals_fails():
    assert_guarded({'"replicas": 1': '"replicas": 1, "confirm_renewals": false'}, "split brain",
                   "lock.confirm_renewals: not set -> false")


def test_losing_watchdog_fails():
    assert_guarded({'"watchdog": true': '"watchdog": false', '"work": "5s"': '"work": "2s"'}, "pause",
                   "lock.watchdog: true -> false")


def test_losing_abort_on_loss_fails():
    assert_guarded({'"abort_on_loss": true': '"abort_on_loss": false'}, "outage", "abort_on_loss: true -> false")


@pytest.mark.long
def test_losing_fsync_fails():
    # Tokens from the clock would protect the data even if the counter is lost.
    counter = PROTECTED.replace('"fencing": true', '"fencing": true, "fencing_clock": false')
    assert_guarded({"aof_always": "aof_everysec"}, "power loss", '"aof_always" -> "aof_everysec"', lock=counter)


def test_losing_wait_with_a_slow_failover_fails():
    assert_guarded({'"replicas": 1': '"replicas": 0', '"down_after": "2s"': '"down_after": "30s"'},
                   "split brain", "lock.replicas: 1 -> 0", 'down_after: "2s" -> "30s"')


def test_much_shorter_ttl_with_a_watchdog_is_a_trade_off_that_fails():
    lock = {"servers": DURABLE, "lock": {"ttl": "10s"}}
    record_rows(lock, "pause", "client crash")
    assert_worse(with_lock(lock, ttl="1s"), "pause", "This is a trade-off", options=["--row=pause", "--row=client crash"])
    assert "client crash" in rows_that_are("better")


def test_longer_ttl_does_not_hide_a_lost_protection():
    lock = {"servers": ONE_SERVER, "lock": {"ttl": "1s"}, "work": "15s"}
    record_rows(lock | {"abort_on_loss": True}, "outage")
    assert_worse(with_lock(lock, ttl="5s"), "outage")


def test_much_longer_ttl_fails():
    record_rows(FIXED_LEASE, "client crash")
    assert_worse(with_lock(FIXED_LEASE, ttl="30m"), "client crash")


def test_much_longer_retry_delay_of_a_polling_lock_fails():
    record_rows(with_lock(FIXED_LEASE, wake="poll"), "no fault")
    assert_worse(with_lock(FIXED_LEASE, wake="poll", retry="5s"), "no fault")


def test_slower_failover_fails():
    record(PROTECTED)
    assert_worse(PROTECTED.replace('"down_after": "2s"', '"down_after": "30s"'), "failover")
    assert table()["failover"]["blocked"] > 30


def test_fencing_counter_that_can_be_lost_fails():
    record_rows(FENCED | {"abort_on_loss": True}, "eviction")
    assert_worse(with_lock(FENCED, fencing_clock=False) | {"abort_on_loss": True}, "eviction")


@pytest.mark.long
def test_removing_wait_fails_although_the_holder_stops_on_a_loss():
    servers = DURABLE | {"n2": {"persistence": "aof_always", "replica_of": "n1"}}
    lock = {"servers": servers, "lock": {"ttl": "30s", "replicas": 1}, "abort_on_loss": True}
    record(lock)
    assert_worse(with_lock(lock, replicas=0), "split brain", options=["--row", "all"])
    assert "failover" in rows_that_are("worse")


TWO_REPLICAS = DURABLE | {name: {"persistence": "aof_always", "replica_of": "n1"} for name in ("n2", "n3")}
SENTINEL = {"n1": {"sentinels": 3, "down_after": "1s"}, "n2": {"replica_of": "n1"}}


def with_master(servers, **settings):
    return servers | {"n1": servers["n1"] | settings}


@pytest.mark.parametrize("servers", [
    TWO_REPLICAS, pytest.param(with_master(TWO_REPLICAS, sentinels=3, down_after="1s"), marks=pytest.mark.long)],
    ids=["operator", "Sentinel"])
@pytest.mark.parametrize("replicas", [2, 1])
def test_waiting_for_one_replica_less_fails(servers, replicas):
    lock = {"servers": servers, "lock": {"ttl": "10s", "watchdog": False, "replicas": replicas}, "work": "8s"}
    record_rows(lock, "failover", "split brain")
    write("mylock.json", with_lock(lock, replicas=replicas - 1))
    holdfast("test --row failover --row", "split brain", status=1)
    assert any(form["change"] == "worse" and not form["one_holder"]
               for row in table().values() for form in row["forms"].values())


def test_expiry_by_the_clients_wall_clock_fails():
    record_rows(PLAIN | {"work": "3s"}, "client clock")
    assert_worse(with_lock(PLAIN, protocol="pxat-client-clock") | {"work": "3s"}, "client clock", "yes -> up to 6.9 s")


@pytest.mark.long
def test_redlock_on_fewer_servers_fails():
    def redlock(count):
        # A holder with a bare majority loses the lock with one server, so it must stop then.
        return {"servers": {f"n{i}": {} for i in range(count)}, "lock": {"algorithm": "redlock", "ttl": "2s"}, "abort_on_loss": True}

    record(redlock(5))
    assert_worse(redlock(3), "minority outage", "up to 2 servers -> up to 1 server")
    assert_worse(redlock(3) | {"survives": {"minority outage": True}, "max_blocked": "1m"}, "minority outage")
    measure(redlock(3) | {"survives": {"minority outage": 1}}, "minority outage")


@pytest.mark.parametrize("setting", [{"quorum": 3}, {"sentinels": 1}], ids=["quorum of 3", "one Sentinel"])
def test_sentinels_that_need_the_masters_machine_fail(setting):
    lock = PLAIN | {"servers": SENTINEL}
    record_rows(lock, "failover")
    assert_worse(lock | {"servers": with_master(SENTINEL, **setting)}, "failover", "-> until repaired",
                 "no replica has taken over", "Sentinel lacks s1")


def record_correct_twin(name):
    """Returns the lock file of the broken twin."""
    shutil.copy(LOCKS / f"worse_rows/{name}.py", ".")
    twin = read_json(LOCKS / f"worse_rows/{name}.json")
    record(twin)
    return with_lock(twin, options={"broken": True})


def assert_separates_twins(name, row):
    assert_worse(record_correct_twin(name), row, "lock.options.broken: false -> true")


@pytest.mark.long
def test_lock_that_takes_its_own_key_for_a_rivals_is_worse():
    assert_separates_twins("own_key", "dropped reply")
    assert table()["dropped reply"]["blocked"] == pytest.approx(5, abs=0.5)  # The TTL.


@pytest.mark.long
def test_missed_wake_up():
    assert_separates_twins("missed_wake_up", "pause")


@pytest.mark.long
def test_redlock_that_cleans_up_where_it_was_granted():
    assert_separates_twins("redlock_cleans_granted", "dropped reply")


@pytest.mark.long
def test_redlock_that_cleans_up_the_first_masters():
    assert_separates_twins("redlock_cleans_first", "dropped reply")


@pytest.mark.long
def test_failed_try_that_keeps_its_first_key_is_a_bug_too():
    write("mylock.json", record_correct_twin("two_keys"))
    result = holdfast("test mylock.json --max-faults 0", status=1)
    assert "progress" in result.bugs  # It needs no fault, so nothing excuses it.
    holdfast("test mylock.json --row", "no fault", status=1)
    assert "no fault" in rows_that_are("worse")
