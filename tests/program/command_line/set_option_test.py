"""--set overrides a value of the scenario."""

import pytest
from harness.program import SCENARIOS, holdfast


@pytest.mark.live
def test_value_reaches_live_clients():
    # The client processes parse the file themselves, and would not find a fourth worker in it.
    holdfast("run --world live --set clients.worker.count=4 --set", "requires.0=worker4 acquired",
             SCENARIOS / "regressions/workloads/recurring-short-pauses.json")


def test_value_is_part_of_the_replay_command():
    # The scenario's live_scale would make this TTL too short, which must not stop a simulation.
    (scenario,) = holdfast("run gc-pause --seeds 1 --set lock.ttl=9s", status=(0, 1)).scenarios
    assert "gc-pause --set lock.ttl=9s --out reports-out/replay --seed 1" in scenario["violations"][0]["replay"]
