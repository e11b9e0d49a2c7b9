"""A negative control must be valid, and must violate what it names."""

from harness.program import SCENARIOS, holdfast

HARMLESS = SCENARIOS / "bad/harmless-control.json"


def test_harmless_control_fails_the_run():
    (scenario,) = holdfast("run --seeds 1", HARMLESS, status=1).scenarios
    assert "did not violate key-left-behind" in scenario["not_met_reason"]


def test_invalid_control_is_rejected():
    for setting, error in [("mutant=no-such-mutant", 'unknown key "mutant"'),
                           ('set={"/lock/ttl":1}', 'negative control "harmless": "ttl" must be a duration')]:
        assert error in holdfast(f"run --seeds 1 --set negative_controls.0.{setting}", HARMLESS, status=2).text
