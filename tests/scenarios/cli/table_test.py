"""Tests the figures in the table of `holdfast test`, and what a lock file can require of them.

usage: table_test.py HOLDFAST [TEST...]
"""

import json
import shlex
import unittest

from lock_project import BASELINE, DURABLE, FENCED, FIXED_LEASE, HERE, ONE_SERVER, PLAIN, REPLICATED, Locks, with_lock

WATCHDOG_DRIVER = str(HERE.parents[1] / "drivers/verdicts/locks/shared_state.py")


class Tolerances(Locks):
    def assert_tolerates(self, lock, row, seconds):
        """The figure must be within 5 % of the arithmetic, and never above it."""
        measured = self.measure(lock, row)
        self.assertFalse(measured["one_holder"])
        self.assertTrue(0.95 * seconds <= measured["tolerance"] <= seconds, f"{measured} for {lock}")

    def test_fixed_lease_tolerates_its_ttl_minus_the_job(self):
        for ttl in 6, 15, 30:
            for row in "pause", "server clock":
                self.assert_tolerates(with_lock(FIXED_LEASE, ttl=f"{ttl}s"), row, ttl - 5)
        self.assert_tolerates(FIXED_LEASE, "long work", 30)
        self.assert_tolerates(with_lock(FIXED_LEASE, driver="redis-py", ttl="10s"), "pause", 5)

    def test_watchdog_tolerates_its_ttl_minus_the_renewal_interval(self):
        for ttl in 1, 10:
            self.assert_tolerates(with_lock(FIXED_LEASE, watchdog=True, ttl=f"{ttl}s"), "pause", ttl * 2 / 3)

        driver = with_lock(FIXED_LEASE, driver=WATCHDOG_DRIVER, watchdog=True, ttl="3s")
        self.assert_tolerates(driver, "pause", 2.25)  # It renews after a quarter of the TTL.
        self.assertLess(self.measure(with_lock(driver, options={"mistake": "renews-rarely"}), "pause")["tolerance"], 1.5)

    def test_slow_polling_adds_no_tolerance(self):
        self.assert_tolerates(with_lock(FIXED_LEASE, retry="20s"), "pause", 25)

    def test_reply_just_within_the_timeout_uses_up_the_lease(self):
        self.assert_tolerates(with_lock(FIXED_LEASE, ttl="10s") | {"work": "9s"}, "network delay", 1)

    def test_tcp_halves_the_outage_that_a_client_without_a_timeout_tolerates(self):
        self.assert_tolerates(with_lock(FIXED_LEASE, driver="redis-py", ttl="4s") | {"work": "1s"}, "outage", 1.52)

    def test_semaphore_is_measured_with_all_permits_in_use(self):
        semaphore = with_lock(PLAIN, protocol="semaphore", permits=3) | {"work": "2s"}
        self.assert_tolerates(semaphore, "pause", 8)
        self.assertAlmostEqual(self.measure(semaphore, "client crash")["unused"], 10, delta=0.5)


class Cells(Locks):
    def test_holder_that_stops_on_a_loss_can_write_before_it_learns_of_the_loss(self):
        for fencing, data in (False, "damaged"), (True, "protected"):
            lock = {"servers": REPLICATED, "lock": {"ttl": "10s", "fencing": fencing}, "abort_on_loss": True}
            for row in "server clock", "power loss", "failover", "split brain", "name moves":
                self.assertEqual(self.measure(lock, row)["data"], data, row)

    def test_restart_during_an_fsync_loses_a_key_unless_each_write_is_synced(self):
        for persistence, has_one_holder in ("aof_everysec", False), ("aof_always", True):
            row = self.measure(FIXED_LEASE | {"servers": {"n1": {"persistence": persistence}}}, "restart")
            self.assertEqual(row["one_holder"], has_one_holder)

    def test_split_before_an_acquire_gives_two_holders(self):
        self.assertFalse(self.measure(PLAIN | {"servers": REPLICATED}, "split brain")["one_holder"])

    def test_failover_that_outlasts_the_job_gives_one_holder(self):
        servers = {"n1": {"sentinels": 3, "down_after": "4s"}, "n2": {"replica_of": "n1"}}
        for work, has_one_holder in ("1s", True), ("9s", False):
            row = self.measure(PLAIN | {"servers": servers, "work": work}, "failover")
            self.assertEqual(row["one_holder"], has_one_holder)

    def test_rejected_release_leaves_the_lock_unused_for_a_whole_ttl(self):
        self.assertAlmostEqual(self.measure(PLAIN, "outage")["unused"], 10, delta=0.3)

    def test_jobs_that_the_resource_rejects_count_as_unused_time(self):
        lock = FENCED | {"work": "1s"}
        self.assertLess(self.measure(lock, "eviction")["unused"], 1)
        self.assertGreater(self.measure(with_lock(lock, fencing_clock=False), "eviction")["unused"], 5)

    def test_bug_in_a_run_of_the_table_fails_the_test(self):
        self.assertTrue(self.measure(with_lock(PLAIN, protocol="bare-del"), "outage", status=1)["bug"])

    def test_fault_without_an_effect_is_not_tested_and_meets_no_requirement(self):
        ping = [{"send": ["PING"]}]
        keyless = {"holdfast-protocol": 1, "name": "refuses", "claim": "none", "release": ping,
                   "acquire": [{"send": ["GET", "$key"], "expect": "free"}]}
        row = self.measure(with_lock(PLAIN, protocol=keyless) | {"survives": {"eviction": True}}, "eviction", status=1)
        self.assertTrue(row["missed"] and not row["tested"])


class Jobs(Locks):
    def jobs(self):
        return [search["work"] for search in json.loads(self.read("reports-out/test/findings.json"))["searches"]]

    def test_ttl_below_the_job_of_the_files_clients_fails_even_with_update(self):
        steps = [{"acquire": "job", "wait": "60s"}, {"read": "data"}, {"repeat": 5, "steps": [{"work": "1s"}]},
                 {"write": "data"}, {"release": "job"}, {"sleep": "9s"}]
        lock = {"servers": DURABLE, "lock": FIXED_LEASE["lock"], "guarded": {"data": {}},
                "clients": {"w": {"count": 2, "steps": steps}}}
        self.record(lock)
        self.assertEqual(self.jobs(), [5])
        safe = {name for name, row in self.table().items() if row["one_holder"]}

        # A TTL that is still long enough lowers the tolerances, but brings no new harm.
        self.assert_worse(with_lock(lock, ttl="15s"), "pause", "This is a trade-off")
        self.assertEqual({name for name, row in self.table().items() if row["one_holder"]}, safe)

        self.write("mylock.json", with_lock(lock, ttl="4s"))
        self.holdfast("test --update", status=1)
        self.assertTrue(self.table()["no fault"]["missed"])
        self.assertFalse(any(row["one_holder"] for row in self.table().values()))

    def test_job_that_is_aborted_without_a_fault_fails(self):
        lock = {"servers": DURABLE, "lock": {"ttl": "10s"}, "abort_on_loss": True}
        self.record(lock)
        row = self.measure(with_lock(lock, max_hold="1s"), "no fault", status=1)
        self.assertTrue(row["missed"] and row["one_holder"])
        self.holdfast("test --row eviction", status=1)

    def test_assumed_job_is_stated_and_then_kept_by_the_baseline(self):
        self.assertIn("Assumed jobs of up to 5 s", self.record(PLAIN))
        self.measure(with_lock(PLAIN, ttl="1m"), "no fault")
        self.assertEqual(self.jobs(), [5])

    def test_files_without_a_job_share_one(self):
        self.write("a.json", PLAIN)
        self.write("b.json", {"servers": ONE_SERVER, "lock": {"ttl": "10s"}})
        self.write("c.json", PLAIN | {"work": "8s"})
        self.write("d.json", {"servers": ONE_SERVER, "lock": {"ttl": "10s"}, "max_unused": "1m"})
        self.holdfast("test --row eviction")
        self.assertEqual(self.jobs(), [5, 5, 8, 30])

    def test_job_that_is_too_long_to_simulate_does_not_pass(self):
        self.assertTrue(self.measure(FIXED_LEASE | {"work": "8000h"}, "no fault", status=1)["partial"])


class Requirements(Locks):
    def assert_fixed(self, lock, row, setting):
        """Expects a missed requirement, and a fix with this setting that makes the whole table pass."""
        fix = self.measure(lock, row, status=1)["fix"]
        self.assertIn(setting, fix)
        self.holdfast("test --row all", *shlex.split(fix))

    def test_size_is_tried_exactly(self):
        self.measure(FIXED_LEASE | {"survives": {"pause": "24.95s"}}, "pause")
        self.measure(FIXED_LEASE | {"survives": {"pause": "25.05s"}}, "pause", status=1)

    def test_fencing_survives_any_pause_but_only_if_it_covers_reads(self):
        lock = FENCED | {"survives": {"pause": "1m"}}
        self.assertEqual(self.measure(lock, "pause")["largest"], 60)
        self.measure(lock | {"guarded": {"data": {"fencing": "writes"}}}, "pause", status=1)

    def test_long_work_must_finish(self):
        lock = FIXED_LEASE | {"survives": {"long work": "40s"}}
        self.measure(with_lock(lock, watchdog=True), "long work")
        self.measure(lock | {"abort_on_loss": True}, "long work", status=1)
        self.measure(with_lock(lock, fencing=True), "long work", status=1)

    def test_update_cannot_accept_a_missed_requirement(self):
        self.write("mylock.json", PLAIN | {"survives": {"power loss": True}})
        self.holdfast("test --update", status=1)
        self.assertFalse((self.work / BASELINE).exists())

    def test_requirement_replaces_the_baseline_as_the_limit(self):
        self.record(FIXED_LEASE | {"survives": {"pause": "10s"}, "max_unused": "1m"})
        for row, ttl, status in [("pause", "20s", 0), ("pause", "14s", 1), ("server clock", "20s", 1),
                                 ("all", "50s", 0), ("client crash", "61s", 1)]:
            self.holdfast("test --row", row, "--set", f"lock.ttl={ttl}", status=status)

    def test_fixes_are_tested(self):
        self.assert_fixed(FIXED_LEASE | {"work": "40s"}, "no fault", "lock.ttl")
        self.assert_fixed(FIXED_LEASE | {"survives": {"pause": "40s"}}, "pause", "lock.ttl")
        self.assert_fixed(FIXED_LEASE | {"survives": {"eviction": True}}, "eviction", "lock.fencing")
        self.assert_fixed(PLAIN | {"survives": {"power loss": True}}, "power loss", "aof_always")
        self.assert_fixed(FIXED_LEASE | {"servers": REPLICATED, "survives": {"failover": True}}, "failover", "lock.replicas")
        self.assert_fixed(FIXED_LEASE | {"max_unused": "4s"}, "client crash", "lock.watchdog")

    def test_fix_must_not_break_another_requirement(self):
        lock = PLAIN | {"work": "5s", "survives": {"pause": "8s"}, "max_unused": "12s"}
        self.assertEqual(self.measure(lock, "pause", status=1)["fix"], "")

    def test_requirement_that_cannot_be_checked_is_one_error(self):
        for survives, advice in [({"puase": "1s"}, '"pause"'), ({"failover": True}, "remove it"), ({"restart": "1s"}, "true")]:
            self.write("mylock.json", PLAIN | {"survives": survives})
            self.assertRegex(self.holdfast("test", status=2), rf"\Amylock.json:1:\d+: .*{advice}.*\n\Z")


unittest.main()
