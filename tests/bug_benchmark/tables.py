"""Formats rows for the terminal and for the results page."""

import re
import statistics

from entries import LANGUAGES, ROOT
from score import Outcome

PAGE = ROOT / "scenarios/docs/benchmark.md"
LINE = "{:<50} {:<11} {:<24} {:>9} {:>9}  {}"
SEPARATED = (Outcome.RIGHT, Outcome.SEPARATED)
MAX_EVENTS = 50  # One screen. The timeline has the others.
MINOR_EVENTS = ("node_started", "process_started", "held_called", "held_returned", "command_executed",
                "read_sent", "write_sent", "access_returned", "client_done")
HEADER = LINE.format("entry", "group", "search", "first run", "CPU s", "scenario")


def outcome_text(row, outcome):
    """Returns the outcome. For a validation entry, it does not say why Holdfast was wrong."""
    if outcome is None:
        return "-"
    is_sealed = row.group == "validation" and outcome not in (*SEPARATED, Outcome.UNDECIDED)
    return "not right" if is_sealed else outcome.value


def search_cells(row):
    """Returns the result, the first run and the CPU seconds of the row's searches."""
    seconds = ", ".join(f"{one:.0f}" for one in row.cpu_seconds) or "-"
    if row.group == "planted":
        runs = [one.first_run for one in row.findings
                if f"{one.label} {one.cause}" == row.subject.expected]
        return "not right" if row.problems else "right", min(runs, default="-"), seconds
    if row.search is None:
        return "-", "-", seconds
    result = outcome_text(row, row.search.outcome)
    if row.search.outcome in SEPARATED and row.search.label == "weakness":
        result += " (weakness)"
    return result, (result != "not right" and row.search.first_run) or "-", seconds


def terminal_line(row):
    return LINE.format(row.subject.name, row.group, *search_cells(row), outcome_text(row, row.scenario))


def live_account(row):
    """Describes the live run of the broken version for the library's maintainer."""
    entry, run = row.subject, row.broken_run
    verdict = "Reproduced" if run and run.runs_with_facts else "NOT reproduced"
    lines = ["", f"{verdict} on real Redis: {entry.name}, {entry.library.package} {entry.broken}", entry.mistake]
    if run is None:
        return "\n".join(lines)

    scenario = entry.folder / "scenario.json"
    story = [line[3:] for line in scenario.read_text().splitlines() if line.startswith("// ")]
    events = [f"{event['at_ns'] / 1e9:9.3f} s  {event['text']}" for event in run.trace["events"]
              if event["kind"] not in MINOR_EVENTS]
    if len(events) > MAX_EVENTS:
        events[MAX_EVENTS:] = ["      ..."]
    return "\n".join([*lines, "", *story, "", *events, "", f"harm      {'; '.join(entry.harm)}",
                      f"scenario  {scenario}", f"timeline  {run.folder / run.trace['page']}"])


def right_of(outcomes, right=(Outcome.RIGHT,)):
    """Returns a text such as "3 of 10", for the outcomes that were measured."""
    measured = [outcome for outcome in outcomes if outcome is not None]
    return f"{sum(map(measured.count, right))} of {len(measured)}" if measured else "-"


def table(header, rows):
    lines = [header, ["---"] * len(header), *rows]
    return "".join("| " + " | ".join(map(str, line)) + " |\n" for line in lines)


def scores(rows):
    """Returns the scores of the groups that have rows."""
    lines = []
    for group in ("working", "validation"):
        if members := [row for row in rows if row.group == group]:
            searches = [row.search and row.search.outcome for row in members]
            lines.append([f"Real bugs, {group} set", right_of(searches, SEPARATED), right_of(searches),
                          right_of(row.scenario for row in members)])
    for title, is_broken in (("Planted mistakes", True), ("Correct locks", False)):
        outcomes = [Outcome.MISSED if row.problems else Outcome.RIGHT for row in rows
                    if row.group == "planted" and bool(row.subject.expected) == is_broken]
        if outcomes:
            lines.append([title, right_of(outcomes), "-", "-"])
    return table(["Locks", "Separated", "Located", "Right in the scenario"], lines) if lines else ""


def costs(rows):
    """Returns the median CPU seconds of a command, and the share that follows the search."""
    def kind(row):
        if row.group == "planted":
            return "Planted and correct, with random runs"
        return "Java libraries" if row.subject.library.registry == "maven" else "Other libraries"

    searched = [row for row in rows if row.cpu_seconds]
    lines = []
    for title in sorted(set(map(kind, searched))):
        members = [row for row in searched if kind(row) == title]
        seconds = statistics.median(one for row in members for one in row.cpu_seconds)
        shares = [row.share_after_search for row in members if row.share_after_search is not None] or [0]
        lines.append([title, f"{seconds:.0f}", f"{statistics.median(shares):.0%}, at most {max(shares):.0%}"])
    return table(["Locks", "Median CPU s", "Time after the search, if broken"], lines) if lines else ""


def link(entry):
    return f"[{entry.name}]({entry.report})" if entry.report else entry.name


def fixed_bugs(rows):
    return table(["Entry", "Language", "Broken, fixed", "Mistake", "Search", "First run", "CPU s", "Scenario"],
                 [[link(row.subject), LANGUAGES[row.subject.library.registry],
                   ", ".join(row.subject.versions), row.subject.mistake, *search_cells(row),
                   outcome_text(row, row.scenario)] for row in rows])


def current_bugs(rows):
    return table(["Entry", "Version", "What happens", "Bug or weakness that Holdfast names"],
                 [[link(row.subject), row.subject.broken, row.subject.mistake,
                   ", ".join(map(str, row.findings)) or "none"] for row in rows])


def replace_tables(tables):
    """Replaces the table of the page that follows the comment <!-- NAME -->, for each name in `tables`."""
    pattern = rf"(<!-- ({'|'.join(tables)}) -->\n)(\|.*\n)*"
    PAGE.write_text(re.sub(pattern, lambda match: match[1] + tables[match[2]], PAGE.read_text()))


def publish(rows):
    def members(group):
        return [row for row in rows if row.group == group]

    replace_tables({"scores": scores(rows), "costs": costs(rows), "working": fixed_bugs(members("working")),
                    "validation": fixed_bugs(members("validation")),
                    "current": current_bugs(members("current"))})
