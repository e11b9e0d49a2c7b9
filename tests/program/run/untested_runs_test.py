"""A command whose faults or clients did nothing must not pass."""

from harness.locks import ONE_SERVER, works
from harness.program import holdfast, run_scenario, write


def test_number_of_faults_decides_nothing():
    scenario = {"servers": ONE_SERVER, "lock": {}, "seeds": 3,
                "clients": {"A": works("2s", "0s", "0s"), "B": works("1s", "1s", "30s")}}
    for count in (8, 9, 30):
        useless = [{"pause": "A", "at": f"{60 + i}s", "for": "15s"} for i in range(count)]
        faults = {"faults": [{"pause": "A", "at": "500ms", "for": "10ms"}] + useless}
        assert "not checked" in run_scenario(scenario | faults, status=1).output
    run_scenario(scenario | faults | {"recorded_faults": True})
    run_scenario(scenario | {"faults": useless, "recorded_faults": True}, status=1)


def test_sweep_that_tested_nothing_fails():
    write("s.json", {"servers": ONE_SERVER, "lock": {}, "clients": {"A": works("1s", "1s", "0s")},
                     "faults": [{"crash": "n1", "at": "0s"}]})
    assert "nothing was tested" in holdfast("sweep s.json --vary lock.ttl=2s --seeds 2", status=1).output
    holdfast("sweep s.json --vary lock.ttl=2s --seeds 2 --set faults=[]")
