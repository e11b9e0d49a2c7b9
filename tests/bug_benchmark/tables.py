"""Formats rows for the terminal and for the results page."""

import re
import statistics

from entries import LANGUAGES, ROOT
from score import Outcome

PAGE = ROOT / "scenarios/docs/benchmark.md"
LINE = "{:<50} {:<11} {:<28} {:<15} {:>9} {:>9}  {}"
LABELS = ("bug", "weakness")  # In the order of the columns "Red" and "Only a weakness".
MAX_EVENTS = 50  # One screen. The timeline has the others.
MINOR_EVENTS = ("node_started", "process_started", "held_called", "held_returned", "command_executed",
                "read_sent", "write_sent", "access_returned", "client_done")
HEADER = LINE.format("entry", "group", "red", "only a weakness", "first run", "CPU s", "scenario")


def is_right(score):
    return any(map(score.is_right_as, LABELS))


def is_sealed(row, score):
    """Returns true if the tables must not say why Holdfast was wrong, because that would teach us the entry."""
    return row.group == "validation" and not is_right(score) and score.outcome is not Outcome.UNDECIDED


def planted_label(row):
    """Returns the label under which a planted or correct lock is counted, or "" for neither."""
    if row.subject.expected:
        return row.subject.expected.split()[0] if any(map(row.subject.is_expected, row.findings)) else ""
    return next((label for label in LABELS if any(one.label == label for one in row.findings)), "")


def search_cells(row):
    """Returns the cells "Red", "Only a weakness", "First run" and "CPU s" of the row's searches."""
    seconds = ", ".join(f"{one:.0f}" for one in row.cpu_seconds) or "-"
    if not row.cpu_seconds or (row.group != "planted" and row.search is None):
        return "-", "-", "-", seconds
    if row.group == "planted":
        runs = [one.first_run for one in row.findings if row.subject.is_expected(one)]
        return *("yes" if planted_label(row) == label else "no" for label in LABELS), min(runs, default="-"), seconds

    score = row.search
    if is_sealed(row, score):
        return "no", "no", "-", seconds
    if not is_right(score):
        return f"no: {score.outcome.value}", "no", score.first_run or "-", seconds
    yes = "yes, located" if score.outcome is Outcome.RIGHT else "yes"
    return *(yes if score.label == label else "no" for label in LABELS), score.first_run or "-", seconds


def scenario_cell(row):
    """Returns "bug" or "weakness" if the hand-written scenario was judged rightly, and else what went wrong."""
    if row.scenario is None:
        return "-"
    if is_right(row.scenario):
        return row.scenario.label
    return "not right" if is_sealed(row, row.scenario) else row.scenario.outcome.value


def terminal_line(row):
    return LINE.format(row.subject.name, row.group, *search_cells(row), scenario_cell(row))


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


def true_of(values):
    """Returns how many of the values are true, as in "3 of 10", or "-" if there are none."""
    return f"{sum(values)} of {len(values)}" if values else "-"


def table(header, rows):
    lines = [header, ["---"] * len(header), *rows]
    return "".join("| " + " | ".join(map(str, line)) + " |\n" for line in lines)


def scores(rows):
    """Returns the scores of the groups that have rows. No column adds weaknesses to red results."""
    def by_label(measured):
        return [true_of([one.is_right_as(label) for one in measured]) for label in LABELS]

    lines = []
    for group in ("working", "validation"):
        if members := [row for row in rows if row.group == group]:
            searches = [row.search for row in members if row.search]
            located = true_of([one.is_right_as("bug") and one.outcome is Outcome.RIGHT for one in searches])
            lines.append([f"Real bugs, {group} set", *by_label(searches), located,
                          *by_label([row.scenario for row in members if row.scenario])])

    for title, is_broken in (("Locks with a planted mistake", True), ("Correct locks, which must not be red", False)):
        labels = [planted_label(row) for row in rows
                  if row.group == "planted" and row.cpu_seconds and bool(row.subject.expected) == is_broken]
        if labels:
            lines.append([title, *(true_of([one == label for one in labels]) for label in LABELS), "-", "-", "-"])

    header = ["Locks", "Red", "Only a weakness", "Red and located", "Scenario: bug", "Scenario: only a weakness"]
    return table(header, lines) if lines else ""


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
    return table(["Entry", "Language", "Broken, fixed", "Mistake", "Red", "Only a weakness", "First run", "CPU s",
                  "Scenario"],
                 [[link(row.subject), LANGUAGES[row.subject.library.registry],
                   ", ".join(row.subject.versions), row.subject.mistake, *search_cells(row),
                   scenario_cell(row)] for row in rows])


def current_bugs(rows):
    return table(["Entry", "Version", "What happens", "Bug or weakness that Holdfast names"],
                 [[link(row.subject), row.subject.broken, row.subject.mistake,
                   ", ".join(map(str, row.findings)) or "none"] for row in rows])


def replace_tables(tables, version):
    """Replaces the caption and the table that follow the comment <!-- NAME -->, for each name in `tables`.

    The caption names the Holdfast `version`, because the page's tables can be from different ones.
    """
    pattern = rf"(<!-- ({'|'.join(tables)}) -->\n)(\*Measured with [^*]*\*\n\n)?(\|.*\n)*"
    caption = f"*Measured with Holdfast {version}.*\n\n"
    PAGE.write_text(re.sub(pattern, lambda match: match[1] + caption + tables[match[2]], PAGE.read_text()))


def publish(rows, version):
    def members(group):
        return [row for row in rows if row.group == group]

    replace_tables({"scores": scores(rows), "costs": costs(rows), "working": fixed_bugs(members("working")),
                    "validation": fixed_bugs(members("validation")),
                    "current": current_bugs(members("current"))}, version)
