"""The keys "work", "survives" and "max_unused" in `holdfast run`. Usage: limits_test.py HOLDFAST"""

import re
import unittest

from project import Project

LOCK = {"servers": {"n1": {}}, "lock": {"ttl": "2s", "watchdog": False}, "seeds": 6}
# A's key blocks B for about 1.5 s after the crash.
CRASH = {"clients": {"A": [{"acquire": "k"}, {"work": "1s"}, {"release": "k"}],
                     "B": [{"sleep": "200ms"}, {"acquire": "k", "wait": "9s"}, {"release": "k"}]},
         "faults": [{"crash": "A", "at": "500ms"}]}
TOO_LONG = r'unused for 1\.\d+ s \(seed \d\), but "max_unused" is 1 s'


class Keys(Project):
    def run_with(self, keys, status=0):
        self.write("a.json", LOCK | keys)
        return self.holdfast("run a.json", status=status)

    def test_invalid_values_are_errors(self):
        for keys, error in (({"work": "0.5ttl"}, "must not change with the TTL"),
                            ({"work": "10us"}, "1ms or longer"),
                            ({"survives": ["pause"]}, "must be an object"),
                            ({"survives": {"pause": "1ttl"}}, "must not change with the TTL"),
                            ({"survives": {"pause": "0s"}}, "longer than 0s"),
                            ({"survives": {"pause": False}}, "must be true or a duration"),
                            ({"app": {}, "max_unused": "1s"}, "does not apply to an application")):
            self.assertIn(error, self.run_with(keys, status=2))

    def test_default_clients_do_the_job(self):
        self.assertNotIn("warning", self.run_with({"work": "1s"}))
        self.assertIn("two holders", self.run_with({"work": "3s"}, status=1))

    def test_keys_without_effect_get_a_warning(self):
        clients = {"A": {"count": 2, "steps": [{"acquire": "k", "wait": "9s"}, {"work": "1s"}, {"release": "k"}]}}
        output = self.run_with({"work": "1s", "survives": {"pause": "1s"}, "clients": clients})
        self.assertEqual(output.count("only holdfast test reads it"), 2)


class UnusedTime(Project):
    def test_longer_time_fails_and_its_run_can_be_replayed(self):
        self.write("a.json", LOCK | CRASH | {"max_unused": "1s"})
        output = self.holdfast("run a.json", status=1)
        replayed = self.holdfast(re.search("replay: holdfast (.*)", output)[1], status=1)
        self.assertIn(re.search(TOO_LONG, output)[0], replayed)
        self.holdfast("run a.json --set max_unused=1ttl")

    def test_shards_name_the_same_run(self):
        self.write("a.json", LOCK | CRASH | {"max_unused": "1s"})
        whole = re.search(TOO_LONG, self.holdfast("run a.json", status=1))[0]
        for shard in ("1/2", "2/2"):
            self.holdfast("run a.json --shard", shard)
        self.assertIn(whole, self.holdfast("merge reports-out", status=1))

    def test_limit_of_the_lock_file_is_not_inherited(self):
        self.write("lock.json", LOCK | {"max_unused": "1s"})
        self.write("a.json", CRASH | {"lock_file": "lock.json"})
        self.holdfast("run a.json")


class Live(Project):
    def test_limit_is_scaled(self):
        self.write("a.json", LOCK | CRASH | {"max_unused": "1s"})
        self.assertIn('"max_unused" is 500 ms', self.holdfast("run a.json --world live --scale 0.5", status=1))


if __name__ == "__main__":
    unittest.main()
