"""Usage: shapes_test.py HOLDFAST [TEST...]

Checks locks that are not a plain acquire and release. A broken twin is one edit of a correct lock.
"""

import pathlib
import tempfile
import unittest

from verdicts_test import HERE, Case, Result, turn

EXAMPLES = HERE.parents[2] / "scenarios/examples/election"


class Twins(Case):
    """Runs the driver FILE with the settings LOCK, after replacing one piece of its text."""

    LOCK = {}

    def holdfast(self, command, old="", new="", **keys):
        source = self.FILE.read_text()
        self.assertTrue(not old or source.count(old) == 1, old)
        with tempfile.TemporaryDirectory() as folder:
            driver = pathlib.Path(folder, self.FILE.name)
            driver.write_text(source.replace(old, new))
            return Result(command, {"driver": str(driver), **self.LOCK}, keep_going=False, **keys)

    def assert_red(self, result, *bugs):
        """Expects one of the bugs."""
        self.assertEqual(result.status, 1, result.text)
        self.assertTrue(result.bugs & set(bugs), result.text)


class Elections(Twins):
    FILE, LOCK = EXAMPLES / "election.py", {"watchdog": True}
    NO_LOSS = "else self.on_loss)", "else lambda: None)"
    LATE_LOSS = "< TRUSTED * self.ttl", "< 10 * self.ttl"
    ENDS_AFTER_ERROR = "pass  # The outcome", "return self.report(False)  # The outcome"
    ENDS_AFTER_LOSS = "self.is_leader = is_leader\n", "self.is_leader = is_leader; is_leader or self.stopped.set()\n"
    NO_RESIGNATION = "self.run_script(RESIGN)", "pass"

    def test_example_passes(self):
        result = self.holdfast("test")
        self.assertEqual(result.status, 0, result.text)
        self.assertNotIn("Weakness", result.text)

    def test_lone_candidate_wins_without_a_wait_and_leads_for_two_keys(self):
        nested = turn("0s", "0s", {"acquire": "other", "wait": "1ms"}, {"work": "5s"}, {"release": "other"})
        self.assert_passes(self.holdfast("run --seeds 1", clients={"A": nested, "B": turn("1s")},
                                         requires=["A released", "B acquired"]))

    def test_leader_that_never_reports_a_loss(self):
        self.assert_red(self.holdfast("test --faults partition", *self.NO_LOSS), "loss-notification")

    def test_leader_that_steps_down_too_late(self):
        self.assert_red(self.holdfast("test --faults partition", *self.LATE_LOSS), "loss-notification")

    def test_leader_that_does_not_resign(self):
        self.assert_red(self.holdfast("test", *self.NO_RESIGNATION), "key-left-behind")

    def test_campaign_that_ends_after_an_error(self):
        self.assert_red(self.holdfast("test --faults error", *self.ENDS_AFTER_ERROR), "progress")

    def test_campaign_that_ends_after_a_loss(self):
        self.assert_red(self.holdfast("test --faults pause,crash", *self.ENDS_AFTER_LOSS), "progress")


class NodeElections(Elections):
    FILE = EXAMPLES / "election.js"
    NO_LOSS = ": this.onLoss)", ": () => {})"
    LATE_LOSS = "< TRUSTED * this.ttlMs", "< 10 * this.ttlMs"
    ENDS_AFTER_ERROR = "// The outcome", "return this.report(false); // The outcome"
    ENDS_AFTER_LOSS = "this.isLeader = isLeader;", "if (!(this.isLeader = isLeader)) this.stopped.abort();"
    NO_RESIGNATION = "await this.runScript(RESIGN);", ""


class WithBlocks(Twins):
    FILE = HERE / "locks/catches_errors.py"
    CATCHES_TOO_LITTLE = "except Exception", "except RuntimeError"

    def test_lock_must_release_after_any_error_of_the_protected_code(self):
        self.assertEqual(self.holdfast("test --max-faults 0").status, 0)
        self.assert_red(self.holdfast("test --max-faults 0", *self.CATCHES_TOO_LITTLE), "key-left-behind")


class PhpCallbacks(WithBlocks):
    FILE = HERE / "locks/catches_errors.php"
    CATCHES_TOO_LITTLE = "catch (Throwable", "catch (Exception"


if __name__ == "__main__":
    unittest.main()
