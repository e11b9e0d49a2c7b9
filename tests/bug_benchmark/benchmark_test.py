"""Tests the benchmark's rules and the form of its entries. Installs no library."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

import planted
import pytest
import tables
from entries import Decision, Entry, Error, Library, entry_folders, read_entry
from harness.program import PROGRAM, read_json
from measure import Row
from program import Finding, Program, Result, baseline_of, write_baseline
from score import Outcome, Score, score_search

REPORTED = Finding("bug", "deleted-by-non-owner", "release", 7)
WEAKNESS = Finding("weakness", REPORTED.cause, REPORTED.call, 3)
OTHER = Finding("bug", "long-ttl", "acquire", 1)


def entry(*decisions, cause="deleted-by-non-owner"):
    library = Library(pathlib.Path("library"), "pypi", "library", decisions=list(decisions))
    return Entry(library, pathlib.Path("bug"), "", "1.0", [cause], fixed="1.1")


def decided(finding, real, versions=("1.0", "1.1")):
    return Decision(finding.cause, finding.call, list(versions), real, "A reason.")


def result(*findings, worse=(), is_complete=True):
    return Result(list(findings), 1, pathlib.Path(), is_complete, [{"row": row, "tested": True, "change": "worse"} for row in worse])


class SearchScore(unittest.TestCase):
    def expect(self, outcome, detail, broken, fixed, subject=entry()):
        score = score_search(subject, broken, fixed)
        self.assertEqual((score.outcome, score.detail), (outcome, detail))
        return score

    def test_matching_bug_in_the_broken_version_only_is_red(self):
        self.assertEqual(score_search(entry(), result(WEAKNESS, REPORTED, worse=["restart"]), result()),
                         Score(Outcome.RED, "`deleted-by-non-owner`"))

    def test_bug_with_the_reported_harm_is_red(self):
        harm = Finding("bug", "short-ttl", "acquire", property="mutual-exclusion")
        self.expect(Outcome.RED, "`short-ttl`", result(harm), result(), entry(cause="mutual-exclusion"))

    def test_fixed_version_may_keep_the_cause_as_a_weakness(self):
        self.expect(Outcome.RED, "`deleted-by-non-owner`", result(REPORTED), result(WEAKNESS))

    def test_other_bug_is_a_miss(self):
        self.expect(Outcome.MISSED, "", result(OTHER), result())

    def test_weakness_is_a_miss_unless_a_row_got_worse(self):
        self.expect(Outcome.MISSED, "only a weakness", result(WEAKNESS, OTHER), result())
        self.expect(Outcome.RED_AGAINST_BASELINE, "restart", result(WEAKNESS, worse=["restart"]), result())

    def test_row_that_was_not_tested_has_found_nothing(self):
        broken = result(worse=["restart"])
        broken.table[0]["tested"] = False
        self.expect(Outcome.MISSED, "", broken, result())

    def test_same_bug_in_the_fixed_version_is_a_miss_even_if_it_is_real(self):
        self.expect(Outcome.MISSED, "the fixed release gets the same finding", result(REPORTED), result(REPORTED),
                    entry(decided(REPORTED, True)))

    def test_bug_does_not_count_if_the_test_of_the_fixed_version_was_cut_short(self):
        self.expect(Outcome.MISSED, "too slow", result(REPORTED), result(is_complete=False))

    def test_false_bug_with_the_right_words_is_a_miss(self):
        score = self.expect(Outcome.MISSED, "", result(REPORTED), result(), entry(decided(REPORTED, False)))
        self.assertEqual(score.false, [("1.0", REPORTED)])

    def test_false_bugs_are_counted_apart_from_the_outcome(self):
        weakness = Finding("weakness", "no-timeout", "acquire")
        subject = entry(decided(OTHER, False), decided(weakness, False))
        score = score_search(subject, result(REPORTED, OTHER), result(OTHER, weakness))
        self.assertEqual((score.outcome, score.false), (Outcome.RED, [("1.0", OTHER), ("1.1", OTHER)]))

    def test_other_bug_needs_a_decision_for_its_version(self):
        score = score_search(entry(decided(OTHER, True, ["1.0"])), result(REPORTED, OTHER), result(OTHER))
        self.assertEqual((score.false, score.undecided), ([], [("1.1", OTHER)]))


class Tables(unittest.TestCase):
    def row(self, search, group="working"):
        return Row(entry(), group, search, cpu_seconds=[1, 2])

    def cells(self, table):
        """Returns the cells of a Markdown table, without its header and its first column."""
        return [line[2:-2].split(" | ")[1:] for line in table.splitlines()[2:]]

    def test_summary_counts_each_entry_once_and_false_bugs_apart(self):
        scores = [Score(Outcome.RED, false=[("1.1", OTHER)]), Score(Outcome.RED), Score(Outcome.RED_AGAINST_BASELINE)]
        rows = [*map(self.row, scores), self.row(Score(Outcome.MISSED, undecided=[("1.1", OTHER)]), "validation")]
        self.assertEqual(self.cells(tables.scores(rows)),
                         [["3", "2", "1", "0", "1"], ["1", "0", "0", "1", "0, and 1 not judged"]])

    def test_summary_counts_the_weaknesses_of_planted_and_correct_locks_apart(self):
        def row(expected, *findings):
            lock = planted.Lock("lock", pathlib.Path("lock.json"), expected)
            return Row(lock, "planted", findings=list(findings), cpu_seconds=[1], problems=lock.problems(findings))

        bug, weakness = f"bug {REPORTED.cause}", f"weakness {REPORTED.cause}"
        table = tables.own_locks([row(bug, REPORTED), row(bug, REPORTED, WEAKNESS), row(bug), row(weakness, WEAKNESS),
                                  row(""), row("", WEAKNESS), row("", WEAKNESS, REPORTED)])
        self.assertEqual(self.cells(table), [["4", "2", "1"], ["3", "1", "1"]])

    def test_only_a_working_entry_says_why_it_was_missed(self):
        score = Score(Outcome.MISSED, "too slow")
        self.assertEqual(tables.result_cell(self.row(score)), "missed: too slow")
        self.assertEqual(tables.result_cell(self.row(score, "validation")), "missed")

    def test_summary_is_not_published_from_one_set(self):
        working, validation = (self.row(Score(Outcome.RED), group) for group in ("working", "validation"))
        self.assertEqual(set(tables.page_tables([working])), set())
        self.assertEqual(set(tables.page_tables([working, validation])), {"scores", "costs"})

    def test_only_the_results_of_a_measured_set_are_replaced(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "results.csv"
        file.write_text(",".join(tables.RESULT_COLUMNS) + "\ngone,working,1.0,missed,0\nkept,validation,1.0,missed,0\n")
        tables.replace_results(file, [self.row(Score(Outcome.RED, "`progress`"))], "1.1")
        self.assertEqual({line["set"]: (line["holdfast"], line["result"]) for line in tables.read_results(file)},
                         {"working": ("1.1", "red by itself: progress"), "validation": ("1.0", "missed")})
        self.assertNotIn("gone", file.read_text())

    def test_only_a_replaced_table_gets_the_new_version(self):
        def section(name, version, table):
            return f"<!-- {name} -->\n*Measured with Holdfast {version}.*\n\n{table}\nText.\n\n"

        page = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "page.md"
        page.write_text(section("one", "1.0", "| old |\n") + section("two", "1.0", "| old |\n"))
        tables.replace_tables(page, {"one": "| new |\n"}, "1.1")
        self.assertEqual(page.read_text(), section("one", "1.1", "| new |\n") + section("two", "1.0", "| old |\n"))


class RealProgram(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch("program.CACHE", self.folder))
        self.program = Program(PROGRAM, seed=1)

    def test_version_is_only_the_number(self):
        self.assertRegex(self.program.version(), r"^\d+\.\d+\.\d+$")

    def test_search_gives_the_cause_and_call_and_is_not_repeated(self):
        def search(name):
            lock = planted.protocol(name)
            return self.program.search(lock.file, 10, arguments=lock.arguments)

        first = search("bare-del")
        self.assertEqual([str(one) for one in first.findings], ["bug deleted-by-non-owner in release"])
        self.assertEqual(first.findings[0].first_run, 9)  # The first work beyond the TTL.
        self.assertEqual(search("set-nx-px").findings, [])
        with mock.patch("program.timed", side_effect=AssertionError):
            self.assertEqual(search("bare-del"), first)

    @pytest.mark.long
    def test_only_an_unwanted_bug_is_accepted_to_finish_the_plan(self):
        for protocol in ("release-wrong-token", "bare-del"):  # Only the second bug needs a fault.
            file = pathlib.Path("lock.json")
            file.write_text(json.dumps({"servers": {"n1": {}}, "lock": {"protocol": protocol, "ttl": "1s"}}))
            self.assertFalse(self.program.search_past_other_bugs(file, lambda bug: True).is_complete)
            self.assertTrue(self.program.search_past_other_bugs(file, lambda bug: False).is_complete)

    @pytest.mark.long
    def test_written_baseline_judges_as_the_one_that_holdfast_records(self):
        def lock_file(name, fencing):
            file = self.folder / f"{name}.json"
            file.write_text(json.dumps({"servers": {"n1": {}}, "lock": {"ttl": "2s", "fencing": fencing}}))
            return file

        fenced = lock_file("fenced", True)
        result = self.program.search(fenced, None)
        written, recorded = lock_file("written", False), lock_file("recorded", False)
        write_baseline(written, result)
        subprocess.run([PROGRAM, "test", fenced, "--update", "--out", self.folder / "out"], check=True,
                       stdout=subprocess.DEVNULL)
        shutil.copy(baseline_of(fenced), baseline_of(recorded))

        self.assertIn("pause", self.program.search(written, None).worse_rows)
        self.assertEqual(self.program.search(written, None).worse_rows, self.program.search(recorded, None).worse_rows)
        write_baseline(fenced, result)
        self.assertEqual({row["change"] for row in self.program.search(fenced, None).table}, {"none"})

    def test_cpu_limit_ends_a_search_and_keeps_its_findings(self):
        lock = planted.protocol("bare-del")
        with mock.patch("program.CPU_LIMIT", 0.5):
            result = self.program.search(lock.file, 10**9, arguments=lock.arguments)
        self.assertFalse(result.is_complete)
        self.assertIn("deleted-by-non-owner", [one.cause for one in result.findings])

    def test_facts_are_counted_in_violated_and_in_vacuous_runs(self):
        def runs_with(fact, work):
            file = self.folder / "scenario.json"
            file.write_text(json.dumps({
                "servers": {"n1": {}}, "lock": {"protocol": "set-nx-px", "ttl": "2s"}, "seeds": 3,
                "clients": {"A": [{"acquire": "job"}, {"work": work}, {"release": "job"}],
                            "B": [{"sleep": "0.5s"}, {"acquire": "job", "wait": "9s"}, {"release": "job"}]},
                "faults": [{"evict": "n1", "key": "no-such-key", "at": "1s"}]}))
            return self.program.run(file, [fact], "sim", "", {}).runs_with_facts

        self.assertEqual(runs_with("B acquired while A is inside", "3s"), 3)
        self.assertEqual(runs_with("B acquired after A left", "3s"), 0)
        self.assertEqual(runs_with("B acquired while A is inside", "1s"), 0)
        self.assertEqual(runs_with("B acquired after A left", "1s"), 3)


class Entries(unittest.TestCase):
    entries = [read_entry(folder) for folder in entry_folders().values()]

    def test_mistake_in_an_entry_is_an_error_and_not_a_miss(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(entry_folders()["walrus/blpop-gets-milliseconds"].parent, folder, dirs_exist_ok=True)
        file = folder / "blpop-gets-milliseconds/entry.json"
        valid = json.loads(file.read_text())
        for change, text in [({"causes": ["stalled-water"]}, 'has "stalled-water"; use one of'),
                             ({"causes": "progress"}, "use an array"),
                             ({"fixed": 1.1}, "is 1.1; use a string"),
                             ({"fixd": "1.1"}, '"fixd" is unknown; use mistake'),
                             ({"harm": []}, '"harm" is missing or empty')]:
            file.write_text(json.dumps(valid | change))
            self.assertRaisesRegex(Error, text, read_entry, file.parent)

        file.write_text(json.dumps(valid))
        file.with_name("lock.json").unlink()
        self.assertRaisesRegex(Error, "lock.json is missing", read_entry, file.parent)

    def test_search_gets_no_hint(self):
        for one in filter(lambda one: one.fixed, self.entries):
            keys = read_json(one.folder / "lock.json")
            self.assertEqual(set(keys) - {"cluster"}, {"servers", "lock"}, one.name)

    def test_no_working_entry_shows_the_findings_of_a_validation_entry(self):
        def versions(group):
            return {(one.library.package, version) for one in self.entries if one.group == group
                    for version in one.versions}

        self.assertEqual(versions("validation") & (versions("working") | versions("current")), set())

    def test_current_bugs_run_on_real_redis(self):
        for one in filter(lambda one: not one.fixed, self.entries):
            self.assertIn("live", read_json(one.folder / "scenario.json")["worlds"], one.name)

    def test_results_have_every_entry(self):
        self.assertEqual({(line["entry"], line["set"]) for line in tables.read_results(tables.RESULTS)},
                         {(one.name, one.group) for one in self.entries if one.fixed}, "use run.py --publish")
        page = tables.PAGE.read_text()
        for one in filter(lambda one: not one.fixed, self.entries):
            self.assertIn(f"| {tables.link(one)} |", page, "use run.py --publish")
