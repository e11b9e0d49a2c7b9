"""What a live run says about a busy machine and a slow start."""

import re
import signal
import time

import pytest
from harness.locks import ONE_SERVER, judge, turn, works
from harness.program import LOCKS, start, write
from harness.starters import DRIVERS

LONG_LEASE = {"lock": {"ttl": "60s", "watchdog": False, "request_timeout": "300ms"}}


@pytest.mark.live
def test_late_run_is_marked():
    write("case.json", LONG_LEASE | {
        "servers": ONE_SERVER, "clients": {"A": works("3s", "0s", None)},
        "faults": [{"evict": "n1", "key": "other", "every": "50ms"}]})
    with start("run", "case.json", "--world", "live") as run:
        while run.poll() is None:  # The runner gets a processor for only half of the time.
            for number in signal.SIGSTOP, signal.SIGCONT:
                run.send_signal(number)
                time.sleep(0.4)
        assert "(machine too busy)" in run.stdout.read()


@pytest.mark.live
def test_slow_start_is_announced_with_its_cost():
    # The simulation does not control the clock of a launch, so this takes two real seconds.
    launch = f"sleep 2; exec sh {DRIVERS}/python/launch.sh {LOCKS}/shared_state.py"
    result = judge("run --world live", {"driver": ["sh", "-c", launch]}, clients={"A": turn()}, worlds=["live"])
    assert re.search(r"Starting .*\.\.\..* took \d+\.\d s to start", result.text)
