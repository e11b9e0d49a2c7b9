"""Usage: explain_test.py HOLDFAST [TEST...]

Checks that a bug shows its run, that a cause and a remedy appear only if they are true, and that the
advice is the smallest change that works.
"""

import pathlib
import tempfile
import unittest

from verdicts_test import HERE, Case, Result, holdfast, protocol, turn

DRIVER = HERE / "locks/hard_to_explain.py"


def lock(design, **settings):
    return {"driver": str(DRIVER), "options": {"design": design}, **settings}


def line_of(code):
    """Returns the driver's line with this code, as the reports name it."""
    lines = DRIVER.read_text().splitlines()
    return f"{DRIVER.name}:{next(number for number, line in enumerate(lines, 1) if code in line)}"


def explain(lock_, **keys):
    return Result("run --seeds 1 --explain", lock_, **keys)


def try_once(start, *steps):
    return [{"sleep": start}, {"acquire": "job", "on_failure": "skip"}, *steps, {"release": "job"}]


class Runs(Case):
    LATE_RELEASE = {"A": try_once("0s", {"work": "3s"}), "B": try_once("2500ms", {"work": "1s"}),
                    "C": try_once("3200ms", {"work": "100ms"})}

    def test_line_is_found_in_an_async_generator(self):
        result = explain(lock("async_with"), clients=self.LATE_RELEASE)
        line = line_of("async_client.delete")
        self.assertIn(f"{line} in guard", result.text)
        self.assertRegex(result.text, rf"> 3.00\d s DEL job -> 1; deleted B's key \({line}\)")
        self.assertIn(f"({line_of('async_client.set')})", result.text)

    def test_run_says_which_callers_share_a_process(self):
        result = Result("test --max-faults 0", lock("token_per_process"), keep_going=False)
        self.assertEqual(result.bugs, {"shared-token"}, result.text)
        self.assertRegex(result.text, r"run \w and \w are callers in the same process")
        self.assertIn('"owner": "process"', result.text)

    def test_long_silence_is_shown(self):
        result = explain(lock("sleeps_after_refusal"), clients={"A": turn(), "B": turn("100ms", "60s")})
        self.assertRegex(result.text, r"B: acquire job .* -> nil .* sends nothing for \d")
        self.assertRegex(result.text, rf"blocked at \S*{line_of('time.sleep(300)')}")


class Causes(Case):
    def test_acquire_that_reuses_its_old_key(self):
        result = Result("test --faults error --max-faults 1", lock("reuses_old_key"), keep_going=False)
        self.assertEqual(result.bugs, {"reused-old-key"}, result.text)
        self.assertIn("restart the TTL", result.text)

    def test_refused_acquire_is_no_watchdog(self):
        retry = {"acquire": "job", "wait": "10s", "on_failure": "retry"}
        result = explain(lock("refusal_extends"), clients={"A": [*try_once("0s"), retry, {"release": "job"}]})
        self.assertEqual(result.bugs, {"extended-by-non-owner-in-acquire"}, result.text)
        self.assertNotIn("Stop the watchdog", result.text)

    def test_pool_of_tokens_gets_its_run_and_no_guess(self):
        result = Result("test --faults pause --max-faults 1", lock("token_pool", permits=2))
        self.assertEqual((result.status, result.bugs), (1, {"mutual-exclusion"}), result.text)
        self.assertEqual(result.text.count("BUG:"), 1, result.text)
        self.assertIn("RPUSH job:free permit2", result.text)
        self.assertNotRegex(result.text, " remedy |'s permit")


class Advice(Case):
    def run_catalogue(self, *arguments):
        with tempfile.TemporaryDirectory() as folder:
            output = holdfast("run", *arguments, "--seeds", "5", "--out", folder).stdout
            pages = {page.name: page.read_text() for page in pathlib.Path(folder).glob("*.html")}
        return " ".join(output.split()), pages

    def test_each_demonstrated_failure_is_advised_the_fix_of_the_readme(self):
        for name, advice in (("gc-pause", "Make the resource check fencing tokens"),
                             ("failover-loses-lock", "WAIT until replicas have confirmed the key"),
                             ("fast-server-clock", "Renew the lease with a watchdog")):
            self.assertRegex(self.run_catalogue(name, "--explain")[0], f"remedy {advice} [^.]*. The price: ")

    def test_each_demonstrated_fix_reads_as_a_success(self):
        output, pages = self.run_catalogue("gc-pause-fenced", "failover-wait-link-held", "fast-server-clock-watchdog")
        for verdict in ("data protected despite two holders", "no violation", "no harm from a lease"):
            self.assertIn(verdict, output)
        page = pages["failover-wait-link-held-sim-seed-1.trace.html"]
        self.assertRegex(page, r"(?s)WAIT 1 \d+ -&gt; 0.*B: acquire jobs/42[^<]* -&gt; ok")

    def test_watchdog_that_stops_after_an_error_is_told_to_go_on(self):
        renew = {"send": ["PEXPIRE", "$key", "$lease_ms"], "expect": 1}
        result = explain(protocol(claim="none", renew=[renew], every="600ms", renew_after_error=False),
                         clients={"A": turn("0s", "0s", {"work": "4s"}), "B": turn("1s")},
                         faults=[{"error": "n1", "client": "A", "text": "BUSY", "at": "500ms", "for": "200ms"}])
        self.assertIn("remedy Keep renewing after an error", result.text)
        self.assertIn("renew after errors (renew_after_error: true): prevents it", result.text)
        self.assertNotRegex(result.text, r"Redlock \([^)]*\): prevents")


if __name__ == "__main__":
    unittest.main()
