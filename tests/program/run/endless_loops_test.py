"""Neither a busy client nor a Lua script keeps a command from ending."""

import pytest
from harness.locks import ONE_SERVER, protocol
from harness.process import streams
from harness.program import SCENARIOS, holdfast, write

ENDLESS_SCRIPT = "local s = string.rep('g', 1e6) while true do local copy = s .. 'x' end"


def write_failing_acquire(script):
    lock = protocol(acquire=[{"script": f"{script} return 0", "expect": 1}]) | {"ttl": "100s", "request_timeout": "20s"}
    write("s.json", {"servers": ONE_SERVER, "lock": lock, "clients": {"A": [{"acquire": "job"}]},
                     "requires": ["A failed"], "seeds": 1})


@pytest.mark.parametrize("option, limit", [("", "10,000,000"), ("--max-events 5000", "5,000")])
def test_busy_client_exhausts_the_event_budget(option, limit):
    result = holdfast(f"run --seeds 1 {option}", SCENARIOS / "bad/check-held-loop.json", status=1)
    assert result.scenarios[0]["out_of_budget"] == 1
    assert f"1 out of budget (more than {limit} events" in result.text


@pytest.mark.long
def test_script_counts_towards_the_event_budget():
    # The waiters of the run that infers the lock's key would call this script thousands of times.
    write_failing_acquire("for i = 1, 300 do local garbage = string.rep('g', 100000) .. i end")
    assert "even an uncontended acquire fails" in holdfast("run s.json --max-events 200000", status=1).text


@pytest.mark.live
def test_script_obeys_a_time_budget():
    write_failing_acquire(ENDLESS_SCRIPT)
    assert "longer than --budget" in streams("test s.json --budget 500ms", status=1)[1]


@pytest.mark.long
@pytest.mark.live
def test_script_ends_the_command_after_a_minute():
    write_failing_acquire(ENDLESS_SCRIPT)
    assert "Lua scripts have computed for 60 s" in streams("run s.json", status=3)[1]
