"""Usage: findings_test.py HOLDFAST [TEST...]

Checks how findings are told apart, which facts they show, and that files take the printed names.
"""

import pathlib
import re
import tempfile
import unittest

from verdicts_test import HERE, Case, Result, protocol, run, turn

LOCK = HERE / "locks/home_made.py"


def lock(mistakes, watchdog=False, **options):
    return {"driver": str(LOCK), "watchdog": watchdog, "options": {"mistakes": mistakes, **options}}


def search(subject, faults="pause", keep_going=False, **keys):
    return Result(f"test --faults {faults}", subject, keep_going, **keys)


def ids(result):
    return sorted(re.findall(r" id ([\w -]+ \([^)]*\))", result.text))


def works(length, start="0s"):
    return turn(start, "8s", {"work": length})


class Identity(Case):
    RACE = "deleted-by-non-owner causes two holders (release DEL)"

    def test_accepted_id_survives_moved_lines(self):
        self.assertEqual(ids(search(lock("get-then-del"))), [self.RACE])
        with tempfile.TemporaryDirectory() as folder:
            moved = pathlib.Path(folder, "moved.py")
            moved.write_text("\n" * 9 + LOCK.read_text())
            result = search({**lock("get-then-del"), "driver": str(moved)}, accept={self.RACE: "known"})
        self.assertEqual(result.status, 0, result.text)

    def test_accepted_id_covers_no_other_command(self):
        result = search(lock("get-then-unlink"), accept={self.RACE: "known"})
        self.assertEqual((result.status, ids(result)), (1, [self.RACE.replace("DEL", "UNLINK")]), result.text)

    def test_accepted_id_covers_no_other_mistake_at_its_command(self):
        accept = {"overwritten-by-non-owner-in-acquire causes two holders (acquire SET; no fault)": "known"}
        no_ttl = protocol(acquire=[{"send": ["SET", "$key", "$token", "NX"], "expect": "OK"}])
        self.assertEqual(search(no_ttl, "crash", accept=accept).status, 1)

    def test_accepted_name_covers_no_form_without_a_fault(self):
        result = search(lock("bare-del"), accept={"deleted-by-non-owner": "known"})
        self.assertEqual((result.status, ids(result)), (1, [self.RACE.replace(")", "; no fault)")]), result.text)
        self.assertIn("does not cover", result.text)

    def test_ids_of_a_whole_search_make_it_pass(self):
        printed = ids(Result("test", {"protocol": "bare-del"}))
        self.assertIn(self.RACE.replace(")", "; no fault)"), printed)
        result = Result("test", {"protocol": "bare-del"}, accept=dict.fromkeys(printed, "known"))
        self.assertEqual(result.status, 0, result.text)

    def test_shared_token_is_no_cause_of_a_delete_that_compares_nothing(self):
        clients = {"A": works("3s"), "B": works("1500ms", "100ms"), "C": turn("3100ms")}
        for release, cause in (("bare-del", "deleted-by-non-owner"), ("get-then-del", "shared-token")):
            self.assertEqual(run(lock(f"token-from-clock {release}"), clients=clients).bugs, {cause})

    def test_two_mistakes_with_the_same_harm_are_two_findings(self):
        clients = {"A": turn("0s", "0s", {"work": "3s"}, {"extend": "job"}) + turn("20s", "0s"),
                   "B": works("3s", "4s") + turn("30s", "0s")}
        result = Result("test --max-faults 0", lock("busy-after-failed-extend busy-after-failed-release"), clients=clients)
        self.assertEqual([one.replace("; no fault", "") for one in ids(result)],
                         ["progress (acquire after failed release)", "progress (acquire after failed renewal)"], result.text)


class Facts(Case):
    def test_call_that_sent_nothing_shows_the_earlier_failure(self):
        scenario = {"clients": {"A": works("3s") + turn("6s", "0s"), "B": turn("1s", "0s")}}
        self.assert_label(run(lock("busy-after-failed-release"), **scenario), "progress",
                          r"A: release job -> failed 3\.00\d s script [^(]*\(home_made.py:\d+\) 9\.00\d s A: acquire job -> failed Page")
        self.assert_no_bug(run(lock(""), **scenario))

    def test_error_that_is_taken_for_success_has_its_own_cause(self):
        self.assert_label(search(lock("error-is-success"), "partition"), "granted-without-reply", r"\| return self.client.set\(")

    def test_search_goes_on_until_it_can_name_the_cause(self):
        result = search(lock("setnx-then-expire"), "pause,crash")
        self.assertEqual(result.bugs, {"key-without-ttl"}, result.text)
        self.assertRegex(result.text, r"\| return self.client.setnx.* remedy Set the value and the TTL")

    def test_command_of_a_background_thread_is_not_blamed_on_the_call(self):
        result = search(lock("early-watchdog", watchdog=True), "crash")
        self.assertRegex(result.text, r"> [\d.]+ s PEXPIRE .* in another thread.* Start the watchdog only after")

    def test_command_after_the_harm_is_not_its_cause(self):
        result = run(lock("ignores-failed-renewals", watchdog=True), clients={"A": works("9s"), "B": turn("1s")},
                     faults=[{"partition": ["A", "n1"], "at": "100ms", "for": "7s"}])
        self.assertEqual(result.bugs, {"loss-notification"}, result.text)
        self.assertIn("if none has succeeded for a TTL", result.text)

    def test_callers_of_one_process_are_named_as_such(self):
        clients = {"A": works("3s"), "B": {"process": "A", "steps": works("1500ms", "1s")},
                   "C": {"process": "A", "steps": turn("3100ms")}}
        self.assertIn("B and C are callers in the same process", run(lock("bare-del"), clients=clients).text)

    def test_mistake_that_hits_a_holder_without_a_lease_is_a_weakness(self):
        stall = {"partition": ["B", "n1"], "mode": "buffer", "on": {"client": "B", "point": "command_sent"},
                 "for": "2500ms"}
        result = run(lock("token-from-clock", timeout=9.0), faults=[stall],
                     clients={"A": works("3s"), "B": works("1500ms"), "C": turn("3100ms")})
        self.assert_label(result, "shared-token")
        self.assert_no_bug(result)


class Names(Case):
    def status(self, expect):
        """Runs a late release that deletes B's key. Nobody comes after that."""
        return run({"protocol": "bare-del"}, expect=expect, may_fail=True,
                   clients={"A": works("3s"), "B": works("1500ms", "1s")}).status

    def test_expect_takes_the_words_of_a_test(self):
        bug = " and deleted-by-non-owner causes a failed hold"
        for expect in ("two holders", "mutual-exclusion violated", "two-holders", "long-work causes two holders"):
            self.assertEqual(self.status(expect + bug), 0, expect)
            self.assertEqual(self.status(expect), 1, expect)
        self.assertEqual(self.status("pause causes two holders" + bug), 1)
        self.assertEqual(self.status("deleted-by-non-owner causes two holders"), 1)  # The overlap came first.

    def test_expected_cause_allows_no_harm(self):
        self.assertEqual(self.status({"long-work": "violated", "deleted-by-non-owner": "violated"}), 1)

    def test_cause_without_harm_must_be_expected_by_one_of_its_names(self):
        for name, status in (("key-without-ttl", 0), ("key-left-behind", 0), ("leak", 0), ("long-ttl", 1), (None, 1)):
            result = run({"protocol": "setnx-only"}, expect={name: "violated"} if name else {},
                         clients={"A": works("1s"), "B": turn("500ms")})
            self.assertEqual(result.status, status, result.text)


if __name__ == "__main__":
    unittest.main()
