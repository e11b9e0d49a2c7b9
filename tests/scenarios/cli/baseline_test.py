"""Tests the evidence of a table, and its comparison with a baseline.

usage: baseline_test.py HOLDFAST [TEST...]
"""

import json
import re
import shutil
import signal
import unittest
import unittest.mock
from pathlib import Path
from xml.etree import ElementTree

from lock_project import (BASELINE, CI_PAGE, DURABLE, FENCED, FIXED_LEASE, HERE, ONE_SERVER, PLAIN, PROTECTED, REPLICATED,
                          Locks, with_lock)
from project import ENVIRONMENT


class TwinLocks(Locks):
    def record_correct_twin(self, name):
        """Returns the lock file of the broken twin."""
        shutil.copy(HERE / f"twins/{name}.py", self.work)
        twin = json.loads((HERE / f"twins/{name}.json").read_text())
        self.record(twin)
        return with_lock(twin, options={"broken": True})

    def assert_separates_twins(self, name, row):
        self.assert_worse(self.record_correct_twin(name), row, "lock.options.broken: false -> true",
                          options=["--row", row])


# A and B both wait behind X. B is briefly paused, so that A is served first, and A then writes too late.
QUEUED_STALE_WRITE = {
    "servers": ONE_SERVER,
    "guarded": {"stock": {}},
    "lock": {"driver": "redis-py", "ttl": "2s", "retry": "100ms"},
    "clients": {
        "X": [{"acquire": "job"}, {"work": "500ms"}, {"release": "job"}],
        "A": [{"sleep": "100ms"}, {"acquire": "job", "wait": "30s"}, {"write": "stock"}, {"release": "job"}],
        "B": [{"sleep": "50ms"}, {"acquire": "job", "wait": "30s"}, {"write": "stock"}, {"release": "job"}],
    },
    "faults": [{"pause": "B", "at": "300ms", "for": "1s"},
               {"pause": "A", "on": {"client": "A", "point": "before_write"}, "for": "4s"}],
    "seeds": 3,
    "expect": "two holders and a stale write",
}


class Cases(TwinLocks):
    def test_tables_side_by_side_tell_a_bare_del_from_a_correct_lock(self):
        self.write("bare-del.json", with_lock(PLAIN, protocol="bare-del"))
        self.write("correct.json", PLAIN)
        log = self.holdfast("test bare-del.json correct.json", status=1)
        self.assertRegex(log, r"\n +bare-del.json: .* +correct.json: jobs of up to 5 s, TTL 10 s\n")
        self.assertRegex(log, r"\noutage +up to [\d.]+ s +data damaged +[\d.]+ s +bug +yes +[\d.]+ s\n")
        self.assertFalse(any(row["bug"] for row in self.table(1).values()))

    def test_stale_write_of_a_driver_is_seen_if_the_rival_was_already_waiting(self):
        self.write("stale.json", QUEUED_STALE_WRITE)
        self.holdfast("run stale.json")
        self.write("stale.json", QUEUED_STALE_WRITE | {"faults": QUEUED_STALE_WRITE["faults"][:1], "expect": "no violation"})
        self.holdfast("run stale.json")

    def test_driver_that_is_granted_first_but_returns_last_makes_no_write_stale(self):
        # The servers grant A before B. A writes first, so the writes are in the order of the grants.
        self.write("late.json", QUEUED_STALE_WRITE | {
            "clients": {
                "A": [{"acquire": "job", "wait": "0s"}, {"write": "stock"}, {"release": "job"}],
                "B": [{"sleep": "1s"}, {"acquire": "job", "wait": "9s"}, {"work": "1500ms"}, {"write": "stock"},
                      {"release": "job"}],
            },
            "faults": [{"pause": "A", "on": {"client": "A", "point": "command_sent"}, "for": "2500ms"}],
            "requires": ["A acquired after B acquired", "B wrote after A wrote"],
            "expect": {"mutual-exclusion": "violated", "stale-write": "holds"},
        })
        self.holdfast("run late.json")

    def test_lock_that_takes_its_own_key_for_a_rivals_is_worse(self):
        self.assert_separates_twins("own_key", "dropped reply")
        self.assertAlmostEqual(self.table()["dropped reply"]["unused"], 5, delta=0.5)  # The TTL.

    def test_row_that_no_longer_applies_is_worse(self):
        self.record(FENCED | {"servers": REPLICATED})
        log = self.assert_worse(FENCED, "failover", "no longer applies", 'servers.n2.replica_of: "n1" -> not set')
        self.assertRegex(log, r"\nsplit brain +not tested +WORSE\n")

        self.record(FENCED)
        self.assertNotIn("split brain", self.read(BASELINE))


class Protections(Locks):
    """Each test takes one protection from the lock of ci.md. The log must name the setting."""

    def assert_guarded(self, edits, row, *phrases, lock=PROTECTED, only_row=True):
        self.record(lock)
        weaker = lock
        for old, new in edits.items():
            weaker = weaker.replace(old, new)
        return self.assert_worse(weaker, row, *phrases, options=["--row", row] if only_row else [])

    def test_fencing(self):
        log = self.assert_guarded({'"fencing": true': '"fencing": false'}, "pause", "lock.fencing: true -> false",
                                  only_row=False)
        shown = re.search(r"\$ holdfast test\n(.*?)```", CI_PAGE, re.S)[1]
        for part in shown.split("...\n"):
            self.assertIn(part, log)

    def test_fencing_of_reads(self):
        self.assert_guarded({'"lock":': '"guarded": { "data": { "fencing": "writes" } }, "lock":'}, "pause",
                            'guarded.data.fencing: true -> "writes"')

    def test_wait(self):
        self.assert_guarded({'"replicas": 1': '"replicas": 0'}, "split brain", "lock.replicas: 1 -> 0")

    def test_confirmed_renewals(self):
        self.assert_guarded({'"replicas": 1': '"replicas": 1, "confirm_renewals": false'}, "split brain",
                            "lock.confirm_renewals: not set -> false")

    def test_watchdog(self):
        self.assert_guarded({'"watchdog": true': '"watchdog": false', '"work": "5s"': '"work": "2s"'}, "pause", "lock.watchdog: true -> false")

    def test_stop_on_loss(self):
        self.assert_guarded({'"abort_on_loss": true': '"abort_on_loss": false'}, "outage",
                            "abort_on_loss: true -> false")

    def test_fsync(self):
        # Tokens from the clock would protect the data even if the counter is lost.
        counter = PROTECTED.replace('"fencing": true', '"fencing": true, "fencing_clock": false')
        self.assert_guarded({"aof_always": "aof_everysec"}, "power loss", '"aof_always" -> "aof_everysec"', lock=counter)

    def test_wait_with_a_slow_failover(self):
        self.assert_guarded({'"replicas": 1': '"replicas": 0', '"down_after": "1s"': '"down_after": "30s"'},
                            "split brain", "lock.replicas: 1 -> 0", 'down_after: "1s" -> "30s"')


class Settings(Locks):
    """Each test records a baseline, and then changes one setting."""

    def test_much_shorter_ttl_with_a_watchdog_is_a_trade_off_that_fails(self):
        lock = {"servers": DURABLE, "lock": {"ttl": "10s"}}
        self.record(lock)
        self.assert_worse(with_lock(lock, ttl="1s"), "pause", "This is a trade-off")
        self.assertIn("client crash", self.rows_that_are("better"))

    def test_longer_ttl_does_not_hide_a_lost_protection(self):
        lock = {"servers": ONE_SERVER, "lock": {"ttl": "1s"}, "work": "15s"}
        self.record(lock | {"abort_on_loss": True})
        self.assert_worse(with_lock(lock, ttl="5s"), "outage", options=["--row", "outage"])

    def test_much_longer_ttl_fails(self):
        self.record(FIXED_LEASE)
        self.assert_worse(with_lock(FIXED_LEASE, ttl="30m"), "client crash", options=["--row", "client crash"])

    def test_much_longer_retry_delay_fails(self):
        self.record(FIXED_LEASE)
        self.assert_worse(with_lock(FIXED_LEASE, retry="5s"), "no fault")

    def test_slower_failover_fails(self):
        self.record(PROTECTED)
        self.assert_worse(PROTECTED.replace('"down_after": "1s"', '"down_after": "30s"'), "failover",
                          options=["--row", "failover"])
        self.assertGreater(self.table()["failover"]["unused"], 30)

    def test_fencing_counter_that_can_be_lost_fails(self):
        self.record(FENCED | {"abort_on_loss": True})
        self.assert_worse(with_lock(FENCED, fencing_clock=False) | {"abort_on_loss": True}, "eviction")

    def test_removing_wait_fails_although_the_holder_stops_on_a_loss(self):
        servers = DURABLE | {"n2": {"persistence": "aof_always", "replica_of": "n1"}}
        lock = {"servers": servers, "lock": {"ttl": "30s", "replicas": 1}, "abort_on_loss": True}
        self.record(lock)
        self.assert_worse(with_lock(lock, replicas=0), "split brain", "WORSE: name moves", "WORSE: failover")

    def test_watchdog_and_fencing_pass(self):
        for stops in False, True:
            self.record({"servers": DURABLE, "lock": FIXED_LEASE["lock"], "abort_on_loss": stops})
            for setting in "lock.watchdog=true", "lock.fencing=true":
                self.holdfast("test --row all --set", setting)

    def test_similar_retry_delays_pass(self):
        for recorded in 150, 300:
            self.record({"servers": DURABLE, "lock": {"ttl": "10s", "watchdog": False, "retry": f"{recorded}ms"}})
            for retry in 150, 200, 250, 300:
                self.holdfast(f"test --row all --set lock.retry={retry}ms")


class Rules(Locks):
    def test_harm_fails_only_against_a_baseline(self):
        self.write("mylock.json", PLAIN)
        self.assertRegex(self.holdfast("test"), r"\neviction +no +data damaged")
        self.assertFalse((self.work / BASELINE).exists())

    def test_update_is_repeatable_and_folders_skip_its_files(self):
        self.record(PLAIN)
        recorded = self.read(BASELINE)
        self.assertIn('\n    "eviction": { "one_holder": false, "data": "damaged", "unused": "', recorded)
        self.assertIn("No result is worse", self.holdfast("test --update --jobs 3"))
        self.assertEqual(self.read(BASELINE), recorded)
        self.assertEqual(self.holdfast("list --files ."), "test mylock.json\n")
        self.assertIn("1 of 1", self.holdfast("run . --seeds 1"))

    def test_better_result_and_new_row_pass(self):
        self.record(with_lock(FENCED, fencing=False))
        self.write("mylock.json", FENCED | {"servers": REPLICATED})
        log = self.holdfast("test")
        self.assertRegex(log, r"\neviction +no +data damaged -> protected .* better\n")
        self.assertIn("Not yet in the baseline: failover, split brain and name moves.\nRecord the new results", log)

    def test_figure_is_worse_only_beyond_the_resolution_but_every_change_is_shown(self):
        self.record(PLAIN)  # A crash blocks for about 10.2 s, and the lock tolerates a pause of almost 5 s.
        for row, cell, before, status in [("client crash", "unused", 9, 0), ("client crash", "unused", 8, 1),
                                          ("pause", "one_holder", 5.2, 0), ("pause", "one_holder", 5.4, 1)]:
            with self.subTest(row=row, before=before):
                self.edit_baseline(lambda file: file["rows"][row].update({cell: f"{before}s"}))
                self.assertIn(f" {before} s -> ", self.holdfast("test --row", row, status=status))

    def test_missing_baseline_is_stated_and_fails_in_ci(self):
        self.write("mylock.json", PLAIN)
        self.assertIn("Nothing was compared", self.holdfast("test"))
        with unittest.mock.patch.dict(ENVIRONMENT, CI="true"):
            self.holdfast("test", status=1)
            for report in "junit.xml", "report.md", "annotations.txt", "index.html":
                self.assertIn("there is no baseline", self.read("reports-out/test/" + report))
            self.assertIn("<failure", self.read("reports-out/test/junit.xml"))

            self.holdfast("test --set max_unused=1m")
            self.holdfast("test --set max_unused=1m --max-faults 0", status=1)
            self.holdfast("test --update")
            self.holdfast("test")

    def test_baseline_of_0_7_0_is_one_error(self):
        self.write("mylock.json", PLAIN)
        self.write(BASELINE, {"holdfast_baseline": 1, "ttl": "10s", "rows": {"GC pause": {"two_holders": True}}})
        self.assertRegex(self.holdfast("test", status=2), rf"\A{BASELINE}:1:\d+: .*0\.7\.0.*--update\n\Z")
        self.holdfast("test --update")

    def test_update_keeps_the_baseline_of_another_tool(self):
        self.write("mylock.json", PLAIN)
        self.write(BASELINE, "[1]")
        self.assertIn("did not write this file", self.holdfast("test --update", status=2))
        self.assertEqual(self.read(BASELINE), "[1]")

    def test_update_accepts_a_worse_result_but_no_bug(self):
        self.record(PLAIN)
        recorded = self.read(BASELINE)
        broken = with_lock(PLAIN, protocol="get-then-del")
        self.write("mylock.json", broken)
        self.assertIn(f"Did not record {BASELINE}", self.holdfast("test --update", status=1))
        self.assertEqual(self.read(BASELINE), recorded)

        self.record(broken | {"accept": {"deleted-by-non-owner": "known"}})
        self.assertNotEqual(json.loads(self.read(BASELINE))["rows"]["outage"]["one_holder"], True)
        self.write("mylock.json", broken)
        self.assertIn("BUG: deleted-by-non-owner", self.holdfast("test", status=1))

    def test_update_refuses_part_of_a_test(self):
        self.write("mylock.json", PLAIN)
        for option in "--faults=pause", "--max-faults=1", "--set=lock.ttl=5s", "--row=pause":
            self.assertIn("remove " + option.split("=")[0], self.holdfast("test --update", option, status=2))
        self.assertIn("the test is incomplete", self.holdfast("test --update --budget 20runs", status=1))

        with self.start("test", "--update", "--budget=1h") as test:
            self.assertIn("Testing", test.stdout.readline())
            test.send_signal(signal.SIGINT)
            test.communicate()
        self.assertEqual(test.returncode, 130)
        self.assertFalse((self.work / BASELINE).exists())

    def test_random_runs_do_not_enter_the_table(self):
        self.record(PLAIN)
        recorded = self.read(BASELINE)
        self.holdfast("test --update --budget 500runs --seed 7")
        self.assertEqual(self.read(BASELINE), recorded)

    def test_filter_compares_only_its_own_rows(self):
        self.record(FENCED)
        self.write("mylock.json", with_lock(FENCED, fencing=False))
        self.holdfast("test --faults drop_reply")
        self.assertNotIn("pause", self.table())
        self.holdfast("test --faults pause", status=1)

    def test_row_with_filtered_runs_does_not_count_as_better(self):
        # A minority also fails in other ways than by a crash, and these runs cannot rule out their harm.
        self.record({"servers": {"n1": {}, "n2": {}, "n3": {}}, "lock": {"algorithm": "redlock", "ttl": "2s"}})
        self.assertRegex(self.holdfast("test --faults crash"), r"\nminority outage .* partly tested\n")
        self.assertEqual(self.rows_that_are("better"), set())

    def test_every_resource_needs_its_fencing(self):
        guarded = {"orders": {"fencing": True}, "stock": {"fencing": True, "start": 5, "checked_by": ["oversold"]}}
        self.record(FENCED | {"guarded": guarded})
        self.assertEqual(self.table()["pause"]["data"], "protected")
        for name, resource in guarded.items():
            self.assert_worse(FENCED | {"guarded": guarded | {name: resource | {"fencing": False}}}, "pause",
                              f"guarded.{name}.fencing: true -> false", options=["--faults", "pause"])
            self.holdfast("run reports-out/test/mylock.evidence/pause.json")

    def test_much_shorter_ttl_hides_no_stall(self):
        self.record(with_lock(PLAIN, ttl="30s"))
        self.holdfast("test --max-faults 0 --set lock.ttl=2s --set lock.retry=4s", status=1)
        self.assertIn("no fault", self.rows_that_are("worse"))

    def test_lock_that_refuses_callers_keeps_the_data_safe(self):
        self.record({"servers": REPLICATED, "lock": {"ttl": "2s", "replicas": 1}})
        self.assertEqual(self.table()["failover"]["data"], "safe")

    def test_renamed_lock_file_does_not_lose_its_baseline(self):
        self.record(PLAIN)
        (self.work / "mylock.json").rename(self.work / "renamed.json")
        self.assertIn("rename the baseline to renamed.baseline.json", self.holdfast("test renamed.json", status=2))

    def test_search_that_replaces_an_outdated_finding_uses_the_baseline(self):
        self.write("mylock.json", with_lock(PLAIN, protocol="get-then-del"))
        self.holdfast("test --fail-fast", status=1)
        self.record(with_lock(FENCED, ttl="10s"))
        self.write("mylock.json", PLAIN)
        self.assertIn("WORSE", self.holdfast("test mylock.findings/deleted-by-non-owner.json", status=1))

    def test_filtered_test_does_not_advise_to_remove_an_accepted_bug(self):
        self.write("mylock.json", PLAIN | {"accept": {"deleted-by-non-owner": "Known."}})
        self.assertIn("you can remove it", self.holdfast("test"))
        self.assertNotIn("you can remove it", self.holdfast("test --faults crash"))

    def test_merge_compares_and_records_the_whole_table(self):
        self.record(FENCED)
        recorded = self.read(BASELINE)
        self.write("mylock.json", with_lock(FENCED, fencing=False))
        whole = self.holdfast("test", status=1)
        for shard in "1/2", "2/2":
            self.holdfast("test --shard", shard)
        self.assertEqual(self.holdfast("merge reports-out", status=1), whole)

        self.assertIn("pass it to holdfast merge", self.holdfast("test --shard 1/2 --update", status=2))
        self.holdfast("merge reports-out --update")
        self.assertNotEqual(self.read(BASELINE), recorded)
        self.holdfast("test")

    def test_failure_names_a_changed_version(self):
        self.record(FENCED)
        self.edit_baseline(lambda file: file["versions"].update(Holdfast="0.0.1"))
        self.holdfast("test")
        self.assert_worse(with_lock(FENCED, fencing=False) | {"servers": {"n1": {"version": "7.2"}}}, "pause",
                          'Holdfast: "0.0.1" -> ', '"Redis 8.0" -> "Redis 7.2"')

    def test_damaged_baseline_is_one_error(self):
        self.record(PLAIN)
        recorded = self.read(BASELINE)
        for text in ["", '["holdfast"]', recorded[:200], "<<<<<<< HEAD\n" + recorded, "[" * 100_000 + recorded,
                     recorded.replace('"damaged"', '"fine"'), recorded.replace('"5s"', '"0s"'), recorded.replace("pause", "nap"),
                     recorded.replace('"one_holder": true, ', ""), recorded.replace('"unused": "', '"unused": "-'),
                     recorded.replace('"holdfast_baseline": 2', '"holdfast_baseline": 3'),
                     json.dumps(json.loads(recorded) | {"rows": {}})]:
            with self.subTest(text[:300]):
                self.write(BASELINE, text)
                self.assertRegex(self.holdfast("test", status=2), rf"\A{BASELINE}:\d+:\d+: .*--update\n\Z")
        self.holdfast("test --update")
        self.assertEqual(self.read(BASELINE), recorded)

    def test_each_bug_is_printed_before_the_test_ends(self):
        self.write("mylock.json", with_lock(PLAIN, protocol="bare-del"))
        with self.start("test", "--budget=1h") as test:
            self.assertTrue(any(line.startswith("  remedy") for line in test.stdout))
            self.assertTrue((self.work / "mylock.findings/deleted-by-non-owner.json").exists())
            test.send_signal(signal.SIGINT)
            self.assertNotIn("BUG: deleted-by-non-owner causes two holders", test.communicate()[0])

    def test_removed_commands_name_their_replacement(self):
        self.assertIn("pass several lock files to holdfast test", self.holdfast("compare a b", status=2))
        self.assertIn("holdfast test --update", self.holdfast("new --suite mylock.json", status=2))


class Evidence(Locks):
    def assert_each_cell_is_shown(self):
        """Runs the scenario of each cell from another folder, and compares its measurement with the cell."""
        shutil.copytree(self.work / "reports-out/test/mylock.evidence", self.work / "kept")
        measured = {}
        for file in (self.work / "kept").iterdir():
            seed = re.search(r"// Seed (\d+)", file.read_text())[1]
            self.holdfast(f"run kept/{file.name} --allow-exec --trace --out kept-out --seed {seed} --seeds 1")
            trace = json.loads(self.read("kept-out/report.json"))["scenarios"][0]["traces"][0]
            measured[file.name] = trace["check_result"]["measured"]

        for name, row in self.table().items():
            with self.subTest(name):
                holders, data, unused = (measured[Path(file).name] for file in row["evidence"])
                self.assertEqual(holders["two_holders"], not row["one_holder"])
                self.assertEqual(data["data"], row["data"])
                self.assertAlmostEqual(unused["unused_ns"] / 1e9, row["unused"], delta=0.1)
        for page in re.findall(r'"><a href="([^"]*)"', self.read("reports-out/test/index.html")):
            self.assertTrue((self.work / "reports-out/test" / page).exists(), page)

    def test_scenarios_of_the_built_in_lock_show_their_cells(self):
        self.record(FENCED | {"servers": REPLICATED})
        self.assert_each_cell_is_shown()

    def test_scenarios_of_a_driver_show_their_cells(self):
        shutil.copy(HERE / "twins/own_key.py", self.work)
        self.write("mylock.json", {"servers": ONE_SERVER, "lock": {"driver": "own_key.py", "ttl": "2s"}})
        self.holdfast("test --faults pause,crash")
        self.assert_each_cell_is_shown()
        self.assertIn("holdfast run", self.holdfast("test kept/pause.json", status=2))

        # The file finds its driver from any working directory.
        self.work = self.work / "kept"
        self.holdfast("run pause.json --allow-exec")

    def test_reports_show_a_worse_row(self):
        self.record(FENCED)
        log = self.assert_worse(with_lock(FENCED, fencing=False), "pause")
        replay = re.search(r"replay +holdfast (.*)", log)[1]
        shutil.rmtree(self.work / "reports-out")  # As on another machine than that of the log.
        self.assertIn("a lost update", self.holdfast(replay, status=1))
        self.holdfast("test", status=1)

        markdown = self.read("reports-out/test/report.md")
        self.assertIn(r"| eviction | no | **data protected -\> damaged** |", markdown)
        self.assertIn(r"lock.fencing: true -\> false", markdown)
        self.assertIn("title=WORSE%3A pause", self.read("reports-out/test/annotations.txt"))

        cases = {case.get("name"): case for case in ElementTree.parse(self.work / "reports-out/test/junit.xml").iter("testcase")}
        for name, row in self.table().items():
            self.assertEqual(cases[f"mylock: {name}"].find("failure") is not None, row["change"] == "worse")


class Twins(TwinLocks):
    """Each broken lock is worse than its correct twin, even if the contract finds no bug in it. Cases has one more."""

    def test_missed_wake_up(self):
        self.assert_separates_twins("missed_wake_up", "pause")

    def test_redlock_that_cleans_up_where_it_was_granted(self):
        self.assert_separates_twins("redlock_cleans_granted", "dropped reply")

    def test_redlock_that_cleans_up_the_first_masters(self):
        self.assert_separates_twins("redlock_cleans_first", "dropped reply")

    def test_failed_try_that_keeps_its_first_key_is_a_bug_too(self):
        self.write("mylock.json", self.record_correct_twin("two_keys"))
        log = self.holdfast("test mylock.json --max-faults 0", status=1)
        self.assertIn("BUG: progress", log)  # It needs no fault, so nothing excuses it.
        self.assertIn("no fault", self.rows_that_are("worse"), log)


class Stability(Locks):
    """A harmless change to a correct lock makes no cell worse."""

    def assert_stable(self, lock):
        self.record(lock)
        for retry in "150ms", "300ms":
            self.holdfast("test --row all --set lock.retry=" + retry)
        # Other latencies change the order of events much as another seed would.
        self.holdfast("test --row all --set network.latency.median=170us --set network.latency.p99=1ms")

    def test_built_in_lock_on_sentinel(self):
        self.assert_stable(PROTECTED)

    def test_built_in_redlock(self):
        self.assert_stable({"servers": {name: {} for name in "xyz"}, "lock": {"algorithm": "redlock", "ttl": "4s"}})

    def test_built_in_lock_on_a_cluster(self):
        servers = {name: {} for name in "xyz"} | {name + "r": {"replica_of": name} for name in "xyz"}
        self.assert_stable({"servers": servers, "cluster": {"node_timeout": "1s"}, "lock": {"ttl": "10s"}})
        self.assertFalse(self.table()["failover"]["one_holder"])  # The faults hit the key's shard.

    def test_default_lock(self):
        self.assert_stable({"servers": ONE_SERVER, "lock": {"ttl": "10s"}})

    def test_protocol(self):
        self.assert_stable(PLAIN)

    def test_redis_py(self):
        self.assert_stable({"servers": ONE_SERVER, "lock": {"driver": "redis-py", "ttl": "5s"}})

    def test_driver_that_waits_for_a_message(self):
        shutil.copy(HERE / "twins/missed_wake_up.py", self.work)
        self.assert_stable(json.loads((HERE / "twins/missed_wake_up.json").read_text()))

        self.write("missed_wake_up.py", self.read("missed_wake_up.py").replace("request.key", '("app:" + request.key)'))
        self.holdfast("test")


class Live(Locks):
    def test_stale_write_of_a_driver(self):
        self.write("stale.json", QUEUED_STALE_WRITE)
        self.holdfast("run stale.json --world live")

    def test_crashed_holder_leaves_the_lock_unused(self):
        turn = [{"acquire": "job", "wait": "30s"}, {"work": "100ms"}, {"release": "job"}]
        self.write("crash.json", with_lock(PLAIN, ttl="4s") | {
            "clients": {"A": turn, "B": [{"sleep": "1s"}, *turn]},
            "faults": [{"crash": "A", "on": {"client": "A", "point": "acquired"}}],
        })
        self.assertIn("unused: ", self.holdfast("run crash.json --world live"))

    def test_evidence_is_confirmed(self):
        self.write("mylock.json", with_lock(FENCED, ttl="1s"))
        log = self.holdfast("test --faults pause,crash --confirm-live")
        self.assertRegex(log, r"pause +confirmed: two holders, data protected")
        self.assertRegex(log, r"client-crash +[a-z ]+: one holder, data safe")
        self.assertRegex(log, r"power-loss +not run: ")


unittest.main()
