#!/usr/bin/env python3
"""The exit codes that the gate gives, and what a command leaves behind."""

import json
import os
import re
import signal
import time
import unittest
import unittest.mock
from pathlib import Path

from project import ENVIRONMENT, Project

ONE_SERVER = {"servers": {"n1": {}}}
BARE_DEL = ONE_SERVER | {"lock": {"protocol": "bare-del", "ttl": "2s"}}


def turn(start, work, wait="0s"):
    return [{"sleep": start}, {"acquire": "job", "wait": wait}, {"work": work}, {"release": "job"}]


# A works past its lease, so B is a second holder with any lock. A bare DEL then lets C in, too.
LATE_RELEASE = {"seeds": 3, "expect": "two holders", "clients": {
    "A": turn("0s", "3s"), "B": turn("2500ms", "1500ms"), "C": turn("3200ms", "100ms", "5s")}}

# Each waiter's GETSET removes the key's TTL, and the holder crashes.
GETSET = ONE_SERVER | {
    "lock": {"ttl": "1s", "protocol": {
        "holdfast-protocol": 1, "name": "getset-mutex", "claim": "none", "token": "constant",
        "acquire": [{"send": ["GETSET", "$key", "$token"], "expect": None}, {"send": ["EXPIRE", "$key", "$lease_s"]}],
        "release": [{"send": ["DEL", "$key"]}]}},
    "clients": {"A": turn("0s", "800ms"), "B": turn("200ms", "1ms", "5s")},
    "faults": [{"crash": "A", "at": "500ms"}], "seeds": 3}

LEAKY_DRIVER = """
import os, uuid, redis
from holdfast_driver import Lease

def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"])
    secret = os.environ["TENANT_KEY"]

    def acquire(request):
        key, value = f"{secret}:{request.key}", secret + uuid.uuid4().hex
        if not client.set(key, value, nx=True, px=round(request.ttl * 1000)):
            return None

        def release():
            client.delete(key)
            raise RuntimeError(f"cannot log in as {secret}")
        return Lease(release=release)
    return acquire
"""


class Scenarios(Project):
    def run_file(self, scenario, status, *options):
        self.write("s.json", scenario)
        return self.holdfast("run s.json", *options, status=status)

    def hint(self, scenario):
        """Returns the "expect" that is suggested for a failed scenario."""
        return json.loads(re.search(r'write:\n +"expect": (.*)', self.run_file(scenario, 1))[1])

    def assert_secret_is_masked(self, world):
        secret = "hunter2-hunter2"
        self.enterContext(unittest.mock.patch.dict(ENVIRONMENT, TENANT_KEY=secret, HOLDFAST_PASS_ENV="TENANT_KEY"))
        self.write("lock.py", LEAKY_DRIVER)
        clients = {"A": turn("0s", "2s"), "B": turn("1500ms", "1s")}
        output = self.run_file(ONE_SERVER | {"lock": {"driver": "lock.py", "ttl": "1s"}, "clients": clients}, 1,
                               "--allow-exec", "--seeds=1", "--explain", "--trace", "--world", world)
        self.assertIn("***", output)
        self.assertNotIn("hunter2", output)
        for file in (self.work / "reports-out").iterdir():
            self.assertFalse("hunter2" in file.read_text(), file.name)


class Gate(Scenarios):
    def test_bug_fails_wherever_the_lock_is_written(self):
        self.write("lock.json", BARE_DEL)
        for lock in (BARE_DEL, {"lock_file": "lock.json"}):
            self.assertIn("unexpected: deleted-by-non-owner causes two holders", self.run_file(LATE_RELEASE | lock, 1))
            self.run_file(LATE_RELEASE | lock, 0, "--set", "lock.protocol=set-nx-px")

    def test_bug_passes_if_the_file_names_it(self):
        for words in ("deleted-by-non-owner causes two holders", "a bug causes two holders",
                      "deleted-by-non-owner causes two holders (release DEL; no fault)"):
            self.run_file(LATE_RELEASE | BARE_DEL | {"expect": words}, 0)
            self.run_file(LATE_RELEASE | BARE_DEL | {"expect": words}, 1, "--set", "lock.protocol=set-nx-px")
        for words in ("long-work causes two holders", "short-ttl causes two holders", "deleted-by-non-owner",
                      "deleted-by-non-owner causes two holders (renewal)"):
            self.run_file(LATE_RELEASE | BARE_DEL | {"expect": words}, 1)

    def test_accept_names_a_bug_wherever_it_is_written(self):
        accepting = BARE_DEL | {"accept": {"deleted-by-non-owner causes two holders (release; no fault)": "known"}}
        self.write("lock.json", accepting)
        for lock in (accepting, {"lock_file": "lock.json"}):
            self.run_file(LATE_RELEASE | lock, 0)
            self.run_file(LATE_RELEASE | lock | {"expect": "no violation"}, 1)

    def test_two_holders_do_not_name_a_bug_without_a_known_cause(self):
        no_lock = {"holdfast-protocol": 1, "name": "none", "claim": "none",
                   "acquire": [{"send": ["INCR", "$key"]}], "release": [{"send": ["DECR", "$key"]}]}
        scenario = ONE_SERVER | {"lock": {"protocol": no_lock}, "expect": "two holders", "seeds": 3,
                                 "clients": {"A": turn("0s", "1s"), "B": turn("500ms", "1s")}}
        self.run_file(scenario | {"expect": self.hint(scenario)}, 0)

    def test_hint_names_a_bug_with_its_own_harm(self):
        scenario = LATE_RELEASE | BARE_DEL | {"clients": {"A": turn("0s", "3s"), "B": turn("2500ms", "1s")}}
        self.assertEqual(self.hint(scenario), "deleted-by-non-owner causes a failed hold, and two holders")
        self.run_file(scenario | {"expect": self.hint(scenario)}, 0)

    def test_stuck_lock_allows_what_leads_to_it(self):
        output = self.run_file(GETSET | {"expect": "a stuck lock"}, 0, "--explain")
        self.assertRegex(output, r"reason +bug \(key-without-ttl\)")
        self.assertEqual(self.hint(GETSET), "key-without-ttl causes a stuck lock")

    def test_excused_stuck_lock_is_a_design_limit(self):
        scenario = GETSET | {"lock": {"ttl": "1s"}}
        crash = scenario["faults"]
        for limit, fault in (("server-clock", {"clock": "n1", "freeze": True, "at": "100ms"}),
                             ("server-clock", {"clock": "n1", "step": "-1h", "at": "600ms"}),
                             ("unreachable", {"partition": ["B", "n1"], "at": "600ms"})):
            self.assertIn(f"design limit ({limit})", self.run_file(scenario | {"faults": crash + [fault]}, 1))
        self.run_file(scenario, 0)

    def test_expected_design_limit_hides_no_stuck_lock_of_a_bug(self):
        scenario = GETSET | {"faults": GETSET["faults"] + [{"partition": ["B", "n1"], "at": "300ms", "for": "6s"}],
                             "clients": GETSET["clients"] | {"C": turn("7s", "1ms", "20s")}}
        for words in ("a stuck lock", "unreachable causes a stuck lock"):
            self.assertIn("key-without-ttl", self.run_file(scenario | {"expect": words}, 1))
        self.run_file(scenario | {"expect": "unreachable causes a stuck lock", "lock": {"ttl": "1s"}}, 0)

    def test_unrelated_fault_is_not_blamed_for_a_key_without_ttl(self):
        for fault in ({"delay": ["B", "n1"], "by": "5ms", "at": "0s"}, {"clock": "n1", "step": "2s", "at": "100ms"},
                      {"partition": ["B", "n1"], "at": "2s", "for": "500ms"}):
            output = self.run_file(GETSET | {"lock": {"protocol": "setnx-only", "ttl": "1s"}, "min_checked": 0,
                                             "faults": GETSET["faults"] + [fault]}, 1)
            self.assertIn("(key-without-ttl)", output)
            self.assertNotIn("design limit", output)

    def test_hint_says_sometimes_for_harm_that_some_runs_lack(self):
        scenario = ONE_SERVER | {"lock": {"ttl": "1s"}, "abort_on_loss": False, "seeds": 20,
                                 "clients": {"A": turn("0s", "500ms"), "B": turn("100ms", "100ms", "5s")},
                                 "faults": [{"pause": "A", "at": "200ms", "within": "10ms", "for": "2s", "probability": 0.5}]}
        self.assertEqual(self.hint(scenario), "sometimes two holders")
        self.run_file(scenario | {"expect": "sometimes two holders"}, 0)
        self.run_file(scenario | {"expect": "two holders"}, 1)
        self.assertEqual(self.hint(scenario | {"expect": "sometimes two holders", "faults": []}), "no violation")

    def test_number_of_faults_decides_nothing(self):
        scenario = ONE_SERVER | {"lock": {}, "seeds": 3, "clients": {"A": turn("0s", "2s"), "B": turn("1s", "1s", "30s")}}
        for count in (8, 9, 30):
            useless = [{"pause": "A", "at": f"{60 + i}s", "for": "15s"} for i in range(count)]
            faults = {"faults": [{"pause": "A", "at": "500ms", "for": "10ms"}] + useless}
            self.assertIn("not checked", self.run_file(scenario | faults, 1))
        self.run_file(scenario | faults | {"recorded_faults": True}, 0)
        self.run_file(scenario | {"faults": useless, "recorded_faults": True}, 1)

    def test_sweep_that_tested_nothing_fails(self):
        self.write("s.json", ONE_SERVER | {"lock": {}, "clients": {"A": turn("1s", "1s")},
                                           "faults": [{"crash": "n1", "at": "0s"}]})
        self.assertIn("nothing was tested", self.holdfast("sweep s.json --vary lock.ttl=2s --seeds 2", status=1))
        self.holdfast("sweep s.json --vary lock.ttl=2s --seeds 2 --set faults=[]")

    def test_errors_name_the_fix(self):
        replica = {"n1": {}, "n2": {"replica_of": "n1", "lag": "2s"}}
        for fix, scenario in (('"algorithm": "redlock"', {"servers": {"n1": {}, "n2": {}, "n3": {}}}),
                              ("--world live --redis HOST:PORT", {"servers": {"n1": {"port": 6379}}}),
                              ('"replication_lag"', {"servers": replica}),
                              ('write "no violation"', ONE_SERVER | {"expect": "safe"}),
                              ("remove the part in parentheses", ONE_SERVER | {"expect": "two holders (release)"}),
                              ("use the id", ONE_SERVER | {"accept": {"a bug": "all of them"}})):
            output = self.run_file(scenario | {"lock": {}}, 2)
            self.assertIn(fix, output)
            self.assertLess(len(output), 200, output)

    def test_secret_of_a_driver_is_masked(self):
        self.assert_secret_is_masked("sim")


class Live(Scenarios):
    def wait_until(self, condition, while_running=None):
        deadline = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            self.assertIsNone(while_running and while_running.poll())
            time.sleep(0.02)

    def test_suggested_expect_also_holds_on_real_redis(self):
        self.run_file(GETSET | {"expect": self.hint(GETSET)}, 0, "--world", "live")

    def test_secret_of_a_driver_is_masked(self):
        self.assert_secret_is_masked("live")

    def test_output_folder_in_use_is_refused(self):
        self.write("lock.json", BARE_DEL)
        for slow, quick in (("test lock.json --budget 5m", "test lock.json --max-faults 0"),
                            ("run lock.json --seeds 1000000", "run lock.json --seeds 1")):
            with self.start(*slow.split()) as first:
                try:
                    self.wait_until(lambda: re.search(rf"FLOCK.* {first.pid} ", Path("/proc/locks").read_text()), first)
                    self.assertIn("pass another --out", self.holdfast(quick, status=3))
                finally:
                    first.kill()
        self.holdfast("run lock.json --seeds 1")

    def test_no_compiler_or_temporary_file_survives_a_signal(self):
        # This compiler has a child process and a temporary file, as GCC does, and never ends.
        self.write("c++", '#!/bin/sh\nmktemp\nsleep 120 &\necho $! >pid.new\nmv pid.new pid\nwait\n')
        (self.work / "c++").chmod(0o755)
        self.write("lock.cc", "")
        self.write("lock.json", ONE_SERVER | {"lock": {"driver": "lock.cc"}})
        temporary, pid = self.work / "tmp", self.work / "pid"
        temporary.mkdir()
        self.enterContext(unittest.mock.patch.dict(ENVIRONMENT, CXX=str(self.work / "c++"), TMPDIR=str(temporary)))

        def is_running(process):
            try:
                return b"sleep" in Path(f"/proc/{process}/cmdline").read_bytes()
            except OSError:
                return False

        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGKILL):
            with self.start("test", "lock.json") as test:
                try:
                    self.wait_until(pid.exists, test)
                    self.assertTrue(os.listdir(temporary))
                finally:
                    test.send_signal(number)
                test.communicate()
            compiler = int(pid.read_text())
            self.wait_until(lambda: not is_running(compiler) and not os.listdir(temporary))
            pid.unlink()


if __name__ == "__main__":
    unittest.main()
