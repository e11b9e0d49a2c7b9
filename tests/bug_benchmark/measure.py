"""Measures one entry or planted lock, and returns its row of the table."""

import dataclasses

from entries import Error
from install import install, install_host
from program import Result, write_baseline
from score import Score, matches, remains, score_search

# The planted locks also get random runs. The real libraries get none. A budget must exceed the
# planned runs, of which a driver on three servers has about 900.
DRIVER_RUNS, OTHER_RUNS = 1200, 2000


@dataclasses.dataclass
class Row:
    subject: object  # An Entry or a planted Lock.
    group: str
    search: Score = None
    findings: list = dataclasses.field(default_factory=list)  # Of a planted lock or a current bug.
    cpu_seconds: list = dataclasses.field(default_factory=list)  # Of each search.
    problems: list = dataclasses.field(default_factory=list)  # These fail the command.
    details: list = dataclasses.field(default_factory=list)  # Lines for --details.
    broken_run: Result = None  # The scenario with the broken version.


def describe(title, result):
    return f"{title}: {', '.join(map(str, result.findings)) or 'no finding'} ({result.folder})"


def run_scenario(program, entry, world, row):
    results = []
    for version in entry.versions:
        installed = install(entry, version)
        result = program.run(installed.folder / entry.folder.name / "scenario.json", entry.harm,
                             world, installed.identity, installed.environment)
        results.append(result)
        row.details.append(describe(f"scenario, {version}, harm in {result.runs_with_facts} runs", result))

    broken, *fixed = results
    if broken.runs_with_facts == 0:
        row.problems.append(f"the harm does not occur with {entry.broken}; see {broken.folder}")
    for result in fixed:
        if result.runs_with_facts > 0:
            row.problems.append(f"the harm also occurs with {entry.fixed}; see {result.folder}")
        if not result.has_grant:
            row.problems.append(f"no client gets the lock with {entry.fixed}; see {result.folder}")
    row.findings, row.broken_run = broken.findings, broken


def run_searches(program, entry, row):
    def search(version, baseline=None):
        installed = install(entry, version)
        file = installed.folder / entry.folder.name / "lock.json"
        if baseline is not None:
            write_baseline(file, baseline)

        def is_wanted(bug):
            return baseline is not None and matches(entry, bug) and not remains(bug, baseline.findings)

        result = program.search_past_other_bugs(file, is_wanted, installed.identity, installed.environment)
        row.details.append(describe(f"search, {version}", result))
        return result

    fixed = search(entry.fixed)
    broken = search(entry.broken, baseline=fixed)
    row.cpu_seconds = [broken.cpu_seconds, fixed.cpu_seconds]
    row.search = score_search(entry, broken, fixed)

    # The other findings of a validation entry stay unread.
    if entry.group == "working":
        row.problems += [f"{version} has the {finding}; add a decision to library.json"
                         for version, finding in row.search.undecided]


def measure_entry(program, entry, parts, world):
    row = Row(entry, entry.group)
    try:
        if "scenario" in parts:
            run_scenario(program, entry, world, row)
        if "search" in parts and entry.fixed:
            run_searches(program, entry, row)
    except Error as error:
        row.problems.append(str(error))
    return row


def measure_planted(program, lock):
    row = Row(lock, "planted")
    try:
        if lock.driver:
            install_host("node" if lock.driver.suffix == ".js" else "python")
            result = program.search(lock.file, DRIVER_RUNS, lock.driver.read_text())
        else:
            result = program.search(lock.file, OTHER_RUNS, arguments=lock.arguments)
    except Error as error:
        row.problems.append(str(error))
        return row

    row.findings = [finding for finding in result.findings if not finding.is_symptom or lock.is_expected(finding)]
    row.cpu_seconds = [result.cpu_seconds]
    row.problems = lock.problems(row.findings)
    if not result.is_complete and not lock.expected.startswith("bug"):  # A bug that needs no fault ends a search.
        row.problems.append("the search is incomplete")
    row.details.append(describe("search", result))
    return row
