"""An invalid scenario gets a short error that names the fix."""

from harness.locks import ONE_SERVER
from harness.program import run_scenario


def test_errors_name_the_fix():
    replica = {"n1": {}, "n2": {"replica_of": "n1", "lag": "2s"}}
    for fix, scenario in (('"algorithm": "redlock"', {"servers": {"n1": {}, "n2": {}, "n3": {}}}),
                          ("--world live --redis HOST:PORT", {"servers": {"n1": {"port": 6379}}}),
                          ('"replication_lag"', {"servers": replica}),
                          ('write "no violation"', {"servers": ONE_SERVER, "expect": "safe"}),
                          ("remove the part in parentheses", {"servers": ONE_SERVER, "expect": "two holders (release)"}),
                          ("use the id", {"servers": ONE_SERVER, "accept": {"a bug": "all of them"}})):
        result = run_scenario(scenario | {"lock": {}}, status=2)
        assert fix in result.output
        assert len(result.output) < 200
