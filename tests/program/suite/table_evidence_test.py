"""Each cell comes with a scenario that shows it."""

import os
import re
import shutil
from pathlib import Path

import pytest
from harness.locks import ONE_SERVER
from harness.program import LOCKS, holdfast, read, read_json, write
from harness.tables import FENCED, REPLICATED, record, table


def assert_each_cell_is_shown():
    """Runs the scenario of each cell from another folder, and compares its measurement with the cell."""
    shutil.copytree(Path("reports-out/test/mylock.evidence"), Path("kept"))
    measured = {}
    for file in Path("kept").iterdir():
        seed = re.search(r"// Seed (\d+)", file.read_text())[1]
        holdfast(f"run kept/{file.name} --allow-exec --trace --out kept-out --seed {seed} --seeds 1")
        trace = read_json("kept-out/report.json")["scenarios"][0]["traces"][0]
        measured[file.name] = trace["check_result"]["measured"]

    for name, row in table().items():
        holders, data, blocked = (measured[Path(file).name] for file in row["evidence"])
        assert holders["two_holders"] == (not row["one_holder"])
        assert data["data"] == row["data"]
        assert blocked["blocked_ns"] / 1e9 == pytest.approx(row["blocked"], abs=0.1)
    for page in re.findall(r'"><a href="([^"]*)"', read("reports-out/test/index.html")):
        assert (Path("reports-out/test") / page).exists()


@pytest.mark.fixes(False)
def test_scenarios_of_the_built_in_lock_show_their_cells():
    record(FENCED | {"servers": REPLICATED})
    assert_each_cell_is_shown()


@pytest.mark.long
def test_scenarios_of_a_driver_show_their_cells():
    shutil.copy(LOCKS / "worse_rows/own_key.py", ".")
    write("mylock.json", {"servers": ONE_SERVER, "lock": {"driver": "own_key.py", "ttl": "2s"}})
    holdfast("test --faults pause,crash")
    assert_each_cell_is_shown()
    assert "holdfast run" in holdfast("test kept/pause.json", status=2).output

    # The file finds its driver from any working directory.
    os.chdir("kept")
    holdfast("run pause.json --allow-exec")
