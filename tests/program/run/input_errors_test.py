"""An invalid scenario gets a short error that names the fix."""

from harness.locks import ONE_SERVER, THREE_MASTERS
from harness.program import assert_golden, run_scenario

MISTAKES = [{"servers": THREE_MASTERS}, {"servers": {"n1": {"port": 6379}}},
            {"servers": {"n1": {}, "n2": {"replica_of": "n1", "lag": "2s"}}},
            {"expect": "safe"}, {"expect": "two holders (release)"}, {"accept": {"a bug": "all of them"}}]


def test_errors_name_the_fix():
    errors = [run_scenario({"servers": ONE_SERVER, "lock": {}} | keys, status=2).output for keys in MISTAKES]
    assert_golden("scenario_mistakes", "".join(errors))
