"""Usage: contract_test.py HOLDFAST [TEST...]

Checks the contract with real locks: each rule, the trials that lead to harm, and what is printed.
"""

import json
import unittest

from verdicts_test import HERE, SET, THREE_MASTERS, Result, flawed, protocol, run, turn

EXTEND = {"extend": "job"}
LONG_PAUSE = {"pause": "A", "at": "100ms", "for": "3s"}


def lock(file="one_mistake", watchdog=False, **options):
    return {"driver": str(HERE / f"locks/{file}.py"), "watchdog": watchdog, "options": options}


def saved(name):
    return json.loads((HERE / f"locks/{name}.json").read_text())


def works(length, *steps):
    return turn("0s", "8s", {"work": length}, *steps)


def search(subject, options="--max-faults 0", **keys):
    return Result(f"test {options}", subject, keep_going=False, **keys)


class Properties(unittest.TestCase):
    def check(self, mistake, bug, harm, faults=(), watchdog=False, with_block=False, **clients):
        """Expects the bug with the mistake, and none in the same scenario without it."""
        broken, correct = (run(lock(watchdog=watchdog, mistake=one, with_block=with_block), clients=clients, faults=faults)
                           for one in (mistake, ""))
        self.assertIn(bug, broken.bugs, broken.text)
        self.assertIn(harm, broken.text)
        self.assertEqual(correct.bugs, set(), correct.text)

    def test_mutual_exclusion(self):
        self.check("seconds-as-milliseconds", "short-ttl", "two clients held", A=works("3s"), B=turn("1s"))

    def test_loss_notification_by_extend(self):
        self.check("ignores-refusal", "false-renewal", "successfully extended job, although B", [LONG_PAUSE],
                   A=works("500ms", EXTEND, {"work": "1ms"}), B=turn("1s"))

    def test_validity(self):
        # The first turn connects. Since redis-py 5, the late reply would otherwise be that of CLIENT SETINFO.
        late = {"partition": ["A", "n1"], "direction": "to_client", "at": "900ms", "for": "3s"}
        self.check("accepts-late-reply", "unchecked-validity", "was granted job", [late], A=works("1ms") + turn("1s"))

    def test_expired_deadline_of_a_fresh_key_is_no_late_reply(self):  # redlock 5.0.0-beta.2
        self.check("counts-from-first-try", "validity", "was granted job",
                   A=works("1.5s", EXTEND, {"work": "1.5s"}), B=turn("100ms"))

    def test_loss_notification(self):
        self.check("ignores-refusal", "loss-notification", "loss-notification", [LONG_PAUSE], watchdog=True,
                   A=works("4s"), B=turn("1s"))

    def test_token_order(self):
        self.check("constant-number", "token-order", "both got fencing token 1", A=turn(), B=turn("100ms"))

    def test_undisturbed_hold(self):
        self.check("swaps-arguments", "undisturbed-hold", "was told that it had lost", watchdog=True, A=works("3s"))

    def test_extend_failed(self):
        self.check("extend-throws", "undisturbed-hold", "no such script", A=works("1.9s", EXTEND))

    def test_reentry_failed(self):
        reenters = {"script": "return redis.call('GET', KEYS[1]) == ARGV[1] and 'OK' or redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', 2000)",
                    "expect": "OK"}
        nested = [{"acquire": "job"}, {"acquire": "job", "wait": "0s"}, {"work": "100ms"}]
        for acquire, bugs in ((SET, {"undisturbed-hold"}), (reenters, set())):
            result = run({**protocol(acquire=[acquire]), "reentrant": True}, clients={"A": nested, "B": turn("50ms", "0s")}, until="1s")
            self.assertEqual((result.status, result.bugs), (len(bugs), bugs), result.text)

    def test_release_failed(self):
        self.check("releases-other-token", "undisturbed-hold", "failed to release", A=works("1.9s"))

    def test_progress_of_one_attempt(self):
        self.check("no-finally", "key-left-behind", "nobody else held or wanted it", with_block=True,
                   A=turn()[:-1] + [{"release": "job", "throws": True}], B=turn("1s", "0s"))

    def test_progress_of_a_waiter(self):
        self.check("oversleeps", "progress", "B waited", [{"crash": "A", "at": "200ms"}], A=turn(), B=turn("100ms"))

    def test_gives_up_early(self):
        self.check("short-wait", "gives-up-early", "could have waited", watchdog=True, A=works("9s"), B=turn("100ms"))

    def test_library_crash(self):
        error = {"error": "n1", "text": "OOM", "client": "A", "at": "500ms", "for": "300ms"}
        for mistake, crashes in (("exits-on-error", True), ("", False)):
            result = run(lock(watchdog=True, mistake=mistake), clients={"A": works("3s"), "B": turn("1s")}, faults=[error])
            self.assertEqual([bug.startswith("library-crash") for bug in result.bugs], [True] * crashes, result.text)

    def test_bounded_calls(self):
        self.check("endless-wait", "bounded-calls", "within its bound", watchdog=True, A=works("5s"), B=turn("1s", "1s"))


class Search(unittest.TestCase):
    def assert_bug(self, result, bug, *phrases):
        self.assertEqual((result.status, result.bugs), (1, {bug}), result.text)
        for phrase in phrases:
            self.assertIn(phrase, result.text)

    def test_call_that_throws_without_a_fault_stops_the_search(self):
        for mistake in ("acquire-throws", "extend-throws"):
            result = search(lock(mistake=mistake), may_fail=True)
            self.assertEqual(result.status, 3, result.text)
            self.assertRegex(result.text, f"its {mistake.replace('-', ' ')}: .*Traceback.*one_mistake.py")

    def test_ttl_of_the_lock_file_is_believed(self):
        self.assert_bug(search(lock(mistake="seconds-as-milliseconds")), "short-ttl", "a TTL of 2 ms, but", "without a watchdog")

    def test_renewal_that_is_never_sent_has_no_line(self):
        result = search(lock(mistake="never-renews", watchdog=True))
        self.assert_bug(result, "not-renewed")
        self.assertNotIn(" line ", result.text)

    def test_deadline_of_an_extension_is_followed_to_its_harm(self):
        self.assert_bug(search(lock(mistake="extends-from-reply"), "--faults pause"), "wrong-deadline")

    def test_protected_code_throws(self):
        self.assert_bug(search(lock(mistake="no-finally", with_block=True)), "key-left-behind")
        self.assertEqual(search(lock(with_block=True)).status, 0)

    def test_release_that_does_not_wait_for_the_protected_code(self):
        self.assert_bug(search(lock(mistake="releases-at-once")), "deleted-by-owner", "Wait until the protected code")

    def test_correct_release_is_not_blamed_for_an_overwritten_key(self):
        result = search(lock(mistake="renews-by-set", watchdog=True), "--faults pause")
        self.assert_bug(result, "renewal-recreates-key", "also shows overwritten-by-non-owner", "return self.client.set(")

    def test_refused_caller_has_no_shared_token(self):
        self.assert_bug(search(lock("ignores_refusal")), "granted-without-quorum")

    def test_each_key_is_evicted_alone(self):
        self.assert_bug(search(lock("receipt_key"), "--faults evict"), "deleted-by-non-owner")

    def test_minority_replies_with_errors(self):
        result = search(flawed(mistake="error-fails-attempt"), "--faults error", servers=THREE_MASTERS)
        self.assert_bug(result, "progress", "n3")

    def test_lock_must_follow_a_failover(self):
        servers = {"n1": {"sentinels": 3, "down_after": "1s", "failover_timeout": "5s"}, "n1r": {"replica_of": "n1"}}
        for mistake, bugs in (("asks-sentinel-once", {"progress"}), ("", set())):
            result = run(lock("any_topology", mistake=mistake), servers=servers, until="400s",
                         clients={"A": turn() + turn("360s")}, faults=[{"crash": "n1", "at": "3s", "restart_after": "10s"}])
            self.assertEqual((result.status, result.bugs), (len(bugs), bugs), result.text)

    def test_watchdog_must_work_without_a_minority(self):
        for mistake, count in (("renewal-needs-all-masters", 1), ("", 0)):
            result = run(lock("any_topology", watchdog=True, mistake=mistake), servers=THREE_MASTERS,
                         clients={"A": works("6s"), "B": turn("1s")}, faults=[{"crash": "n3", "at": "300ms"}])
            self.assertEqual((result.status, len(result.bugs)), (count, count), result.text)

    def test_lead_is_a_bug_only_with_harm(self):
        long_ttl = protocol(acquire=[{**SET, "send": SET["send"][:-2] + ["EX", "$lease_ms"]}])
        harmless = search(long_ttl)
        self.assertEqual((harmless.status, harmless.labels), (0, {"long-ttl"}), harmless.text)
        self.assert_bug(search(long_ttl, "--faults crash"), "long-ttl", "Covered 1 run")

    def test_lead_of_a_random_run_can_be_replayed(self):
        # A server with the name of a generated client turns the planned trials off.
        result = search({"protocol": "setnx-only", "ttl": "2s"}, "--budget 3runs", servers={"N": {}})
        self.assert_bug(result, "key-without-ttl")

    def test_command_on_an_error_path_is_a_site(self):
        result = search(flawed(mistake="cleans-up-by-get-then-del"), "--faults drop_reply,pause")
        self.assert_bug(result, "deleted-by-non-owner-in-acquire")

    def test_bug_keeps_its_label_beside_an_excused_overlap(self):
        result = search(saved("blind-semaphore"), "")
        self.assertEqual((result.status, len(result.bugs)), (1, 1), result.text)

    def test_eviction_excuses_a_failed_release_even_after_a_renewal(self):
        self.assertEqual(search(saved("second-key"), "--faults evict").status, 0)

    def test_short_request_timeout_excuses_no_stall(self):
        self.assert_bug(search(saved("no-ttl-short-timeout"), ""), "key-without-ttl")

    def test_write_that_removed_the_ttl_is_blamed(self):
        self.assert_bug(search(saved("renewal-drops-ttl"), ""), "key-without-ttl-in-renewal", "> 3.001 s script")

    def test_contender_may_remove_an_expired_entry(self):
        result = run(lock("two_sorted_sets"), clients={"A": works("3s"), "B": turn("1s")})
        self.assertEqual((result.bugs, result.labels), (set(), {"long-work", "long-ttl"}), result.text)

    def test_key_of_a_cancelled_call_may_keep_out_another_caller(self):
        result = run(lock("receipt_key"), clients={"A": turn(), "C": {"process": "A", "steps": turn("500ms", "0s")}},
                     faults=[{"cancel": "A", "on": {"client": "A", "point": "command_sent"}}])
        self.assertEqual(result.bugs, set(), result.text)

    def test_error_reply_to_one_client_excuses_no_later_hold(self):
        error = {"error": "n1", "client": "A", "text": "OOM", "at": "400ms", "for": "200ms"}
        clients = {"A": works("1s") + turn("20s", "0s", {"work": "4s"}), "B": turn("22s")}
        for variant, bugs in (("error-ends-all-watchdogs", {"not-renewed"}), ("", set())):
            result = run(lock("lock_service", watchdog=True, variant=variant), clients=clients, faults=[error])
            self.assertEqual(result.bugs, bugs, result.text)

    def test_extend_does_not_restart_a_watchdog_that_gave_up(self):  # python-redis-lock 4.0.0
        result = run(lock("lock_service", watchdog=True, variant="renews-until-gone"),
                     clients={"A": works("1500ms", EXTEND, {"work": "310s"}), "B": turn("3s")},
                     faults=[{"error": "n1", "client": "A", "text": "OOM", "at": "400ms", "for": "200ms"}])
        self.assertEqual(result.bugs, {"not-renewed"}, result.text)

    def test_wrong_clock_may_move_a_deadline_by_a_few_milliseconds(self):
        clients = {"A": works("3s"), "B": turn("5s")}
        for fault in ({"rate_ppm": 80_000, "at": "1920ms", "for": "1s"}, {"rate_ppm": -80_000, "at": "0s", "for": "10ms"}):
            result = run(protocol(claim="deadline"), clients=clients, faults=[{"clock": "A", **fault}])
            self.assertLessEqual(result.labels, {"client-clock", "long-work"}, result.text)

    def test_late_renewal_is_not_excused_by_a_short_fault(self):
        result = run({**lock("renewal_chain", watchdog=True), "ttl": "16s"}, clients={"A": works("40s"), "B": turn("3s", "30s")},
                     faults=[{"error": "n1", "client": "A", "text": "OOM", "at": "9s", "for": "3s"}])
        self.assertEqual(result.labels, {"watchdog-gives-up", "library-crash-in-thread"}, result.text)


if __name__ == "__main__":
    unittest.main()
