"""Usage: compare_test.py BUILD

Shows that the comparison can fail: a simulator without Redis's sync delay keeps a lock that real servers lose.
"""

import argparse
import pathlib
import sys
import tempfile
import unittest

from compare import Comparison, Verdict, installed_server, judge
from generate import KEY, PROBES

BUILD = pathlib.Path(sys.argv.pop(1)).absolute()


def turn(start, work):
    return [{"sleep": start}, {"acquire": KEY}, {"work": work}, {"release": KEY}]


def scenario(**master):
    """A acquires after the replica has restarted, and the master crashes before Redis would begin the sync."""
    return {
        "servers": {"n1": {"persistence": "none", "sentinels": ["s1"], "down_after": "1000ms", **master},
                    "r1": {"persistence": "none", "replica_of": "n1"}},
        "lock": {"ttl": "30000ms", "request_timeout": "300ms", "watchdog": False},
        "clients": {"A": turn("3000ms", "8000ms"), PROBES[-1]: turn("10000ms", "100ms")},
        "faults": [{"crash": "r1", "at": "500ms", "restart_after": "10ms"}, {"crash": "n1", "at": "4000ms"}],
        "until": "12000ms",
    }


class Comparisons(unittest.TestCase):
    def comparison(self, **master):
        options = argparse.Namespace(build=BUILD, server=installed_server(), real_seeds=1)
        return Comparison(options, scenario(**master), pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())))

    def test_simulator_without_the_sync_delay_misses_a_real_overlap(self):
        too_safe = self.comparison(repl_diskless_sync_delay="0s").simulate(30)
        for run in (Comparison.run_live, Comparison.run_in_simulated_time):
            faithful = self.comparison()
            run(faithful)
            self.assertEqual(judge(faithful.real, faithful.simulate(30)), Verdict.AGREES, faithful.real)
            self.assertEqual(judge(faithful.real, too_safe), Verdict.MISSED_OVERLAP, faithful.real)


if __name__ == "__main__":
    unittest.main()
