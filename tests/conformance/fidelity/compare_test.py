"""Usage: compare_test.py BUILD

Shows that the comparison can fail in each of its ways.
"""

import argparse
import pathlib
import sys
import tempfile
import unittest

from compare import Comparison, Verdict, installed_server, judge, version_of
from generate import KEY, PROBES
from outcome import Outcome

BUILD = pathlib.Path(sys.argv.pop(1)).absolute()


def turn(start, work):
    return [{"sleep": start}, {"acquire": KEY}, {"work": work}, {"release": KEY}]


def scenario(**master):
    """A acquires after the replica has restarted, and the master crashes before Redis would begin the sync."""
    return {
        "servers": {"n1": {"version": version_of(installed_server()), "persistence": "none", "sentinels": ["s1"], "down_after": "1000ms", **master},
                    "r1": {"persistence": "none", "replica_of": "n1"}},
        "lock": {"ttl": "30000ms", "request_timeout": "300ms", "watchdog": False},
        "clients": {"A": turn("3000ms", "8000ms"), PROBES[-1]: turn("10000ms", "100ms")},
        "faults": [{"crash": "r1", "at": "500ms", "restart_after": "10ms"}, {"crash": "n1", "at": "4000ms"}],
        "until": "12000ms",
    }


class Comparisons(unittest.TestCase):
    def comparison(self, **master):
        options = argparse.Namespace(build=BUILD, real_seeds=1)
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        return Comparison(options, installed_server(), scenario(**master), folder)

    def test_simulator_without_the_sync_delay_misses_a_real_overlap(self):
        too_safe = self.comparison(repl_diskless_sync_delay="0s").simulate(30)
        for run in (Comparison.run_live, Comparison.run_in_simulated_time):
            faithful = self.comparison()
            run(faithful)
            self.assertEqual(judge(faithful.real, faithful.simulate(30)), Verdict.AGREES, faithful.real)
            self.assertEqual(judge(faithful.real, too_safe), Verdict.MISSED_OVERLAP, faithful.real)

    def test_overlap_in_every_seed_must_be_real(self):
        safe, unsafe = Outcome(("A",), (), ("r1",)), Outcome(("A", "P1"), ("P1",), ("r1",))
        self.assertEqual(judge([safe], [unsafe, unsafe]), Verdict.FALSE_OVERLAP)
        self.assertEqual(judge([safe], [unsafe, safe]), Verdict.AGREES)

    def test_failover_must_lie_among_the_simulated_ones(self):
        def at(*times):
            return [Outcome(("A",), (), ("r1",), time) for time in times]

        self.assertEqual(judge(at(3.0), at(2.9, 3.8)), Verdict.AGREES)
        self.assertEqual(judge(at(3.0), at(3.65, 4.55)), Verdict.DIFFERS)


if __name__ == "__main__":
    unittest.main()
