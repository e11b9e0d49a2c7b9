"""Audits a few tables, and checks that the audit refutes false ones."""

from pathlib import Path

import pytest
from audit import Audit
from catalogue import EXCEPTIONS, PATHS, Incident, audit_scenario, read_scenario
from harness.program import PROGRAM, write
from lock_files import KINDS, draw_lock_file


def audit_of(file, name="lock.json"):
    write(name, file)
    return Audit(PROGRAM, Path.cwd() / name, Path.cwd())


# The first driver has a fixed lease, and the second a watchdog.
@pytest.mark.parametrize("kind, nth, scenarios", [
    ("one server", 0, 12), ("replicas", 0, 12), ("semaphore", 0, 12), ("protocol", 0, 12), ("driver", 0, 6),
    *(pytest.param(kind, nth, 6, marks=pytest.mark.long)
      for kind, nth in [("sentinel", 0), ("cluster", 0), ("redlock", 0), ("driver", 1)])])
def test_table_withstands_attacks(kind, nth, scenarios):
    number = KINDS.index(kind) + nth * len(KINDS)
    audit = audit_of(draw_lock_file(number), f"lock-{number}.json")  # The name selects the attacks.
    audit.attack(*audit.record_table(["pause", "client crash"] if kind == "driver" else ("all",)), scenarios)
    assert not audit.refuted, f"to keep the evidence, run audit.py {PROGRAM} --first {number} --count 1"
    assert audit.counts["effective"] > audit.counts["attacks"] / 2


def check(name, column, doctor, **settings):
    """Checks that a row stands as recorded, and that `column` is refuted after the changes of `doctor`."""
    audit = audit_of({"servers": {"n1": {}}, "lock": {"ttl": "10s", "watchdog": False} | settings, "work": "5s"})
    lock, table = audit.record_table([name])
    row = next(row for row in table if row["row"] == name)
    audit.attack(lock, [row])
    assert not audit.refuted
    audit.attack(lock, [row | doctor(row)])
    assert (name, column) in audit.refuted


def test_rival_a_quarter_ttl_late_is_refuted():
    check("pause", "one holder", lambda row: {"tolerance": row["tolerance"] + 2.5})


def test_tolerance_a_tenth_too_high_is_refuted():
    for name in ("pause", "server clock"):
        for watchdog in (False, True):
            check(name, "one holder", lambda row: {"tolerance": 1.1 * row["tolerance"]}, watchdog=watchdog)


def test_false_one_holder_is_refuted():
    check("power loss", "one holder", lambda row: {"one_holder": True, "tolerance": row["largest"]})


def test_false_safe_data_is_refuted():
    check("eviction", "data", lambda row: {"data": "safe"})


def test_halved_blocked_time_is_refuted():
    check("client crash", "blocked", lambda row: {"blocked": row["blocked"] / 2})


def test_false_recovery_after_repair_is_refuted():
    check("client crash", "blocked", lambda row: {"blocked_until_repaired": True}, protocol="setnx-only")


@pytest.mark.long
@pytest.mark.parametrize("number, row", [
    (1005, "restart"), (1028, "split brain"), (1037, "failover"), (1051, "split brain"),
    (1088, "power loss"), (1154, "outage"), (1163, "server clock"), (1165, "power loss"), (1198, "network delay"),
    (2015, "pause"), (2088, "network delay"), (3027, "server clock"), (4036, "split brain"),
    (4077, "power loss"), (4093, "outage"), (6000, "partition"), (6010, "network delay"), (6017, "outage"),
    (7001, "failover"), (7002, "restart"), (7032, "network delay"), (7046, "split brain"), (8037, "partition"),
    (8044, "partition"), (8063, "failover"), (8065, "partition"), (8067, "partition"), (8069, "partition"),
    (8103, "power loss"), (8116, "network delay"), (8127, "failover"), (8133, "network delay"),
    (6013, "restart"), (8058, "restart"), (8058, "power loss"), (8127, "power loss"), (8129, "failover"), (8148, "failover"),
    (9001, "network delay"), (9017, "outage"), (9022, "restart"), (9022, "failover"), (9022, "split brain"),
    (9033, "network delay"), (9042, "server clock"), (9052, "partition"), (9136, "network delay"),
    (9077, "power loss"), (9106, "restart"), (9106, "power loss"), (9130, "partition"), (9130, "outage")])
def test_cell_that_was_once_refuted_stands(number, row):
    audit = audit_of(draw_lock_file(number), f"lock-{number}.json")
    audit.attack(*audit.record_table([row]))
    assert not audit.refuted


def test_each_catalogue_scenario_has_a_row_or_a_reason():
    assert {name for name in PATHS if not Incident(read_scenario(name)).row} <= set(EXCEPTIONS) <= set(PATHS)


SAMPLE = ["gc-pause-fenced", "late-renewal", "set-nx-px-crash", "failover-wait-other-replica"]


@pytest.mark.parametrize("name", [pytest.param(name, marks=[] if name in SAMPLE else pytest.mark.long)
                                  for name in PATHS if name not in EXCEPTIONS])
def test_catalogue_scenario_agrees_with_its_table(name):
    refuted, _ = audit_scenario(PROGRAM, name, Path.cwd())
    assert not refuted


def test_catalogue_scenario_contradicts_a_doctored_table():
    refuted, _ = audit_scenario(PROGRAM, "gc-pause", Path.cwd(), {"tolerance": 15, "data": "protected"})
    assert [line.split(" | ")[1] for line in refuted] == ["one holder", "data"]
