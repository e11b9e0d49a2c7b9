"""`holdfast sweep`: the verdict on --target, budgets, and results that do not depend on how the work is divided."""

import os

import pytest
from harness.locks import ONE_SERVER, works
from harness.program import SCENARIOS, holdfast, read, write

SWEEP = "sweep rare.json --vary lock.ttl=1s,60s"
JUNIT = "reports-out/sweep-junit.xml"


@pytest.fixture(autouse=True)
def rare_pauses(isolation):
    """Writes a scenario that is boosted at a TTL of 60 s, but not at 1 s."""
    job = works("1s", start={"exponential": "30s"}, wait=None)
    write("rare.json", {"servers": ONE_SERVER, "lock": {"wait": "1m"}, "until": "20m",
                        "clients": {"worker": {"count": 4, "steps": [{"repeat": "forever", "steps": job}]}},
                        "faults": [{"pause": "each worker", "every": {"exponential": "30s"},
                                    "for": {"lognormal": {"median": "500ms", "p99": "8s"}}}]})


def sweep_in_three_ways(command, shards, varied, files):
    """Expects the same files from one job, from three jobs and from shards. Returns the output of the first."""
    whole = holdfast(*command, "--out=one", "--jobs=1")
    holdfast(*command, "--out=three", "--jobs=3")
    for shard in shards:
        holdfast(*command, "--out=shards", "--shard", shard)
    holdfast("merge shards --out merged")
    for file in files:
        assert varied in read(f"one/{file}")
        assert read(f"one/{file}") == read(f"three/{file}") == read(f"merged/{file}")
    return whole.text


def test_results_do_not_depend_on_jobs_or_shards():
    command = ["sweep --vary faults.0.for=100ms,3s --set faults.0.pause=worker1 --set until=9s --seeds 10",
               SCENARIOS / "regressions/workloads/recurring-short-pauses.json"]
    assert "missed by 3s" in sweep_in_three_ways(command, ["3/3", "1/3", "2/3"], "faults.0.for", ["sweep.csv", "sweep.html"])


@pytest.mark.long
def test_results_of_a_run_budget_do_not_depend_on_jobs_or_shards():
    text = sweep_in_three_ways([f"{SWEEP} --budget 160runs --target 5"], ["2/2", "1/2"], "lock.ttl",
                               ["sweep.csv", "sweep.html", "sweep-junit.xml"])
    assert "Use a TTL of 60s." in text and "met by 60s*; missed by 1s" in text


def test_explicit_target_fails_unless_a_value_is_shown_to_meet_it():
    text = holdfast(f"{SWEEP} --seeds 4 --target 5 --brute-force", status=1).text
    assert "60s (needs about --seeds " in text and "because --brute-force was given" in text
    assert '<failure message="Target of at most 5 per day' in read(JUNIT)

    holdfast(f"{SWEEP} --seeds 4 --target 5")
    assert 'tests="1" failures="0"' in read(JUNIT)

    holdfast(f"{SWEEP} --seeds 2 --brute-force")  # Without a target there is no verdict, and the earlier one is removed.
    assert not os.path.exists(JUNIT)


@pytest.mark.live
def test_time_budget_ends_a_sweep_that_cannot_settle():
    holdfast(f"{SWEEP} --budget 100ms --target 1e-9 --brute-force", status=1)
    assert "<failure" in read(JUNIT)


def test_replay_command_keeps_the_options_of_the_runs():
    result = holdfast("sweep gc-pause --vary lock.ttl=9s --seeds 2 --allow-exec --max-events 99999")
    assert " --allow-exec --max-events 99999 --seed 1" in result.output
