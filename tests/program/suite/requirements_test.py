"""What "survives" and "max_blocked" require of the table, and the fixes for a missed requirement."""

import re
import shlex
from pathlib import Path

import pytest
from harness.program import holdfast, write
from harness.tables import BASELINE, FENCED, FIXED_LEASE, PLAIN, REPLICATED, measure, record, with_lock


def test_size_is_tried_exactly():
    measure(FIXED_LEASE | {"survives": {"pause": "24.95s"}}, "pause")
    measure(FIXED_LEASE | {"survives": {"pause": "25.05s"}}, "pause", status=1)


def test_fencing_survives_any_pause_but_only_if_it_covers_reads():
    lock = FENCED | {"survives": {"pause": "1m"}}
    assert measure(lock, "pause")["largest"] == 60
    measure(lock | {"guarded": {"data": {"fencing": "writes"}}}, "pause", status=1)


def test_long_work_must_finish():
    lock = FIXED_LEASE | {"survives": {"long work": "40s"}}
    measure(with_lock(lock, watchdog=True), "long work")
    measure(lock | {"abort_on_loss": True}, "long work", status=1)
    measure(with_lock(lock, fencing=True), "long work", status=1)


def test_update_cannot_accept_a_missed_requirement():
    write("mylock.json", PLAIN | {"survives": {"power loss": True}})
    holdfast("test --update", status=1)
    assert not Path(BASELINE).exists()


def test_requirement_replaces_the_baseline_as_the_limit():
    record(FIXED_LEASE | {"survives": {"pause": "10s"}, "max_blocked": "1m"})
    for row, ttl, status in [("pause", "20s", 0), ("pause", "14s", 1), ("server clock", "20s", 1),
                             ("all", "50s", 0), ("client crash", "61s", 1)]:
        holdfast("test --row", row, "--set", f"lock.ttl={ttl}", status=status)


def assert_fixed(lock, row, setting):
    """Expects a missed requirement, and a fix with this setting that makes the whole table pass."""
    fix = measure(lock, row, status=1)["fix"]
    assert setting in fix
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
    lock = PLAIN | {"work": "5s", "survives": {"pause": "8s"}, "max_blocked": "12s"}
    assert measure(lock, "pause", status=1)["fix"] == ""


@pytest.mark.parametrize("survives, advice",
                         [({"puase": "1s"}, '"pause"'), ({"failover": True}, "remove it"), ({"restart": "1s"}, "true")])
def test_requirement_that_cannot_be_checked_is_one_error(survives, advice):
    write("mylock.json", PLAIN | {"survives": survives})
    assert re.search(rf"\Amylock.json:1:\d+: .*{advice}.*\n\Z", holdfast("test", status=2).output)
