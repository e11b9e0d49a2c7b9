"""What "survives" and "max_blocked" require of the table, and the fixes for a missed requirement."""

import re
import shlex
from pathlib import Path

import pytest
from harness.program import holdfast, read, write
from harness.tables import BASELINE, FENCED, FIXED_LEASE, PLAIN, REPLICATED, measure, record, table, with_lock


@pytest.mark.fixes(False)
def test_size_is_tried_exactly():
    measure(FIXED_LEASE | {"survives": {"pause": "24.95s"}}, "pause")
    measure(FIXED_LEASE | {"survives": {"pause": "25.05s"}}, "pause", status=1)


@pytest.mark.fixes(False)
def test_fencing_survives_any_pause_but_only_if_it_covers_reads():
    lock = FENCED | {"survives": {"pause": "1m"}}
    assert measure(lock, "pause")["largest"] == 60
    measure(lock | {"guarded": {"data": {"fencing": "writes"}}}, "pause", status=1)


@pytest.mark.fixes(False)
def test_long_work_must_finish():
    lock = FIXED_LEASE | {"survives": {"long work": "40s"}}
    measure(with_lock(lock, watchdog=True), "long work")
    measure(lock | {"abort_on_loss": True}, "long work", status=1)
    measure(with_lock(lock, fencing=True), "long work", status=1)


@pytest.mark.fixes(False)
def test_update_cannot_accept_a_missed_requirement():
    write("mylock.json", PLAIN | {"survives": {"power loss": True}})
    holdfast("test --update", status=1)
    assert not Path(BASELINE).exists()


@pytest.mark.fixes(False)
def test_requirement_replaces_the_baseline_as_the_limit():
    record(FIXED_LEASE | {"survives": {"pause": "10s"}, "max_blocked": "1m"})
    for row, ttl, status in [("pause", "20s", 0), ("pause", "14s", 1), ("server clock", "20s", 1),
                             ("all", "50s", 0), ("client crash", "61s", 1)]:
        holdfast("test --row", row, "--set", f"lock.ttl={ttl}", status=status)


def assert_fixed(lock, row, setting):
    """Expects a missed requirement, and a fix with this setting that makes the whole table pass."""
    fix, = (fix["options"] for fix in measure(lock, row, status=1)["fixes"] if setting in fix["options"])
    holdfast("test --row all", *shlex.split(fix))


@pytest.mark.long
def test_fixes_are_tested():
    assert_fixed(FIXED_LEASE | {"work": "40s"}, "no fault", "lock.ttl")
    assert_fixed(FIXED_LEASE | {"survives": {"pause": "40s"}}, "pause", "lock.ttl")
    assert_fixed(FIXED_LEASE | {"survives": {"eviction": True}}, "eviction", "lock.fencing")
    assert_fixed(PLAIN | {"survives": {"power loss": True}}, "power loss", "aof_always")
    assert_fixed(FIXED_LEASE | {"servers": REPLICATED, "survives": {"failover": True}}, "failover", "lock.replicas")
    assert_fixed(FIXED_LEASE | {"max_blocked": "4s"}, "client crash", "lock.watchdog")


def test_fix_must_not_break_another_requirement():
    lock = with_lock(PLAIN, protocol="semaphore", permits=2)  # No check of the store can help a semaphore.
    write("mylock.json", lock | {"work": "5s", "survives": {"pause": "8s"}, "max_blocked": {"client crash": "12s"}})
    result = holdfast("test --row pause", status=1)
    assert not table()["pause"]["fixes"]
    assert re.search(r"With --set lock.ttl=\S+ this one is met, but the lock is blocked for too long in the row", result.text)


def test_ttl_that_is_too_short_for_another_row_comes_with_a_version_check():
    lock = PLAIN | {"work": "1s", "survives": {"pause": "8s"}, "max_blocked": {"client crash": "6s"}}
    fix, = measure(lock, "client crash", status=1)["fixes"]
    assert re.fullmatch(r"--set guarded.data.protection=version --set lock.ttl=5\S+", fix["options"]) and not fix["still_fails"]


def test_fix_names_the_cells_that_it_makes_less_safe():
    fix, = measure(PLAIN | {"work": "2s", "max_blocked": {"client crash": "6s"}}, "client crash", status=1)["fixes"]
    assert "lock.ttl=5" in fix["options"]
    assert re.search(r"Less safe in .*pause.* \(up to 7.9 s -> 3.\d+ s\)", fix["price"])


@pytest.mark.long
def test_fencing_comes_first_and_wait_for_the_only_replica_has_its_price():
    servers = {"n1": {"sentinels": 3, "down_after": "5s"}, "n2": {"replica_of": "n1"}}
    lock = {"servers": servers, "lock": {"ttl": "10s"}, "work": "20s", "survives": {"failover": True}}
    fencing, wait = measure(lock, "failover", status=1)["fixes"]
    assert "lock.fencing=true" in fencing["options"] and "No cell of the table gets worse" in fencing["price"]
    assert "lock.replicas=1" in wait["options"]
    assert "-> until repaired" in wait["price"]


def test_lock_without_a_helpful_setting_is_told_to_protect_its_resource():
    write("mylock.json", PLAIN | {"survives": {"eviction": True}})
    result = holdfast("test --row eviction", status=1)
    assert "holdfast test mylock.json --out reports-out/replay --row eviction --set guarded.data.protection=version" in result.text
    for report in result.text, read("reports-out/test/mylock.eviction.html"):
        assert "Make each write compare the version that was read" in report and "Not tested" not in report


def test_limit_that_names_a_row_leaves_the_others_alone():
    lock = {"servers": REPLICATED, "lock": {"ttl": "4s", "replicas": 1}, "work": "2s"}
    write("mylock.json", lock | {"max_blocked": "5s"})
    result = holdfast("test --row failover", status=1)
    assert "too few replicas confirm WAIT; n1 is down" in result.text and '"max_blocked": { "ROW"' in result.text
    assert not table()["failover"]["fixes"]

    write("mylock.json", lock | {"max_blocked": {"client crash": "5s"}})
    holdfast("test --row failover --row", "client crash")
    measure(lock | {"max_blocked": {"client crash": "100ms"}}, "client crash", status=1)


def test_size_of_a_minority_outage_is_a_number_of_servers():
    lock = {"servers": {name: {} for name in "vwxyz"}, "lock": {"algorithm": "redlock", "ttl": "1s", "watchdog": False}}
    assert measure(lock | {"survives": {"minority outage": 2}}, "minority outage")["servers"] == 2
    write("mylock.json", lock | {"survives": {"minority outage": 3}})
    assert "a minority of 5 masters is at most 2" in holdfast("test", status=2).text


@pytest.mark.parametrize("key, value, advice", [
    ("survives", {"puase": "1s"}, '"pause"'), ("survives", {"failover": True}, "add the replica"),
    ("survives", {"eviction": "1s"}, "true"), ("survives", {"pause": 2}, '"2s"'),
    ("max_blocked", {"client crush": "1s"}, '"client crash"'), ("max_blocked", {}, "names no row")])
def test_requirement_that_cannot_be_checked_is_one_error(key, value, advice):
    write("mylock.json", PLAIN | {key: value})
    assert re.search(rf"\Amylock.json:1:\d+: .*{advice}.*\n\Z", holdfast("test", status=2).output)


@pytest.mark.fixes(False)
def test_unfinished_job_does_not_hide_another_missed_row():
    write("mylock.json", {"servers": {"n1": {}}, "lock": {"ttl": "1s", "max_hold": "1s"}, "abort_on_loss": True, "work": "3s",
                          "survives": {"eviction": True}})
    assert re.findall("MISSED: (.*)", holdfast("test --row eviction", status=1).output) == ["no fault", "eviction"]


def test_fix_for_one_of_two_requirements_says_which_one_remains():
    write("mylock.json", with_lock(FENCED, fencing=False) | {"survives": {"eviction": True}, "max_blocked": {"eviction": "1us"}})
    result = holdfast("test --row eviction", status=1)
    assert "lock.fencing=true" in table()["eviction"]["fixes"][0]["options"]
    assert 'No tested setting of this lock also meets "max_blocked".' in result.text


@pytest.mark.fixes(False)
def test_fault_that_cannot_happen_comes_with_the_missing_server():
    write("lock.json", PLAIN | {"survives": {"failover": True}})
    replica = re.search(r'as in ("n1-replica": \{.*?\})', holdfast("test", status=2).text)[1]
    write("lock.json", read("lock.json").replace('"servers": {', '"servers": {' + replica + ","))
    assert "MISSED: failover" in holdfast("test --row failover", status=1).text


def test_test_of_some_rows_names_the_requirements_that_it_has_not_checked():
    write("mylock.json", PLAIN | {"work": "1s", "survives": {"pause": "1s", "client clock": True}})
    assert "The requirements were not fully checked for client clock." in holdfast("test --row pause").text
    assert "**passed** mylock: The search for bugs was skipped" in read("reports-out/test/report.md")
    assert "The lock meets the file's requirements." in holdfast("test --row pause --row", "client clock").text
