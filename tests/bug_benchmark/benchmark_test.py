"""Tests the benchmark's rules and the form of its entries. Installs no library."""

import json
import pathlib
import re
import shutil
import sys
import tempfile
import unittest
from unittest import mock

import planted
import tables
from entries import Decision, Entry, Error, Library, entry_folders, read_entry
from measure import Row
from program import Finding, Program
from score import Outcome, Score, score_scenario, score_search

HOLDFAST = pathlib.Path(sys.argv.pop(1))
REPORTED = Finding("bug", "deleted-by-non-owner", "release", 7)
WEAKNESS = Finding("weakness", REPORTED.cause, REPORTED.call, 3)
OTHER = Finding("bug", "long-ttl", "acquire", 1)


def entry(*decisions, call="release", cause="deleted-by-non-owner"):
    library = Library(pathlib.Path("library"), "pypi", "library", decisions=list(decisions))
    return Entry(library, pathlib.Path("bug"), "", "1.0", call, [cause], fixed="1.1")


def decided(finding, real, versions=("1.0", "1.1")):
    return Decision(finding.cause, finding.call, list(versions), real, "A reason.")


def read_scenario(file):
    return json.loads(re.sub(r"^\s*//.*", "", file.read_text(), flags=re.M))


class SearchScore(unittest.TestCase):
    def expect(self, outcome, subject, broken, fixed):
        self.assertIs(score_search(subject, broken, fixed).outcome, outcome)

    def test_matching_finding_in_the_broken_version_only_is_right(self):
        self.assertEqual(score_search(entry(), [REPORTED], []), Score(Outcome.RIGHT, first_run=7, label="bug"))

    def test_other_cause_is_a_miss(self):
        self.expect(Outcome.MISSED, entry(), [Finding("bug", "long-ttl", "release")], [])

    def test_reported_harm_in_another_call_is_only_separated(self):
        harm = Finding("bug", "short-ttl", "acquire", property="mutual-exclusion")
        self.expect(Outcome.SEPARATED, entry(cause="mutual-exclusion"), [harm], [])

    def test_fixed_version_may_keep_the_cause_as_a_weakness(self):
        self.expect(Outcome.RIGHT, entry(), [REPORTED], [WEAKNESS])
        self.expect(Outcome.BOTH_VERSIONS, entry(), [WEAKNESS], [WEAKNESS])

    def test_matching_bug_goes_before_a_weakness_in_the_right_call(self):
        bug = Finding("bug", REPORTED.cause, "acquire", 9)
        score = score_search(entry(), [WEAKNESS, bug], [])
        self.assertEqual((score.outcome, score.label, score.first_run), (Outcome.SEPARATED, "bug", 9))

    def test_other_bug_does_not_make_a_weakness_red(self):
        score = score_search(entry(decided(OTHER, True)), [WEAKNESS, OTHER], [])
        self.assertEqual((score.is_right_as("bug"), score.is_right_as("weakness")), (False, True))

    def test_same_finding_in_the_fixed_version_is_not_right_even_if_it_is_real(self):
        self.expect(Outcome.BOTH_VERSIONS, entry(decided(REPORTED, True)), [REPORTED], [REPORTED])

    def test_other_bug_needs_a_decision_for_its_version(self):
        self.expect(Outcome.UNDECIDED, entry(), [REPORTED], [OTHER])
        self.expect(Outcome.UNDECIDED, entry(decided(OTHER, True, ["1.0"])), [REPORTED], [OTHER])
        self.expect(Outcome.RIGHT, entry(decided(OTHER, True)), [REPORTED, OTHER], [OTHER])

    def test_false_bug_in_either_version_is_not_right(self):
        self.expect(Outcome.FALSE_BUG, entry(decided(OTHER, False)), [REPORTED, OTHER], [])
        self.expect(Outcome.FALSE_BUG, entry(decided(OTHER, False)), [REPORTED], [OTHER])

    def test_false_weakness_does_not_change_the_outcome(self):
        weakness = Finding("weakness", "no-timeout", "acquire")
        self.expect(Outcome.RIGHT, entry(decided(weakness, False)), [REPORTED], [weakness])

    def test_search_that_was_cut_short_is_not_right(self):
        for are_complete in ((True, False), (False, True)):
            self.assertIs(score_search(entry(), [REPORTED], [], are_complete).outcome, Outcome.TOO_SLOW)

    def test_false_finding_with_the_right_words_is_a_miss(self):
        self.expect(Outcome.MISSED, entry(decided(REPORTED, False)), [REPORTED], [])


class ScenarioScore(unittest.TestCase):
    def expect(self, outcome, subject, broken, fixed):
        self.assertIs(score_scenario(subject, broken, fixed).outcome, outcome)

    def test_needs_the_cause_in_the_broken_version_only(self):
        self.expect(Outcome.RIGHT, entry(), [REPORTED], [])
        self.expect(Outcome.MISSED, entry(), [OTHER], [])
        self.expect(Outcome.BOTH_VERSIONS, entry(), [REPORTED], [REPORTED])

    def test_bug_in_the_fixed_version_must_be_real(self):
        self.expect(Outcome.FALSE_BUG, entry(), [REPORTED], [OTHER])
        self.expect(Outcome.RIGHT, entry(decided(OTHER, True)), [REPORTED], [OTHER])

    def test_label_is_that_of_the_reported_cause(self):
        self.assertEqual(score_scenario(entry(), [WEAKNESS, REPORTED], []).label, "bug")
        self.assertEqual(score_scenario(entry(), [WEAKNESS, OTHER], []).label, "weakness")


class Tables(unittest.TestCase):
    RED = Score(Outcome.RIGHT, 7, "bug")
    RED_IN_ANOTHER_CALL = Score(Outcome.SEPARATED, 7, "bug")
    WEAK = Score(Outcome.RIGHT, 3, "weakness")
    IN_BOTH = Score(Outcome.BOTH_VERSIONS, 7, "bug")

    def row(self, search, scenario=None, group="working"):
        return Row(entry(), group, search, scenario, cpu_seconds=[1, 2])

    def cells(self, table, *columns):
        """Returns the cells of the named columns, for each row of a Markdown table."""
        header, _, *rows = (line[2:-2].split(" | ") for line in table.splitlines())
        return [[row[header.index(column)] for column in columns] for row in rows]

    def test_summary_counts_red_results_and_weaknesses_apart(self):
        table = tables.scores([self.row(self.RED, self.RED), self.row(self.RED_IN_ANOTHER_CALL, self.WEAK),
                               self.row(self.WEAK, self.WEAK), self.row(self.IN_BOTH, Score(Outcome.MISSED))])
        self.assertEqual(self.cells(table, "Red", "Only a weakness", "Red and located"),
                         [["2 of 4", "1 of 4", "1 of 4"]])
        self.assertEqual(self.cells(table, "Scenario: bug", "Scenario: only a weakness"), [["1 of 4", "2 of 4"]])

    def test_summary_counts_the_weaknesses_of_planted_and_correct_locks_apart(self):
        def row(expected, *findings):
            lock = planted.Lock("lock", pathlib.Path("lock.json"), expected)
            return Row(lock, "planted", findings=list(findings), cpu_seconds=[1], problems=lock.problems(findings))

        bug, weakness = f"bug {REPORTED.cause}", f"weakness {REPORTED.cause}"
        table = tables.scores([row(bug, REPORTED), row(bug, REPORTED, WEAKNESS), row(bug), row(weakness, WEAKNESS),
                               row(""), row("", WEAKNESS), row("", WEAKNESS, REPORTED)])
        self.assertEqual(self.cells(table, "Red", "Only a weakness"), [["2 of 4", "1 of 4"], ["1 of 3", "1 of 3"]])

    def test_entry_is_either_red_or_only_a_weakness(self):
        scores = (self.RED, self.RED_IN_ANOTHER_CALL, self.WEAK, self.IN_BOTH)
        table = tables.fixed_bugs([self.row(score, score) for score in scores])
        self.assertEqual(self.cells(table, "Red", "Only a weakness", "Scenario"),
                         [["yes, located", "no", "bug"], ["yes", "no", "bug"], ["no", "yes, located", "weakness"],
                          ["no: both versions accused", "no", "both versions accused"]])

    def test_validation_row_does_not_say_why_it_is_wrong(self):
        def line(search, scenario):
            return tables.terminal_line(self.row(search, scenario, "validation"))

        self.assertEqual(line(Score(Outcome.FALSE_BUG, 7, "bug"), self.IN_BOTH),
                         line(Score(Outcome.MISSED), Score(Outcome.MISSED)))

    def test_only_a_replaced_table_gets_the_new_version(self):
        def section(name, version, table):
            return f"<!-- {name} -->\n*Measured with Holdfast {version}.*\n\n{table}\nText.\n\n"

        page = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "page.md"
        page.write_text(section("one", "1.0", "| old |\n") + section("two", "1.0", "| old |\n"))
        with mock.patch("tables.PAGE", page):
            tables.replace_tables({"one": "| new |\n"}, "1.1")
        self.assertEqual(page.read_text(), section("one", "1.1", "| new |\n") + section("two", "1.0", "| old |\n"))


class RealProgram(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch("program.CACHE", self.folder))
        self.program = Program(HOLDFAST, seed=1)

    def test_version_is_only_the_number(self):
        self.assertRegex(self.program.version(), r"^\d+\.\d+\.\d+$")

    def test_search_gives_the_cause_and_call_and_is_not_repeated(self):
        def search(name):
            lock = planted.protocol(name)
            return self.program.search(lock.file, 10, arguments=lock.arguments)

        first = search("bare-del")
        self.assertEqual([str(one) for one in first.findings], ["bug deleted-by-non-owner in release"])
        self.assertEqual(first.findings[0].first_run, 8)  # The first work beyond the TTL.
        self.assertEqual(search("set-nx-px").findings, [])
        with mock.patch("program.timed", side_effect=AssertionError):
            self.assertEqual(search("bare-del"), first)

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
            keys = read_scenario(one.folder / "lock.json")
            self.assertEqual(set(keys) - {"cluster"}, {"servers", "lock"}, one.name)

    def test_no_working_entry_shows_the_findings_of_a_validation_entry(self):
        def versions(group):
            return {(one.library.package, version) for one in self.entries if one.group == group
                    for version in one.versions}

        self.assertEqual(versions("validation") & (versions("working") | versions("current")), set())

    def test_current_bugs_run_on_real_redis(self):
        for one in filter(lambda one: not one.fixed, self.entries):
            self.assertIn("live", read_scenario(one.folder / "scenario.json")["worlds"], one.name)

    def test_results_page_has_every_entry(self):
        page = tables.PAGE.read_text()
        for one in self.entries:
            self.assertIn(f"| {tables.link(one)} |", page, "use run.py --publish")


if __name__ == "__main__":
    unittest.main()
