"""Usage: callers_test.py HOLDFAST [TEST...]

Checks that the search uses a lock as real programs do, that a lock file can declare its shape, and that
a saved finding keeps its meaning.
"""

import json
import pathlib
import tempfile
import unittest

from verdicts_test import HERE, Case, Result, holdfast, plain, protocol, run, turn

HELD = {"check_held": "job"}
# A reentrant lock that counts its holds in a hash.
ENTER = """if redis.call('EXISTS', KEYS[1]) > redis.call('HEXISTS', KEYS[1], ARGV[1]) then return 0 end
redis.call('HINCRBY', KEYS[1], ARGV[1], 1) return redis.call('PEXPIRE', KEYS[1], 2000)"""
IF_FIELD = "return redis.call('HEXISTS', KEYS[1], ARGV[1]) == 1 and %s or 0"
LEAVE = "redis.call('HINCRBY', KEYS[1], ARGV[1], -1) == 0 and redis.call('DEL', KEYS[1])"


def service(variant="", watchdog=False, **settings):
    return {"driver": str(HERE / "locks/lock_service.py"), "watchdog": watchdog, "options": {"variant": variant}, **settings}


def search(lock, options="--max-faults 0"):
    return Result(f"test {options}", lock, keep_going=False)


class Callers(Case):
    def assert_red(self, result, *phrases):
        self.assertEqual((result.status, len(result.bugs)), (1, 1), result.text)
        for phrase in phrases:
            self.assertRegex(result.text, phrase)

    def test_correct_service_passes_its_whole_search(self):
        result = search(service(watchdog=True), "")
        self.assertEqual(result.status, 0, result.text)

    def test_watchdog_must_renew_each_key_of_its_process(self):
        self.assert_red(search(service("renews-last-key", watchdog=True)), "needs no fault")

    def test_key_of_a_cancelled_acquire_is_not_taken_for_a_part_of_a_release(self):
        lock = {"driver": str(HERE / "locks/ignores_cancel.py")}
        clients = {"A": turn(), "B": {"process": "A", "steps": turn("100ms")}}
        unknown = "any of several callers in one process may have set"
        self.assertNotIn(unknown, run(lock, clients=clients).text)
        self.assertIn(unknown, run(lock, clients=clients, faults=[{"cancel": "B", "at": "300ms"}]).text)

    def test_fixed_key_is_no_bug(self):
        for variant in ("fixed-key", "keeps-first-key", "one-key-at-a-time"):
            result = search(service(variant))
            self.assertEqual(result.status, 0, result.text)
            self.assertIn("second key It could not be locked", result.text)

    def test_error_hits_only_the_release(self):
        result = Result("test --faults error --max-faults 1", service("renews-until-gone", watchdog=True))
        self.assertIn("zombie-renewal", result.bugs, result.text)

    def test_stall_is_confirmed_within_the_fault_filter(self):
        self.assert_red(search(service("busy-after-loss"), "--faults pause"), "a stuck lock")

    def test_held_must_not_be_true_long_after_a_rival(self):
        self.assert_red(search(service("held-is-a-flag")), "held-after-loss", r"was told by held\(\) that it still had")

    def test_held_has_one_lease_to_notice_a_loss(self):
        soon = {"A": turn("0s", "0s", {"work": "4s"}, HELD), "B": turn("1s")}
        paused = {"A": turn("0s", "0s", {"work": "1s"}, HELD), "B": turn("500ms")}
        self.assert_no_bug(run(service("held-is-a-flag"), clients=soon))
        self.assert_no_bug(run(service("held-is-a-flag"), clients=paused, faults=[{"pause": "A", "at": "100ms", "for": "9s"}]))

    def test_lock_without_held_is_not_asked(self):
        self.assert_no_bug(run(plain(), clients={"A": turn("0s", "0s", {"work": "9s"}, HELD), "B": turn("1s")}))

    def test_harm_after_a_skipped_release_is_a_weakness(self):
        loses = turn("0s", "0s", {"work": "3s"}, HELD)[:-1] + [{"release": "job", "unless_lost": True}]
        clients = {"A": loses + turn("20s", "0s"), "B": turn("1s")}
        broken, correct = (run(service(variant), clients=clients) for variant in ("needs-release", ""))
        self.assert_no_bug(broken)
        self.assertIn("needs-release", broken.labels, broken.text)
        self.assertNotIn("needs-release", correct.labels, correct.text)

    def test_skipped_release_excuses_no_other_process_and_key(self):
        skips = [{"acquire": "other"}, {"work": "1s"}, {"check_held": "other"},
                 {"release": "other", "unless_lost": True}]
        nests = turn("5s", "0s", {"acquire": "report"}, {"work": "5s"}, {"release": "report"})
        result = run(service("renews-last-key", watchdog=True), clients={"X": skips, "A": nests, "B": turn("6s")},
                     faults=[{"evict": "n1", "key": "other", "at": "100ms"}])
        self.assertEqual(result.bugs, {"not-renewed"}, result.text)

    def test_release_after_a_late_reentry_may_free_the_lock(self):
        """The nested acquire finds no key, and starts the count again."""
        counting = protocol(token="process", every="1s", renew=[{"script": IF_FIELD % "redis.call('PEXPIRE', KEYS[1], 2000)", "expect": 1}],
                            acquire=[{"script": ENTER, "expect": 1}], release=[{"script": IF_FIELD % LEAVE}])
        nested = [{"acquire": "job"}, {"extend": "job"}, {"release": "job"}]
        clients = {"A": turn("0s", "0s", {"work": "3s"}, *nested, {"work": "1s"}), "B": turn("3500ms")}
        self.assert_no_bug(run(counting | {"watchdog": False}, clients=clients))

    def test_pass_lists_what_was_not_checked(self):
        undeclared, declared = search(plain()), search(service())
        self.assertRegex(undeclared.text, r"Not checked: wait Declare the driver's wait.* held\(\) If")
        self.assertNotRegex(declared.text, r"Declare the driver's wait|held\(\) If|second key")


class Shapes(Case):
    def check(self, variant, setting):
        """Expects a bug that names the setting, and a whole search without one once that is set."""
        undeclared = search(service(variant))
        self.assertEqual(undeclared.status, 1, undeclared.text)
        self.assertIn(f"set {json.dumps(setting)[1:-1]} in", undeclared.text)
        declared = search(service(variant, **setting), "")
        self.assertEqual(declared.status, 0, declared.text)

    def test_process_is_the_owner(self):
        self.check("process-is-owner", {"owner": "process"})

    def test_key_is_left_to_expire(self):
        self.check("left-to-expire", {"left_to_expire": True})

    def test_shape_excuses_no_other_mistake(self):
        result = search(service("no-ttl", owner="process", left_to_expire=True), "--faults crash")
        self.assertEqual(result.bugs, {"key-without-ttl"}, result.text)
        self.assertNotIn(" setting ", result.text)

    def test_leftover_key_of_the_process_is_no_new_lease(self):
        result = search(service("adopts-own-key", owner="process"), "--faults error")
        self.assertEqual(result.status, 1, result.text)
        self.assertIn("two clients held", result.text)

    def test_shape_that_would_be_ignored_is_an_error(self):
        shared = {"A": turn(), "B": {"process": "A", "steps": turn()}}
        for lock, keys in (({"owner": "process"}, {}), ({"left_to_expire": True}, {}), (service(owner="process"), {"clients": shared})):
            result = run(lock, may_fail=True, **keys)
            self.assertEqual(result.status, 2, result.text)


class SavedFindings(unittest.TestCase):
    """Each test starts with the saved finding of the Python starter, which releases by GET and DEL."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        holdfast("new", "mylock", "--driver", "python", cwd=self.folder)
        holdfast("test", cwd=self.folder)
        (self.finding,) = self.folder.glob("mylock.findings/*.json")

    def replay_after(self, old, new):
        driver = self.folder / "mylock.py"
        self.assertIn(old, driver.read_text())
        driver.write_text(driver.read_text().replace(old, new))
        return holdfast("test", self.finding, cwd=self.folder)

    def test_fault_follows_its_command(self):
        self.assertIn('"command": "release GET"', self.finding.read_text())
        done = self.replay_after("        return Lease(", "        client.get(request.key), client.pttl(request.key)\n        return Lease(")
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertNotIn("no longer fit", done.stdout)

    def test_search_replaces_a_fault_that_no_longer_fits(self):
        done = self.replay_after("self.client.get(self.key) ==", "self.client.mget(self.key)[0] ==")
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertRegex(" ".join(done.stdout.split()), "no longer fit.* after its release sends MGET")


class Live(Case):
    def test_crash_at_a_command_is_confirmed(self):
        self.assertIn("real Redis confirmed", search(service("no-ttl"), "--faults crash --confirm-live").text)

    def test_pause_at_a_command_is_confirmed(self):
        lock = {"driver": str(HERE / "locks/home_made.py"), "options": {"mistakes": "get-then-del"}}
        self.assertIn("real Redis confirmed", search(lock, "--faults pause --confirm-live").text)


if __name__ == "__main__":
    unittest.main()
