"""The scenarios of the catalogue and of fixtures/scenarios meet their expectations."""

import os

import pytest
from harness.program import CATALOGUE, SCENARIOS, holdfast


@pytest.mark.parametrize("folder", [*sorted(SCENARIOS.glob("regressions/*")), SCENARIOS / "servers"], ids=os.path.basename)
def test_regressions_in_simulation(folder):
    # One of the scripts is slow, and what Lua accepts does not depend on the seed.
    holdfast("run", folder, "--seeds", 2 if folder.name == "scripts" else 20)


@pytest.mark.live
def test_sample_on_real_redis():
    holdfast("run --world live gc-pause-fenced redlock-clock-step",
             SCENARIOS / "regressions/verdicts/write-arrives-after-clients-finish.json")


@pytest.mark.long
def test_catalogue_with_the_default_seeds():
    holdfast("run", CATALOGUE)  # The C++ tests use 50 seeds. Users get 1,000, which reach rarer interleavings.


@pytest.mark.long
@pytest.mark.live
@pytest.mark.parametrize("folder", [CATALOGUE, SCENARIOS / "regressions"], ids=["catalogue", "regressions"])
def test_every_scenario_on_real_redis(folder):
    holdfast("run --world live", folder)


@pytest.mark.drivers
@pytest.mark.parametrize("world", ["sim", "live"])
def test_regressions_with_a_driver(world):
    del os.environ["HOLDFAST_PYTHON"]  # It would replace the pinned libraries with Debian's.
    holdfast("run --allow-exec --world", world, SCENARIOS / "drivers")
