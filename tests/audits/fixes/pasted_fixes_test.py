"""Each printed fix gives the promised result, and the audit notices one that does not."""

from pathlib import Path

import pytest
from harness.files import copy_scenario
from harness.program import CATALOGUE, PROGRAM, SCENARIOS, write
from harness.tables import PLAIN
from pasted_fixes import Shell, audit_lock_file, complaint_about_scenario_fix, complaint_about_table_fix, results

SAMPLE = [Path("failover.json"), *(next(CATALOGUE.glob(f"*/{name}.json")) for name in ("gc-pause", "task-runs-twice"))]


@pytest.mark.parametrize("paths", [SAMPLE, pytest.param([CATALOGUE, SCENARIOS / "incidents"], marks=pytest.mark.long)],
                         ids=["sample", "all"])
@pytest.mark.timeout(1800)
def test_fixes_of_scenarios(paths):
    copy_scenario("failover-loses-lock", "failover.json", '"until"', '"seeds": 100, "until"')  # Its fixes have long runs.
    audited = list(results(PROGRAM, paths, 0, 0))
    assert len(audited) >= 4 and not [one for one in audited if one[2]]


@pytest.mark.long
@pytest.mark.parametrize("first", range(9500, 9506))
def test_fixes_of_generated_lock_files(first):
    assert not [one for one in results(PROGRAM, [], first, 1) if one[2]]


def test_fixes_of_a_lock_file_with_two_missed_requirements():
    file = PLAIN | {"work": "1s", "survives": {"eviction": True}, "max_blocked": {"client crash": "6s"}}
    audited = audit_lock_file(Shell(PROGRAM, "."), file)
    assert len(audited) == 1 and not [one for one in audited if one[1]]


def test_useless_fix_is_refuted():
    shell = Shell(PROGRAM, ".")
    useless = {"command": "holdfast run gc-pause --seeds 5 --set lock.watchdog=true", "passes": True, "outcome": "prevents it"}
    assert "the harm remains" in complaint_about_scenario_fix(shell, useless, "stale-write")
    unknown = useless | {"command": "holdfast run gc-pause --set lock.cleanup_tries=3"}
    assert "exits with 2" in complaint_about_scenario_fix(shell, unknown, "stale-write")

    write("lock.json", PLAIN | {"survives": {"eviction": True}})
    assert complaint_about_table_fix(shell, {"command": "holdfast test lock.json --row eviction", "still_fails": ""})
