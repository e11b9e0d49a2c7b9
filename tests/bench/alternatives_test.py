"""Tests alternatives.py on histories of our own. Needs neither Holdfast nor a server."""

import unittest

import alternatives
from alternatives import FAULTS, LOCKS, PAGE, SCENARIOS, History


def event(ms, kind, key=None, **fields):
    return {"at": ms * 1_000_000, "kind": kind, "actor": "A", "resource": key, **fields}


def acquired(ms, key):
    return event(ms, "acquire_returned", key)


def cells(fault, *events, met=True, violations=(), locks=("job",)):
    history = History({"setup": {"locks": locks}}, *events)
    return alternatives.evaluate(fault, {"met": met, "violations": violations}, history)


class Figures(unittest.TestCase):
    def test_latency_and_rate_count_only_their_own_keys(self):
        events = [event(0, "acquire_called", "uncontended"), acquired(3, "uncontended"),
                  *(acquired(ms, "contended") for ms in (100, 110, 120))]
        self.assertEqual(cells("no-fault", *events), {"no-fault": "ok", "latency": "3.00 ms", "rate": "100/s"})

    def test_recovery_comes_only_from_its_own_fault(self):
        events = [event(10, "process_crashed"), event(20, "node_crashed"), acquired(50, "job"), acquired(90, "probe")]
        self.assertEqual(cells("holder-crash", *events), {"holder-crash": "ok", "holder-recovery": "40 ms"})
        self.assertEqual(cells("failover", *events), {"failover": "ok", "server-recovery": "70 ms"})
        self.assertEqual(cells("sync-failover", *events), {"sync-failover": "ok"})

    def test_failed_acquire_is_no_recovery(self):
        events = [event(10, "process_crashed"), event(20, "acquire_returned", "job", a=1)]
        self.assertEqual(cells("holder-crash", *events)["holder-recovery"], "-")

    def test_without_locks_only_accepted_writes_count(self):
        rejected_write, accepted_read, accepted_write = 1, 2, 3
        flags = {0: accepted_write, 5: rejected_write, 10: accepted_read, 20: accepted_write}
        events = [event(ms, "access_executed", "contended", flag=flag) for ms, flag in flags.items()]
        self.assertEqual(cells("no-fault", *events, locks=()), {"no-fault": "ok", "latency": "-", "rate": "50/s"})


class Verdicts(unittest.TestCase):
    def test_unexpected_result_has_no_verdict_and_no_figures(self):
        events = [acquired(ms, "contended") for ms in (100, 110)]
        self.assertEqual(cells("no-fault", *events, met=False), {"no-fault": "!"})

    def test_waiting_for_a_paused_holder_is_a_stall(self):
        events = [acquired(10, "job"), event(20, "process_resumed")]
        self.assertEqual(cells("untimed-pause", *events), {"untimed-pause": "ok"})
        self.assertEqual(cells("untimed-pause", *events, acquired(30, "job")), {"untimed-pause": "stall"})

    def test_violation_is_fenced_only_if_stale_write_held(self):
        def verdict(checks):
            return cells("fenced-pause", violations=[{"check_result": {"findings": checks}}])["fenced-pause"]

        self.assertEqual(verdict({"stale-write": {"state": "held"}}), "fenced")
        self.assertEqual(verdict({"stale-write": {"state": "violated"}}), "limit")
        self.assertEqual(verdict({"stale-write": {"state": "not checked"}}), "limit")
        self.assertEqual(verdict({}), "limit")


class Page(unittest.TestCase):
    def setUp(self):
        _, self.generated, _ = alternatives.split_page(PAGE.read_text())
        self.rows = alternatives.read_tables(self.generated)

    def test_page_has_the_scripts_columns_and_legends(self):
        self.assertEqual(self.generated.partition("\n\nMeasured on ")[0], alternatives.render(self.rows, FAULTS))

    def test_page_has_a_verdict_for_each_scenario(self):
        documented = {(lock, fault) for lock, row in self.rows.items() for fault in FAULTS if row[fault] != "-"}
        files = {(lock, file.stem) for lock in LOCKS for file in (SCENARIOS / lock).glob("*.json")
                 if not file.name.startswith("control-")}
        self.assertEqual(documented, files)

    def test_check_ignores_only_the_value_of_a_figure(self):
        def differs(column, cell):
            documented = {"lock": {"failover": "ok", "latency": "10 ms"}}
            return any(alternatives.differences({"lock": {column: cell}}, documented))

        self.assertFalse(differs("failover", "ok"))
        self.assertFalse(differs("latency", "0.25 ms"))
        self.assertTrue(differs("failover", "limit"))
        self.assertTrue(differs("latency", "-"))
