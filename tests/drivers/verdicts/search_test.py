"""Usage: search_test.py HOLDFAST [TEST...]

Checks that an excuse needs evidence from its own run, and that the search places callers so that they
suffer from mistakes in shared state.
"""

import json
import pathlib
import re
import tempfile
import unittest

from verdicts_test import HERE, Case, Result, holdfast, run, turn

DRIVER = HERE / "locks/shared_state.py"


def lock(mistake="", **settings):
    return {"driver": str(DRIVER), "options": {"mistake": mistake}, **settings}


def search(mistake, options="--max-faults 0", **settings):
    return Result(f"test {options}", lock(mistake, **settings), keep_going=False)


class Evidence(Case):
    RENEWED = {"A": turn("0s", "0s", {"work": "310s"}), "B": turn("1s")}

    def test_refused_try_excuses_no_later_refusal(self):
        clients = {"A": turn("0s", "0s", {"work": "200ms"}), "B": turn("100ms", "0s") + turn("800ms", "0s")}
        clients["B"][1]["on_failure"] = "skip"
        self.assertEqual(run(lock("refusal-leaks"), clients=clients).bugs, {"progress"})
        self.assert_passes(run(lock(), clients=clients))

    def test_extend_that_fails_at_once_after_the_lease_is_not_slow(self):
        late = turn("0s", "0s", {"check_held": "job"}, {"work": "4s"}, {"extend": "job"})
        self.assert_passes(run(lock(), clients={"A": late, "B": turn("5s")}))

    def test_partition_counts_from_the_first_message_that_it_touches(self):
        # A renews at 0.5 s and 1 s. Only the last 0.3 s of the partition hinder it, which is short.
        partition = {"partition": ["A", "n1"], "at": "550ms", "for": "750ms"}
        result = run(lock("error-ends-watchdog", watchdog=True), clients=self.RENEWED, faults=[partition])
        self.assertEqual(result.bugs, {"not-renewed"}, result.text)
        self.assert_passes(run(lock(watchdog=True), clients=self.RENEWED, faults=[partition]))

    def test_watchdog_that_is_only_late_is_a_weakness(self):
        error = {"error": "n1", "client": "A", "text": "MISCONF", "writes_only": True, "at": "1200ms", "for": "100ms"}
        result = run(lock("renews-rarely", watchdog=True), clients=self.RENEWED, faults=[error])
        self.assertEqual((result.bugs, result.labels), (set(), {"watchdog-gives-up"}), result.text)

    def test_restart_excuses_a_lost_key_only_if_it_lost_data(self):
        clients = {"A": turn("0s", "0s", {"work": "20s"}), "B": turn("1s", "60s")}
        for persistence, limit in (("aof_always", "outage"), ("none", "restart")):
            result = Result("run --seeds 1 --explain", {"ttl": "3s", "replicas": 1}, clients=clients,
                            servers={"n1": {"persistence": persistence}, "n2": {"replica_of": "n1"}},
                            faults=[{"restart": "n1", "at": "500ms"}])
            self.assertEqual(result.labels, {limit}, result.text)
            self.assertEqual("Stop working once the lease is lost" in result.text, limit == "outage", result.text)


class SharedState(Case):
    def assert_red(self, result, *phrases):
        self.assertEqual(result.status, 1, result.text)
        self.assertTrue(result.bugs, result.text)
        for phrase in phrases:
            self.assertRegex(result.text, phrase)

    def test_correct_lock_passes(self):
        result = search("", "--faults delay")
        self.assertEqual((result.status, result.bugs), (0, set()), result.text)

    def test_late_release_must_not_use_another_callers_token(self):
        self.assert_red(search("token-per-key"), "needs no fault")

    def test_refused_try_must_leave_nothing_behind(self):
        self.assert_red(search("refusal-leaks"), "needs no fault")

    def test_release_may_overlap_the_next_acquire(self):
        self.assert_red(search("forgets-after-reply", "--faults delay"))

    def test_lock_that_forgets_its_first_key_is_not_taken_for_one_with_a_fixed_key(self):
        self.assert_red(search("remembers-last-key", watchdog=True), "needs no fault")

    def test_keys_may_contain_a_colon(self):
        self.assert_red(search("cuts-key-at-colon"), "jobs:4")

    def test_readers_of_one_process_must_not_share_their_entry(self):
        self.assert_red(self.search_modes("readers-share-id"), "needs no fault")

    def test_acquire_of_several_keys_must_lock_each(self):
        self.assert_red(self.search_modes("locks-first-key"), "needs no fault")

    def test_correct_lock_with_readers_and_sets_of_keys_passes(self):
        result = self.search_modes("")
        self.assertEqual(result.status, 0, result.text)

    def search_modes(self, mistake):
        modes = {**lock(mistake), "driver": str(HERE / "locks/readers_and_sets.py")}
        return Result("test --max-faults 0", modes, keep_going=False)

    def test_two_of_many_keys_must_not_collide(self):
        self.assert_red(search("stripes"), "(jobs:|task-)[0-9]{5}")


class Watchdogs(Case):
    def test_watchdog_that_an_error_ends_silently_is_a_bug(self):
        for kind in ("error", "drop_reply"):
            result = search("error-ends-watchdog", f"--faults {kind}", watchdog=True)
            self.assertEqual(result.bugs, {"not-renewed"}, result.text)

    def test_errors_that_escape_one_thread_are_one_bug(self):
        result = Result("test --faults error,drop_reply --max-faults 1", lock("error-escapes-watchdog", watchdog=True))
        self.assertEqual({bug for bug in result.bugs if "crash" in bug}, {"library-crash-in-thread"}, result.text)

    def test_error_in_a_thread_keeps_its_name_if_the_call_fails_with_it(self):
        acquires_in_thread = {"driver": str(HERE.parent / "locks/bug-py-orphan-renewed.py"), "watchdog": True}
        last_try = {"client": "B", "point": "command_sent", "command": "acquire SET", "nth": 3}
        result = run(acquires_in_thread, clients={"A": turn("0s", "8s", {"work": "3s"}), "B": turn("200ms", "400ms")},
                     faults=[{"restart": "n1", "on": last_try}])
        self.assertEqual(result.bugs, {"library-crash-in-thread"}, result.text)

    def test_watchdog_that_retries_passes(self):
        result = search("", "--faults error,drop_reply", watchdog=True)
        self.assertEqual(result.status, 0, result.text)


class Waiting(Case):
    def test_slow_start_is_announced_with_its_cost(self):
        # The simulation does not control the clock of a launch, so this takes two real seconds.
        with tempfile.TemporaryDirectory() as folder:
            launch = f"sleep 2; exec sh {HERE.parents[2]}/scenarios/drivers/python/launch.sh {DRIVER}"
            file = pathlib.Path(folder, "slow.json")
            file.write_text(json.dumps({"servers": {"n1": {}}, "lock": {"driver": ["sh", "-c", launch]},
                                        "clients": {"A": turn()}, "worlds": ["live"]}))
            output = holdfast("run", file, "--world", "live", "--out", folder).stdout
        self.assertRegex(output, r"(?s)Starting .*\.\.\..* took \d+\.\d s to start")

    def test_callers_of_a_fast_poller_divide_their_waits(self):
        for retry, is_divided in (("50ms", True), ("2s", False)):
            with tempfile.TemporaryDirectory() as folder:
                file = pathlib.Path(folder, "lock.json")
                file.write_text(json.dumps({"servers": {"n1": {}}, "lock": lock(ttl="60s", retry=retry)}))
                self.assertEqual(holdfast("test", file, "--faults", "crash", "--out", folder).returncode, 0)
                evidence = pathlib.Path(folder, "test/lock.evidence/client-crash.json").read_text()
            self.assertEqual(bool(re.search('"wait_per_call"', evidence)), is_divided, evidence)


if __name__ == "__main__":
    unittest.main()
