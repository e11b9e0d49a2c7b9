"""Tests scenarios that share a lock file, and the advice for public incidents.

usage: lock_file_test.py HOLDFAST [TEST...]
"""

import json
import unittest
from pathlib import Path

from project import Project

INCIDENTS = Path(__file__).resolve().parent / "incidents"
PLAIN = {"servers": {"n1": {}}, "lock": {"ttl": "2s", "watchdog": False}}


class LockFiles(Project):
    def setUp(self):
        super().setUp()
        turn = [{"acquire": "job", "wait": "3ttl"}, {"work": "1.5ttl"}, {"release": "job"}]
        self.scenario = {
            "lock_file": "../lock.json",
            "seeds": 3,
            "clients": {"A": turn, "B": [{"sleep": "0.5ttl"}, *turn]},
            "requires": ["B acquired after 1ttl", "B acquired before 1.2ttl"],
            "expect": "two holders",
        }
        self.write("lock.json", PLAIN)
        self.write("suite/a.json", self.scenario)

    def test_durations_follow_the_ttl(self):
        self.assertIn("At 2.", self.holdfast("run suite --explain"))
        self.assertIn("At 50.", self.holdfast("run suite --explain --set lock.ttl=50s"))

    def test_command_line_replaces_the_lock_of_a_scenario(self):
        self.write("lock.json", PLAIN | {"lock": {"protocol": "bare-del", "ttl": "10s"}})
        self.holdfast("run gc-pause --seeds 1 --set lock_file=lock.json")
        self.assertIn("n1 ran DEL jobs/42 and replied", self.read("reports-out/gc-pause-sim-seed-1.html"))

    def test_expected_harm_hides_no_bug(self):
        steps = {"holdfast-protocol": 1, "name": "p", "claim": "none", "release": [{"send": ["GET", "$key"]}],
                 "acquire": [{"send": ["SET", "$key", "$token", "NX", "PX", "200"], "expect": "OK"}]}
        self.write("lock.json", PLAIN | {"lock": {"protocol": steps, "ttl": "2s"}})
        log = self.holdfast("run suite --set requires=[]", status=1)
        self.assertIn("bug (short-ttl)", log)
        self.assertIn('"expect": "short-ttl causes two holders', log)

    def test_errors_name_their_fix(self):
        self.write("both.json", self.scenario | PLAIN | {"lock_file": "lock.json"})
        for command, fix in {
            "run both.json": "comes from the lock file lock.json; remove it here",
            "run suite --set lock.ttl=2ttl": "write a time such as 10s",
            "run suite --set until=1mttl": "must be a duration",
            "run suite --set until=30000000ttl": "is too long",
            "run suite --set servers.n1.maxmemory-policy=x": '"evict"',
            "run suite --live": "--world live",
            "run clock-drift": 'did you mean "clocks"',
            "run gc-pause --set lock.driver=mylock.py": "--set lock_file=FILE",
            "test suite/a.json": "holdfast run",
        }.items():
            self.assertIn(fix, self.holdfast(command, status=2))

    def test_tokens_that_no_resource_checks_get_a_warning(self):
        self.assertIn("ignores the lock's fencing tokens", self.holdfast("run suite --set lock.fencing=true --set guarded.x={}"))

    def test_stranger_cannot_read_other_files(self):
        self.write("deep/er/a.json", self.scenario | {"lock_file": "../../lock.json"})
        self.assertIn("outside", self.holdfast("run deep", status=2))
        self.write("lock.json", '{"hunter2')
        self.assertNotIn("hunter2", self.holdfast("run suite", status=2))

    def test_broken_scenario_stays_in_the_list(self):
        self.write("suite/b.json", json.dumps(self.scenario)[:-1])
        self.write("other.json", {"lock_file": "yarn.lock"})
        self.assertEqual(self.holdfast("list --files ."), "test lock.json\nrun suite/a.json\nrun suite/b.json\n")


class Advice(Project):
    def test_remedies_of_incidents_agree_with_the_tested_fixes(self):
        self.assertIn("8 of 8", self.holdfast("run --explain", INCIDENTS))
        results = {one["name"]: one for one in json.loads(self.read("reports-out/report.json"))["scenarios"]}
        for name, remedy, useless in [
            ("flash-sale", "random token.*Renew the lease", "longer TTL"),
            ("redlock-clock", "fencing tokens", "watchdog"),
            ("late-packet", "fencing tokens.*leaves two holders", "watchdog"),
            ("jepsen-split", "replicas: 2, abort_on_loss: true", "WAIT"),
            ("min-replicas", "^WAIT.*replicas: 1", "fencing"),
            ("fast-restart", "appendfsync always", "fencing"),
            # The promoted replica has no replica of its own, so with WAIT it grants no lock.
            ("migration-failover", "^WAIT.*no lock is granted", "longer TTL"),
        ]:
            with self.subTest(name):
                run = results[name]["violations"][0]
                self.assertRegex(" ".join(label["remedy"] for label in run["labels"]), remedy)
                outcomes = {fix["name"]: fix["outcome"] for fix in run["fixes"]}
                self.assertNotIn(outcomes[useless], ("prevents it", "protects the data"))
        self.assertIn('"power cut" violates', results["aof-everysec"]["verdict"])
        for page in [*self.work.glob("reports-out/*.html"), self.work / "reports-out/report.md"]:
            self.assertNotIn(str(INCIDENTS), page.read_text())

    def test_printed_remedies_remove_the_harm(self):
        for name, expect, settings in [
            ("flash-sale", "no violation", ['lock={"ttl":"1s","watchdog":true}']),
            # This remedy has a price: the minority's side gets no lock.
            ("jepsen-split", "sometimes a stuck lock", ["lock.replicas=2", "abort_on_loss=true"]),
            ("min-replicas", "no violation", ["lock.replicas=1"]),
            ("fast-restart", "no violation", ["servers.n1.persistence=aof_always"]),
        ]:
            options = (f"--set={one}" for one in [f"expect={expect}", *settings])
            self.holdfast("run --seed 500", INCIDENTS / f"{name}.json", *options)

    def test_fix_that_depends_on_the_time_of_the_fault_gets_no_credit(self):
        # The clock gains 7 s. The key survives only if a renewal falls into that second.
        turn = [{"acquire": "job", "wait": "20s"}, {"work": "8s"}, {"release": "job"}]
        self.write("a.json", {
            "servers": {"n1": {}},
            "lock": {"ttl": "9s", "watchdog": False},
            "clients": {"A": turn, "B": [{"sleep": "100ms"}, *turn]},
            "faults": [{"clock": "n1", "rate_ppm": 7_000_000, "at": "2500ms", "for": "1s"}],
            "expect": "two holders",
        })
        self.assertRegex(self.holdfast("run a.json --seeds 1 --explain"), "watchdog.*delays it; it returns if the faults come")


class Live(Project):
    def test_incidents(self):
        self.assertIn("16 of 16", self.holdfast("run --world both", INCIDENTS))


unittest.main()
