"""Formats rows for the terminal and for the results page."""

import collections
import csv
import re
import statistics

from entries import HERE, LANGUAGES, ROOT
from score import Outcome

PAGE = ROOT / "scenarios/docs/results.md"
RESULTS = HERE / "results.csv"
RESULT_COLUMNS = ["entry", "set", "holdfast", "result", "false bugs"]
LINE = "{:<50} {:<11} {:>10}  {}"
LABELS = ("bug", "weakness")
MAX_EVENTS = 50  # One screen. The timeline has the others.
MINOR_EVENTS = ("node_started", "process_started", "held_called", "held_returned", "command_executed",
                "read_sent", "write_sent", "access_returned", "client_done")
HEADER = LINE.format("entry", "group", "CPU s", "result")


def planted_label(row):
    """Returns the label under which a planted or correct lock is counted, or "" for neither."""
    if row.subject.expected:
        return row.subject.expected.split()[0] if any(map(row.subject.is_expected, row.findings)) else ""
    return next((label for label in LABELS if any(one.label == label for one in row.findings)), "")


def result_cell(row):
    """Returns what the row's searches have found, or "-" if there were none."""
    if row.group == "planted":
        return (planted_label(row) or "no finding") if row.cpu_seconds else "-"
    if row.search is None:
        return "-"
    # If we knew why a validation entry was missed, we could tune Holdfast to it.
    is_sealed = row.group == "validation" and row.search.outcome is Outcome.MISSED
    outcome = row.search.outcome.value
    return f"{outcome}: {row.search.detail}" if row.search.detail and not is_sealed else outcome


def false_bugs_cell(scores):
    false, undecided = sum(len(one.false) for one in scores), sum(len(one.undecided) for one in scores)
    return f"{false}, and {undecided} not judged" if undecided else false


def seconds_cell(row):
    return ", ".join(f"{one:.0f}" for one in row.cpu_seconds) or "-"


def terminal_line(row):
    return LINE.format(row.subject.name, row.group, seconds_cell(row), result_cell(row))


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


def table(header, rows):
    lines = [header, ["---"] * len(header), *rows]
    return "".join("| " + " | ".join(map(str, line)) + " |\n" for line in lines)


def scores(rows):
    """Returns how many real bugs of each group had each outcome."""
    lines = []
    for group in ("working", "validation"):
        if found := [row.search for row in rows if row.group == group and row.search]:
            counts = [sum(one.outcome is outcome for one in found) for outcome in Outcome]
            lines.append([f"The {group} set", len(found), *counts, false_bugs_cell(found)])
    header = ["Real bugs", "Entries", *(outcome.value.capitalize() for outcome in Outcome), "False bugs"]
    return table(header, lines) if lines else ""


def own_locks(rows):
    """Returns how many of the planted and of the correct locks were red, and how many got only a weakness."""
    lines = []
    for title, is_broken in (("With a planted mistake", True), ("Correct", False)):
        labels = [planted_label(row) for row in rows
                  if row.group == "planted" and row.cpu_seconds and bool(row.subject.expected) == is_broken]
        if labels:
            lines.append([title, len(labels), *map(labels.count, LABELS)])
    return table(["Our own locks", "Locks", "Red", "Only a weakness"], lines) if lines else ""


def costs(rows):
    """Returns the CPU seconds of one test of a library, for each language."""
    seconds = collections.defaultdict(list)
    for row in filter(lambda row: row.search, rows):
        seconds[LANGUAGES[row.subject.library.registry]] += row.cpu_seconds
    lines = [[language, f"{statistics.median(values):.0f}", f"{max(values):.0f}"]
             for language, values in sorted(seconds.items())]
    return table(["Language", "Median CPU s", "Most CPU s"], lines) if lines else ""


def link(entry):
    return f"[{entry.name}]({entry.report})" if entry.report else entry.name


def read_results(file):
    with open(file, newline="") as lines:
        return list(csv.DictReader(lines))


def replace_results(file, rows, version):
    """Replaces the lines of the CSV file for each set of fixed bugs that has rows."""
    new = [[row.subject.name, row.group, version, result_cell(row).replace("`", ""), false_bugs_cell([row.search])]
           for row in rows if row.group in ("working", "validation")]
    measured = {row.group for row in rows}
    kept = [list(line.values()) for line in read_results(file) if line["set"] not in measured]
    with open(file, "w", newline="") as lines:
        csv.writer(lines, lineterminator="\n").writerows([RESULT_COLUMNS, *sorted(kept + new)])


def current_bugs(rows):
    return table(["Entry", "Version", "What happens", "Bug or weakness that Holdfast names"],
                 [[link(row.subject), row.subject.broken, row.subject.mistake,
                   ", ".join(map(str, row.findings)) or "none"] for row in rows])


def replace_tables(page, tables, version):
    """Replaces the caption and the table that follow the comment <!-- NAME -->, for each name in `tables`.

    The caption names the Holdfast `version`, because the page's tables can be from different ones.
    """
    if not tables:
        return
    pattern = rf"(<!-- ({'|'.join(tables)}) -->\n)(\*Measured with [^*]*\*\n\n)?(\|.*\n)*"
    caption = f"*Measured with Holdfast {version}.*\n\n"
    page.write_text(re.sub(pattern, lambda match: match[1] + caption + tables[match[2]], page.read_text()))


def page_tables(rows):
    """Returns the tables of the results page by name, except those that need a group without rows."""
    both_sets = {"working", "validation"}
    sources = {"scores": (scores, both_sets), "costs": (costs, both_sets), "own": (own_locks, {"planted"}),
               "current": (current_bugs, {"current"})}
    measured = {row.group for row in rows}
    return {name: make([row for row in rows if row.group in groups])
            for name, (make, groups) in sources.items() if groups <= measured}
