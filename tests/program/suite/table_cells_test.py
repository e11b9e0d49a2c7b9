"""The tolerances and the other figures in the table of `holdfast test`."""

import re

import pytest
from harness.program import LOCKS, holdfast, write
from harness.tables import FENCED, FIXED_LEASE, PLAIN, REPLICATED, measure, table, with_lock

pytestmark = pytest.mark.fixes(False)

WATCHDOG_DRIVER = str(LOCKS / "shared_state.py")


def assert_tolerates(lock, row, seconds):
    """The figure must be within 5 % of the arithmetic, and never above it."""
    measured = measure(lock, row)
    assert not measured["one_holder"]
    assert 0.95 * seconds <= measured["tolerance"] <= seconds, f"{measured} for {lock}"


def test_fixed_lease_tolerates_its_ttl_minus_the_job():
    for ttl in 6, 15, 30:
        for row in "pause", "server clock":
            assert_tolerates(with_lock(FIXED_LEASE, ttl=f"{ttl}s"), row, ttl - 5)
    assert_tolerates(FIXED_LEASE, "long work", 30)
    assert_tolerates(with_lock(FIXED_LEASE, driver="redis-py", ttl="10s"), "pause", 5)


def test_crash_blocks_for_longer_if_the_waiter_has_already_backed_off():
    # A waiter tries after 1.5, 3.1, 6.3 and 12.7 s. The key of a crash at 1.5 s expires at 7.5 s.
    lock = {"driver": str(LOCKS / "polling_lock.py"), "options": {"waiter": "backs-off"}, "ttl": "6s", "retry": "100ms"}
    assert measure({"servers": {"n1": {}}, "lock": lock, "work": "1s"}, "client crash")["blocked"] > 11


def test_watchdog_tolerates_its_ttl_minus_the_renewal_interval():
    for ttl in 1, 10:
        assert_tolerates(with_lock(FIXED_LEASE, watchdog=True, ttl=f"{ttl}s"), "pause", ttl * 2 / 3)

    driver = with_lock(FIXED_LEASE, driver=WATCHDOG_DRIVER, watchdog=True, ttl="3s")
    assert_tolerates(driver, "pause", 2.25)  # It renews after a quarter of the TTL.
    assert measure(with_lock(driver, options={"mistake": "renews-rarely"}), "pause")["tolerance"] < 1.5


@pytest.mark.drivers
def test_outage_ages_the_keys_of_a_lock_that_loads_its_script_on_each_master():
    # The grant may come 10 s late, and TCP can double an outage.
    lock = {"servers": {"n1": {}, "n2": {}, "n3": {}}, "lock": {"driver": "redlock4", "ttl": "30s"}, "work": "20s"}
    assert_tolerates(lock, "outage", 5)


def test_slow_polling_adds_no_tolerance():
    assert_tolerates(with_lock(FIXED_LEASE, retry="20s"), "pause", 25)


def test_reply_just_within_the_timeout_uses_up_the_lease():
    forms = measure(with_lock(FIXED_LEASE, ttl="10s") | {"work": "9s"}, "network delay")["forms"]
    assert 0.95 <= forms["slow link to Redis"]["tolerance"] <= 1
    assert 0.2 <= forms["all links slow"]["tolerance"] <= 1 / 3  # The grant, the read and the write are all late.


@pytest.mark.long
def test_tcp_halves_the_outage_that_a_client_without_a_timeout_tolerates():
    assert_tolerates(with_lock(FIXED_LEASE, driver="redis-py", ttl="4s") | {"work": "1s"}, "outage", 1.52)


def test_semaphore_is_measured_with_all_permits_in_use():
    semaphore = with_lock(PLAIN, protocol="semaphore", permits=3) | {"work": "2s"}
    assert_tolerates(semaphore, "pause", 8)
    assert measure(semaphore, "client crash")["blocked"] == pytest.approx(10, abs=0.5)


@pytest.mark.parametrize("fencing, data", [(False, "damaged"), (True, "protected")])
def test_holder_that_stops_on_a_loss_can_write_before_it_learns_of_the_loss(fencing, data):
    lock = {"servers": REPLICATED, "lock": {"ttl": "10s", "fencing": fencing}, "abort_on_loss": True}
    for row in "server clock", "power loss", "failover", "split brain":
        assert measure(lock, row)["data"] == data


@pytest.mark.parametrize("persistence, has_one_holder", [("aof_everysec", False), ("aof_always", True)])
def test_restart_during_an_fsync_loses_a_key_unless_each_write_is_synced(persistence, has_one_holder):
    row = measure(FIXED_LEASE | {"servers": {"n1": {"persistence": persistence}}}, "restart")
    assert row["one_holder"] == has_one_holder


def test_split_before_an_acquire_gives_two_holders():
    assert not measure(PLAIN | {"servers": REPLICATED}, "split brain")["one_holder"]


def test_dead_master_whose_failover_outlasts_the_job_gives_one_holder():
    servers = {"n1": {"sentinels": 3, "down_after": "4s"}, "n2": {"replica_of": "n1"}}
    for work, has_one_holder in ("1s", True), ("9s", False):
        row = measure(PLAIN | {"servers": servers, "work": work}, "failover")
        assert row["forms"]["all replicas lag"]["one_holder"] == has_one_holder


def test_rejected_release_leaves_the_lock_blocked_for_a_whole_ttl():
    assert measure(PLAIN, "outage")["blocked"] == pytest.approx(10, abs=0.3)


def test_jobs_that_the_resource_rejects_count_as_blocked_time():
    lock = FENCED | {"work": "1s"}
    assert measure(lock, "eviction")["blocked"] < 1
    assert measure(with_lock(lock, fencing_clock=False), "eviction")["blocked"] > 5


def test_bug_in_a_run_of_the_table_fails_the_test():
    assert measure(with_lock(PLAIN, protocol="bare-del"), "outage", status=1)["bug"]


def test_fault_without_an_effect_is_not_tested_and_meets_no_requirement():
    ping = [{"send": ["PING"]}]
    keyless = {"holdfast-protocol": 1, "name": "refuses", "claim": "none", "release": ping,
               "acquire": [{"send": ["GET", "$key"], "expect": "free"}]}
    row = measure(with_lock(PLAIN, protocol=keyless) | {"survives": {"eviction": True}}, "eviction", status=1)
    assert row["missed"] and not row["tested"]


def test_tables_side_by_side_tell_a_bare_del_from_a_correct_lock():
    write("bare-del.json", with_lock(PLAIN, protocol="bare-del"))
    write("correct.json", PLAIN)
    result = holdfast("test bare-del.json correct.json --row all", status=1)
    assert re.search(r"\n +bare-del.json: .* +correct.json: jobs of up to 5 s, TTL 10 s\n", result.output)
    assert re.search(r"\noutage +up to [\d.]+ s +data damaged +[\d.]+ s +bug +yes +[\d.]+ s\n", result.output)
    assert not any(row["bug"] for row in table(1).values())


def test_lock_that_refuses_callers_keeps_the_data_safe():
    # A holder that goes on after its loss would meet a rival once the old master has returned.
    lock = {"servers": REPLICATED, "lock": {"ttl": "2s", "replicas": 1}, "abort_on_loss": True}
    assert measure(lock, "failover")["data"] == "safe"


def test_ttl_that_leaves_no_room_for_a_probe_is_no_internal_error():
    write("mylock.json", FIXED_LEASE | {"lock": {"ttl": "100d"}})
    holdfast("test --row", "client crash", status=(0, 1))
