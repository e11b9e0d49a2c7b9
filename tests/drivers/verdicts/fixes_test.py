"""Usage: fixes_test.py HOLDFAST [TEST...]

Checks that a green result means something. For each broken lock, `holdfast test` finds
the bug, rejects a plausible wrong fix, and accepts the right one.
"""

import json
import pathlib
import tempfile
import unittest

from verdicts_test import DELETE, SET, Result, flawed, holdfast, protocol

IF_OWNER = {"send": ["GET", "$key"], "expect": "$token"}
PEXPIRE = {"send": ["PEXPIRE", "$key", "$lease_ms"], "expect": 1}
OVERWRITE = {"send": ["SET", "$key", "$token", "PX", "$lease_ms"], "expect": "OK"}
RENEW = {"script": "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end "
                   "return 0", "args": ["$token", "$lease_ms"], "expect": 1}


def set_with(*ttl):
    return {**SET, "send": ["SET", "$key", "$token", "NX", *ttl]}


def renewing(*steps):
    return protocol(renew=steps, every="600ms")


class Fixes(unittest.TestCase):
    def check(self, cause, broken, wrong_fix, right_fix):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

        for lock, status in ((broken, 1), (wrong_fix, 1), (right_fix, 0)):
            (folder / "lock.json").write_text(json.dumps({"servers": {"n1": {}}, "lock": {"ttl": "2s", **lock}}))
            result = holdfast("test", cwd=folder)
            self.assertEqual(result.returncode, status, result.stdout)
            self.assertTrue((folder / f"lock.findings/{cause}.json").exists(), result.stdout)


class Protocols(Fixes):
    def test_release_that_compares_in_a_second_command(self):
        delete = {"send": ["DEL", "$key"]}
        self.check("deleted-by-non-owner", protocol(release=[delete]), protocol(release=[IF_OWNER, delete]),
                   protocol(release=[DELETE]))

    def test_ttl_that_is_set_in_a_second_command(self):
        self.check("key-without-ttl", protocol(acquire=[set_with()]), protocol(acquire=[set_with(), PEXPIRE]),
                   protocol())

    def test_acquire_that_looks_before_it_overwrites(self):
        is_free = {"send": ["EXISTS", "$key"], "expect": 0}
        self.check("overwritten-by-non-owner-in-acquire", protocol(acquire=[OVERWRITE]),
                   protocol(acquire=[is_free, OVERWRITE]), protocol())

    def test_renewal_that_overwrites_only_an_existing_key(self):
        if_exists = {**OVERWRITE, "send": OVERWRITE["send"] + ["XX"]}
        self.check("overwritten-by-non-owner", renewing(OVERWRITE), renewing(if_exists), renewing(RENEW))

    def test_ttl_that_is_still_too_short(self):
        self.check("short-ttl", protocol(acquire=[set_with("PX", "200")]), protocol(acquire=[set_with("PX", "1700")]),
                   protocol())

    def test_ttl_that_is_corrected_in_a_second_command(self):
        seconds = set_with("EX", "$lease_ms")
        self.check("long-ttl", protocol(acquire=[seconds]), protocol(acquire=[seconds, PEXPIRE]), protocol())

    def test_deadline_that_only_rejects_a_very_late_reply(self):
        self.check("wrong-deadline", protocol(claim="deadline_from_reply"),
                   protocol(claim="deadline_from_reply", check_elapsed=True),
                   protocol(claim="deadline", check_elapsed=True))

    def test_fix_does_not_count_if_the_key_cannot_be_followed(self):
        delete = {"send": ["DEL", "$key"]}
        self.check("deleted-by-non-owner", protocol(release=[delete]),
                   protocol(release=[IF_OWNER, delete], stored_at="other:$key"), protocol())


class Drivers(Fixes):
    def test_renewal_that_compares_in_a_second_command_is_only_a_weakness(self):
        for mistake, bugs in (("pexpire", {"extended-by-non-owner"}), ("get-then-pexpire", set())):
            result = Result("test --faults pause,crash", flawed(True, mistake=mistake))
            self.assertEqual(result.bugs, bugs, result.text)
            self.assertIn("extended-by-non-owner", result.labels)


class Workloads(unittest.TestCase):
    def test_callers_of_a_lock_that_tries_once_ask_again(self):
        for tries_once in (False, True):
            result = Result("test --faults pause", flawed(mistake="get-then-del", once=tries_once))
            self.assertEqual(result.bugs, {"deleted-by-non-owner"}, result.text)
            self.assertIn("pause", result.labels)

    def test_failures_add_up_in_a_long_outage(self):  # redlock-universal 0.8.2
        for options, bugs in (({"mistake": "failure-leaks-connection"}, {"progress"}), ({}, set())):
            result = Result("test --faults error", flawed(**options))
            self.assertEqual(result.bugs, bugs, result.text)

    def test_quitter_is_alone_with_the_holder_in_its_process(self):  # rueidis 1.0.11
        for options, is_found in (({"mistake": "quitter-drops-state"}, True), ({}, False)):
            result = Result("test --max-faults 0", flawed(**options))
            self.assertEqual("bounded-calls" in result.bugs, is_found, result.text)


if __name__ == "__main__":
    unittest.main()
