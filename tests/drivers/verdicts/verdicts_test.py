"""Usage: verdicts_test.py HOLDFAST [TEST...]

Checks verdicts and explanations that were once wrong. Each test has a lock that must be caught, and
its correct twin, which must pass the same scenario. tests/bug_benchmark has the real libraries.
"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(1, str(HERE.parents[1] / "support"))
from require_report import require_report

HOLDFAST = str(pathlib.Path(sys.argv.pop(1)).resolve())
os.environ["HOLDFAST_PYTHON"] = "/usr/bin/python3"  # Debian's redis module, whatever else is installed.
THREE_MASTERS = {"n1": {}, "n2": {}, "n3": {}}
SET = {"send": ["SET", "$key", "$token", "NX", "PX", "$lease_ms"], "expect": "OK"}
DELETE = {"script": "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"}


def turn(start="0s", wait="8s", *steps):
    return [{"sleep": start}, {"acquire": "job", "wait": wait}, *(steps or [{"work": "500ms"}]), {"release": "job"}]


def protocol(**keys):
    return {"protocol": {"holdfast-protocol": 1, "name": "p", "claim": "until_lost", "acquire": [SET],
                         "release": [DELETE], **keys}, "request_timeout": "10s"}


def holdfast(*arguments, cwd=None):
    trust = [] if arguments[0] in ("new", "test") else ["--allow-exec"]
    result = subprocess.run([HOLDFAST, *arguments, *trust], cwd=cwd, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True)
    require_report(result, cwd)
    return result


def read_labels(folder):
    """Returns the label and the name of each finding in the reports of `run` or `test`. Raises without a report."""
    if (file := folder / "test/findings.json").exists():
        findings = json.loads(file.read_text())["searches"][0]["findings"]
        return [(one["label"], one["id"].split()[0]) for one in findings]
    return [(one["label"], one["name"]) for scenario in json.loads((folder / "report.json").read_text())["scenarios"]
            for run in scenario["violations"] for one in run.get("labels", [])]


class Result:
    """Runs `holdfast COMMAND` on a scenario with a TTL of 2 s.

    Fails the test if Holdfast exits with an error, unless `may_fail` is set. After an error, there are no `labels` or `bugs`.
    """

    def __init__(self, command, lock, keep_going=True, may_fail=False, **keys):
        with tempfile.TemporaryDirectory() as folder:
            file = pathlib.Path(folder, "case.json")
            file.write_text(json.dumps({"servers": {"n1": {}}, "lock": {"ttl": "2s", **lock}, **keys}))
            stop = ["--fail-fast"] if command.startswith("test") and not keep_going else []
            done = holdfast(*command.split(), *stop, file, "--out", folder)
            if done.returncode in (0, 1):
                found = read_labels(pathlib.Path(folder))
                self.labels = {name for _, name in found}
                self.bugs = {name for label, name in found if label == "bug"}
            elif not may_fail:
                raise AssertionError(f"Holdfast exited with {done.returncode} instead of giving a verdict:\n{done.stdout}")
            report = "".join(file.read_text() for file in pathlib.Path(folder).glob("report.md"))
        self.status = done.returncode
        self.text = " ".join((done.stdout + report.replace("\\", "")).split())


def run(lock, **keys):
    return Result("run --seeds 1", lock, **keys)


def flawed(watchdog=False, **options):
    return {"driver": str(HERE / "flawed_lock.py"), "watchdog": watchdog, "options": options}


def plain(**options):
    return {"driver": str(HERE / "locks/plain_lock.py"), "options": options}


class Case(unittest.TestCase):
    def assert_passes(self, result):
        self.assertEqual((result.status, result.labels), (0, set()), result.text)

    def assert_no_bug(self, result):
        self.assertEqual(result.bugs, set(), result.text)

    def assert_label(self, result, label, *phrases):
        self.assertIn(label, result.labels, result.text)
        for phrase in phrases:
            self.assertRegex(result.text, phrase)

    def assert_separates(self, mistake, label, *phrases, options=None, **scenario):
        """Expects the label for the lock with the mistake, and a pass without it."""
        self.assert_label(run(flawed(mistake=mistake, **options or {}), **scenario), label, *phrases)
        self.assert_passes(run(flawed(**options or {}), **scenario))


class Excuses(Case):
    def test_lock_must_work_without_a_minority(self):  # redlock-rb 2.0.1
        self.assert_separates("error-fails-attempt", "progress", "crash n3.* A: acquire job -> failed .* n1 and n2: SET",
                              servers=THREE_MASTERS, clients={"A": turn() + turn("15s", "0s")},
                              faults=[{"crash": "n3", "at": "2s"}])

    def test_dead_majority_excuses_a_waiter(self):
        result = run(flawed(), servers=THREE_MASTERS, clients={"A": turn() + turn("15s", "10s")},
                     faults=[{"crash": name, "at": "2s"} for name in ("n2", "n3")])
        self.assertEqual(result.labels, {"unreachable"}, result.text)
        self.assert_no_bug(result)

    def test_fault_elsewhere_does_not_excuse_a_leftover_key(self):  # Redisson 3.19.3
        self.assert_separates("no-cleanup", "key-left-behind-in-acquire", options={"replicas": 1},
                              servers={"n1": {}, "r": {"replica_of": "n1"}},
                              clients={"A": turn() + turn("2s", "0s"), "B": turn("3.5s")},
                              faults=[{"partition": ["n1", "r"], "at": "1.5s", "for": "1.5s"}])

    def test_queue_entry_of_a_lost_waiter_is_no_bug(self):
        for heartbeat_ms in (5_000, 10_000):
            lock = {"driver": str(HERE / "queue_lock.py"), "ttl": "3s", "retry": "200ms",
                    "options": {"heartbeat_ms": heartbeat_ms}}
            result = run(lock, clients={"A": turn("0s", "0s", {"work": "2s"}), "B": turn("500ms", "1500ms"),
                                        "C": turn("2100ms", "20s")},
                         faults=[{"partition": ["B", "n1"], "mode": "refuse", "at": "1900ms", "for": "2s"}])
            self.assert_no_bug(result)

    def test_ordinary_drift_hides_no_bug(self):
        result = Result("test --budget 300runs", protocol(claim="deadline_from_reply"),
                        servers={"n1": {"clock": {"rate_ppm": 20}}})
        self.assertEqual(result.bugs, {"unchecked-validity", "wrong-deadline"}, result.text)

    def test_slow_clock_that_recovers_before_the_stated_deadline_is_no_bug(self):
        on = {"client": "A", "point": "quorum_counted"}
        result = run({"protocol": "set-nx-px"}, clients={"A": turn("0s", "4s", {"work": "7s"}), "B": turn("1s")},
                     faults=[{"clock": "A", "rate_ppm": -400000, "for": "2.8s", "on": on},
                             {"pause": "A", "for": "1.7s", "on": on}])
        self.assertEqual(result.bugs, set(), result.text)
        self.assertIn("two holders", result.text)

    def test_wrong_clocks_are_no_bug_of_an_absolute_expiry_time(self):
        result = Result("test --budget 1000runs --faults clock", {"protocol": "pxat-client-clock"})
        self.assertEqual((result.status, result.bugs), (0, set()), result.text)

    def test_tiny_fsync_hides_no_bug(self):
        result = run(protocol(release=[{"send": ["GET", "$key"]}]), servers={"n1": {"persistence": "aof_always"}},
                     clients={"A": turn(), "B": turn("1s")},
                     faults=[{"slow_fsync": "n1", "by": "1us", "at": "0s"}])
        self.assert_label(result, "key-left-behind")

    def test_frozen_clock_is_no_late_grant(self):
        freeze = {"clock": "A", "freeze": True, "on": {"client": "A", "point": "acquire_sent"}, "for": "10ms"}
        self.assertEqual(run({}, clients={"A": turn("1s")}, faults=[freeze]).labels, set())

    def test_short_ttl_is_not_long_work(self):
        lock = protocol(acquire=[{**SET, "send": SET["send"][:-1] + ["1600"]}])
        self.assert_label(run(lock, clients={"A": turn("0s", "0s", {"work": "1.9s"}), "B": turn("1s")}), "short-ttl")
        # Beside a wrong clock, the same overlap gets no cause.
        self.assertEqual(Result("test --budget 300runs", lock).bugs - {"mutual-exclusion"}, {"short-ttl"})


class Renewals(Case):
    EXTENDS = {"repeat": 4, "steps": [{"work": "1s"}, {"extend": "job"}]}

    def test_successful_extend_must_move_the_expiry(self):  # go-zero 1.3.1
        self.assert_separates("extend-does-nothing", "false-renewal",
                              clients={"A": turn("0s", "0s", self.EXTENDS), "B": turn("500ms")})

    def test_extend_must_not_create_a_lost_key(self):  # RedBeat 0.13
        clients = {"A": turn("0s", "0s", {"work": "3s"}, {"extend": "job"}), "B": turn("2300ms", "0s", {"work": "1ms"})}
        self.assert_label(run(flawed(mistake="extend-recreates-key"), clients=clients), "renewal-recreates-key")
        self.assertEqual(run(flawed(), clients=clients).labels, {"long-work"})

    def test_delete_is_put_down_to_the_extend(self):  # redsync 4.12.0
        self.assert_separates("extend-deletes-after-error", "deleted-by-owner-in-renewal", "A: extend job.* > 1.00. s n2: script",
                              "Never delete the key in a renewal", servers=THREE_MASTERS,
                              clients={"A": turn("0s", "0s", self.EXTENDS), "B": turn("500ms")},
                              faults=[{"crash": "n3", "at": "700ms"}])

    def test_ttl_must_not_shrink(self):  # rueidis 1.0.69
        self.assert_separates("delays-add-up", "short-ttl-in-renewal",
                              options={"watchdog": True},
                              clients={"A": turn("0s", "0s", {"work": "12s"}), "B": turn("6s")},
                              faults=[{"delay": ["A", "n1"], "by": "100ms", "direction": "to_client", "at": "200ms"}])

    def test_stopped_renewal_is_no_short_ttl(self):  # rueidis 1.0.49
        self.assert_separates("renewal-stops", "watchdog-gives-up", options={"watchdog": True, "keys": 3},
                              clients={"A": turn("0s", "0s", {"work": "4s"}), "B": turn("1s")},
                              faults=[{"drop_reply": ["A", "n1"], "reset": True, "at": "600ms"}])

    def test_busy_loop_has_a_rate(self):  # rueidis 1.0.80
        self.assert_separates("renewal-spins", "busy-loop", r"[\d,]+ commands per second", options={"watchdog": True},
                              clients={"A": turn("0s", "0s", {"work": "20s"}),
                                       "B": turn("19s")})

    def test_busy_waiter_that_gets_the_lock(self):
        self.assert_separates("waiter-spins", "busy-loop", clients={"A": turn(), "B": turn("200ms")})


class Findings(Case):
    def test_ttl_margin_is_a_note_that_hides_nothing(self):  # go-zero 1.3.1
        clients = {"A": turn(), "B": turn("200ms")}
        self.assert_separates("release-does-nothing", "key-left-behind", options={"margin": 1.0}, clients=clients)
        self.assertIn("keys get up to 1 s more than the lease", run(flawed(margin=1.0), clients=clients).text)
        self.assert_label(run(flawed(margin=60.0), clients=clients), "long-ttl")

    def test_stall_that_ends_is_told_from_one_that_does_not(self):  # redlock-universal 0.8.2 and 0.8.5
        scenario = {"clients": {"A": turn() + turn("1s", "320s")}, "until": "330s",
                    "faults": [{"error": "n1", "text": "OOM command not allowed", "at": "1s", "for": "2s"}]}
        self.assert_label(run(flawed(cool_down=1e6), **scenario), "progress")
        self.assert_label(run(flawed(cool_down=60.0), **scenario), "slow-recovery", "it got the lock at 61")

    def test_stall_quotes_the_error(self):  # aioredlock 0.7.0
        self.assert_separates("loads-script-once", "progress", "script job -> NOSCRIPT",
                              clients={"A": turn() + turn("300s")}, until="320s",
                              faults=[{"restart": "n1", "at": "1s"}])

    def test_error_taken_for_success_is_no_shared_token(self):
        result = run(flawed(mistake="error-is-success", constant_token=True),
                     clients={"A": turn("0s", "0s", {"work": "1s"}), "B": turn("500ms")},
                     faults=[{"error": "n1", "text": "OOM", "client": "B", "at": "400ms", "for": "200ms"}])
        self.assert_label(result, "granted-without-reply")

    def test_callers_of_one_process_may_share_a_token(self):
        clients = {"A": turn("0s", "0s", {"work": "1s"}), "B": {"process": "A", "steps": turn("500ms")}}
        result = run(flawed(mistake="reenters-by-token", constant_token=True), clients=clients)
        self.assertEqual(result.bugs, {"shared-token"}, result.text)

    def test_keys_that_two_callers_set_at_once_with_one_token_show_a_shared_token(self):
        # After the pause, B's late DEL and the next attempts of A and C are sent in the same instant.
        clients = {"A": turn("1s"), "B": {"process": "A", "steps": turn("0s", "0s", {"work": "1.5s"})},
                   "C": {"process": "A", "steps": turn("1s")}}
        pause = {"pause": "A", "on": {"client": "A", "point": "before_release"}, "for": "1s"}

        def bugs(protocol):  # A report has only the first seed that violates a property.
            return {bug for seed in range(1, 16) for bug in Result(
                f"run --seed {seed} --seeds 1", {"protocol": protocol}, clients=clients, faults=[pause]).bugs}

        self.assertEqual(bugs("constant-value"), {"shared-token"})
        self.assertEqual(bugs("set-nx-px"), set())


class Guesses(Case):
    CLIENTS = {"A": turn(), "B": turn("200ms") + [{"sleep": "1s"}]}

    def test_keys_that_do_not_fit_are_not_checked(self):  # redis-rate-limiters
        result = run({"driver": str(HERE / "list_semaphore.py")}, clients=self.CLIENTS)
        self.assert_passes(result)
        self.assertIn('"key"', result.text)

    def test_key_that_either_caller_may_have_set_excuses_both(self):  # Redisson 3.16.0
        pause = {"pause": "A", "on": {"client": "A", "point": "command_sent"}, "for": "2.6s"}
        clients = {"A": turn(), "B": {"process": "A", "steps": turn()}, "C": {"process": "A", "steps": turn("200ms")}}
        result = run(flawed(hide_token=True), clients=clients, faults=[pause])
        self.assert_no_bug(result)

    def test_key_of_a_cancelled_caller_is_not_held_against_another(self):
        result = run(flawed(), servers=THREE_MASTERS, clients={"A": turn(), "B": {"process": "A", "steps": turn()}},
                     faults=[{"cancel": "A", "on": {"client": "A", "point": "command_sent"}}])
        self.assert_no_bug(result)

    def test_expired_key_of_a_cancelled_caller_explains_no_stall(self):  # walrus 0.8.0
        result = run(flawed(mistake="waiter-oversleeps", hide_token=True),
                     clients={"A": turn("100us", "20s"), "B": {"process": "A", "steps": turn("0s", "20s")}},
                     faults=[{"cancel": "B", "on": {"client": "A", "point": "command_sent"}}])
        self.assertEqual(result.labels, {"progress", "bounded-calls"}, result.text)

    def test_majority_of_declared_keys_backs_a_holder(self):
        clients = {"A": turn("0s", "0s", {"work": "1s"}), "B": turn("200ms")}
        evict = [{"evict": "n1", "key": f"job:{i}", "at": "100ms"} for i in range(2)]
        self.assert_passes(run(flawed(keys=3), clients=clients, faults=evict[:1]))
        self.assert_label(run(flawed(keys=3), clients=clients, faults=evict), "eviction")

    def test_what_is_not_simulated_gives_no_verdict(self):
        for name, step in {"PFADD": {"script": "redis.call('PFADD', 'audit', 'a')"},
                           "SETBIT": {"send": ["SETBIT", "$key", "0", "1"]},
                           "IFDEQ": {"send": ["DELEX", "$key", "IFDEQ", "72e2030f8c76163f"]}}.items():
            for command in ("run --seeds 1", "test --budget 30runs"):
                result = Result(command, protocol(release=[step, DELETE]), clients=self.CLIENTS,
                                servers={"n1": {"version": "8.4"}}, may_fail=True)
                self.assertEqual(result.status, 3, result.text)
                self.assertIn(name, result.text)


class Timings(Case):
    def waiter(self, **options):
        return [{"sleep": "1s"}, {"acquire": "job", "on_failure": "retry", **options}, {"release": "job"}]

    def test_single_attempt_with_a_long_ttl_shows_its_bug(self):
        result = Result("test", plain(wait="once", release="DEL") | {"ttl": "1h"}, keep_going=False)
        self.assertEqual(result.bugs, {"deleted-by-non-owner"}, result.text)
        self.assertNotIn("slow", result.text)

    def test_caller_retries_at_its_own_interval_with_whole_milliseconds(self):
        clients = {"A": turn("0s", "0s", {"work": "1500ms"}), "B": self.waiter(wait="9s", retry="3s")}
        self.assert_passes(run(plain(wait="once"), clients=clients, requires=["B acquired after 4s"]))

    def test_caller_that_retries_seldom_is_stalled_and_sees_the_error(self):
        result = run(plain(wait="once", breaks=True) | {"ttl": "1h"}, until="5h",
                     clients={"A": self.waiter(wait="4h", retry="144s"), "B": self.waiter(wait="4h", retry="144s")})
        self.assertIn("progress", result.bugs, result.text)
        self.assertIn("-> failed: ValueError: the pool is closed", result.text)


class Servers(Case):
    LOGINS = ("redis://app:secret@", "redis://:secret@")
    ADVICE = 'rejected DELEX, which its version (by default Redis 7.0) lacks; if your server has it, set "version": "8.4"'

    def test_any_credentials_are_accepted(self):
        for url in self.LOGINS:
            self.assert_passes(run(plain(url=url)))

    def test_long_sync_delay_excuses_nothing_without_a_sync(self):
        servers = {"n1": {"repl_diskless_sync_delay": "6s"}, "r1": {"replica_of": "n1"}}
        self.assertTrue(run(plain(breaks=True), servers=servers, clients={"A": turn()}).bugs)

    def test_tls_handshake_is_named(self):
        result = Result("test", plain(url="rediss://"), may_fail=True)
        self.assertEqual(result.status, 3, result.text)
        self.assertIn("began a TLS handshake", result.text)

    def test_newer_command_is_named_after_a_pass_and_after_an_error(self):
        for command, release, status in (("test --max-faults 0", "DELEX?", 0), ("run --seeds 1", "DELEX?", 0),
                                         ("test", "DELEX", 3)):
            result = Result(command, plain(wait="once", release=release), may_fail=True)
            self.assertEqual(result.status, status, result.text)
            self.assertIn(self.ADVICE, result.text)

    def test_newer_option_in_a_script_is_named(self):
        release = [{"script": "redis.pcall('SET', 'x', 1, 'IFEQ', 0)"}, DELETE]
        self.assertIn("rejected SET IFEQ", run(protocol(release=release)).text)

    def test_later_release_has_the_command_and_shows_its_misuse(self):
        result = Result("test", plain(release="DELEX?"), keep_going=False, servers={"n1": {"version": "8.8"}})
        self.assertEqual(result.bugs, {"deleted-by-non-owner"}, result.text)
        self.assertNotIn("rejected DELEX", result.text)

    def test_version_must_be_a_known_release(self):
        for version, status in {"9.0.1": 0, "valkey-9.1": 0, "6.0": 2, "10.0": 2, "valkey-7": 2}.items():
            self.assertEqual(run({}, servers={"n1": {"version": version}}, may_fail=True).status, status, version)


class Live(Case):
    def test_any_credentials_are_accepted(self):
        clients = {name: {"lock": plain(url=url), "steps": turn()} for name, url in zip("AB", Servers.LOGINS)}
        self.assert_passes(Result("run --world live", plain(), clients=clients, requires=["A acquired", "B acquired"]))

    def test_what_is_not_simulated_runs_live(self):
        audit = {"script": "redis.call('PFADD', 'audit', 'a')"}
        lock = {**protocol(release=[audit, DELETE]), "request_timeout": "500ms"}  # Clients linger for four of these.
        self.assert_passes(Result("run --world live", lock, clients=Guesses.CLIENTS, worlds=["sim", "live"]))


if __name__ == "__main__":
    unittest.main()
