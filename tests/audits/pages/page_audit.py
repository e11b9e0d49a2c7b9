"""Compares what a page says with the history of its run, and with the cell of the table that links to it."""

import html
import json
import re
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import vocabulary
from harness.program import ANY_VERDICT, BUILD, ROOT, holdfast, read, read_json

Json = dict[str, Any]
BROWSER = ROOT / "tests/reports/browser"
HARMS = {row.text("harm"): row.name for row in vocabulary.rows("PROPERTY", "CHECKED_CAUSE")}
UNITS = {"us": 1e-6, "ms": 1e-3, "s": 1, "hours": 3600}
TIME = r"([\d.]+) (us|ms|s|hours)\b"


class Run(NamedTuple):
    events: list[Json]
    violated: set[str]
    measured: Json


class Page(NamedTuple):
    file: Path
    run: Run
    cells: list[tuple[str, int, str]]  # The row, the column and the text of each cell that links to the page.


def read_run(entry: Json) -> Run:
    """Reads a violation or a trace of report.json."""
    events = [json.loads(line) for line in read(Path(entry["page"]).with_name(entry["history"])).splitlines()[1:]]
    result = entry["check_result"]
    return Run(events, {name for name, one in result["findings"].items() if one["state"] == "violated"}, result["measured"])


def pages_of_scenarios(*arguments: str | Path) -> list[Page]:
    scenarios = holdfast("run --seeds 1 --jobs=1 --allow-exec", *arguments, status=ANY_VERDICT).scenarios
    return [Page(Path(entry["page"]), read_run(entry), [])
            for scenario in scenarios for entry in scenario["violations"] + scenario.get("traces", [])]


def pages_of_table(lock_file: str, *options: str) -> list[Page]:
    """Measures the table. The history of each cell's page comes from the command that the page prints."""
    holdfast("test --jobs=1", lock_file, *(options or ["--row", "all"]), status=ANY_VERDICT)
    cells: dict[str, list[tuple[str, int, str]]] = {}
    for row, columns in re.findall(r'<tr class="\w*"><th>(.*?) <em>.*?</th>(.*?)</tr>', read("reports-out/test/index.html")):
        for column, cell in enumerate(columns.split("</td>")):
            for file, text in re.findall(r'<a href="(.*?)">(.*?)</a>', cell):
                cells.setdefault(file, []).append((row, column, text))

    pages = []
    for number, (name, linking) in enumerate(cells.items()):
        file = Path("reports-out/test", name)
        _, *words = shlex.split(text_of(r'<pre class="command">(.*?)</pre>', read(file)))
        words[words.index("--out") + 1] = f"replay-{number}"
        scenario, = holdfast("", *(word for word in words if word not in ("--explain", "--trace")), "--trace", "--jobs=1",
                             status=ANY_VERDICT).scenarios
        pages.append(Page(file, read_run(scenario["traces"][0]), linking))
    assert len(read_json("reports-out/test/findings.json")["searches"][0]["table"]) <= len(pages)
    return pages


def text_of(pattern: str, markup: str) -> str:
    found = re.search(pattern, markup, re.S)
    assert found, pattern
    return html.unescape(found[1]).replace("\xa0", " ")


def views_from_markup(pages: list[Page]) -> list[list[Json]]:
    """Returns what read_pages.js would, as far as the markup has it."""
    def view(markup: str) -> Json:
        shape = r'<a class="([\w-]+)[^"]*" data-ns="(\d+) \d+" style="--a:([-\d.e]+);[^>]*?(?: href="#(\S+)")?>'
        lanes = [[{"kind": kind, "at": int(at), "x": float(x), "link": link} for kind, at, x, link in re.findall(shape, lane)]
                 for lane in re.findall(r'(?s)<div class="lane .*?</div>', markup)]
        return {"badge": text_of(r'<header>.*?class="badge \w+">(.*?)<', markup), "headline": text_of("<h1>(.*?)</h1>", markup),
                "lanes": lanes, "labels": [], "ticks": markup.count('class="tick"'), "overflow": 0}

    return [[view(read(page.file))] for page in pages]


def views_from_browser(pages: list[Page]) -> list[list[Json]]:
    """Returns each page as Chromium shows it on a desktop and on a phone."""
    packages = BUILD / "tests/browser"
    subprocess.run(["bash", ROOT / "tests/conformance/client_suites/install_packages.sh", packages, BROWSER], check=True)
    command = ["env", f"NODE_PATH={packages}/node_modules", "node", BROWSER / "read_pages.js", *(page.file for page in pages)]
    return [json.loads(line) for line in subprocess.check_output(command, text=True).splitlines()]


def holds_of(run: Run) -> list[tuple[str, float, float]]:
    """Returns the client, the beginning and the end of each critical section, in seconds."""
    holds = []
    for i, start in enumerate(run.events):
        if start["kind"] != "acquire_returned" or start.get("a", 0) != 0:
            continue
        end = next((one for one in run.events[i:]
                    if (one["kind"] in ("section_left", "release_called") and one.get("grant") == start["grant"])
                    or (one["kind"] == "process_crashed" and one["actor"] == start["actor"])), run.events[-1])
        holds.append((start["actor"], start["at"] / 1e9, end["at"] / 1e9))
    return holds


def is_about(number: str, unit: str, seconds: float) -> bool:
    return abs(float(number) * UNITS[unit] - seconds) <= 0.002 + seconds / 20


def untrue_in_badge(badge: str, run: Run) -> Iterator[str]:
    if badge in ("no violation", "not tested"):
        yield from run.violated
    elif badge != "a blocked lock" or run.measured["blocked_ns"] == 0:
        named = re.split(", | and ", badge.replace("too many", "two"))
        yield from (harm for harm in named if HARMS.get(harm) not in run.violated)


def untrue_in_headline(headline: str, run: Run) -> Iterator[str]:
    holds = holds_of(run)
    if found := re.match("Clients (.*) held the lock", headline):
        names = set(re.split(", | and ", found[1]))
        if not any(names <= {name for name, begin, end in holds if begin <= at <= end} for _, at, _ in holds):
            yield "these clients never held it together"
    if found := re.search(r"(?:rejected|stopped) a (write|read) of ([^\s,.]+)", headline):
        flags = [one.get("flag", 0) % 4 for one in run.events if one["kind"] == "access_executed" and one["actor"] == found[2]]
        if int(found[1] == "write") not in flags:
            yield "no such access was rejected"
    if "damaged the data" in headline and run.measured["data"] != "damaged":
        yield "the data is intact"
    if found := re.match(r"The lock never had .*? holders: (.*?)\.(?: |$)", headline):
        if run.measured["two_holders"]:
            yield "it had"
        for client, *time in re.findall(rf"(\S+)(?: held it)? for {TIME}", found[1]):
            if not is_about(*time, max((end - begin for name, begin, end in holds if name == client), default=-1)):
                yield f"{client} held it for another time"
    if found := re.search(f"(?:blocked for|waited longer than) {TIME}", headline):
        if not is_about(*found.groups(), run.measured["blocked_ns"] / 1e9):
            yield "it was blocked for another time"


def shows_cell(row: str, column: int, text: str, headline: str, run: Run) -> bool:
    if column == 2:
        figure = re.fullmatch(TIME, text)
        if not figure:
            return "blocked until the run ended" in headline
        return 0 <= float(figure[1]) * UNITS[figure[2]] - run.measured["blocked_ns"] / 1e9 <= 0.1 and bool(
            re.search("blocked for|waited longer", headline))

    has_harm = run.measured["two_holders"] or run.measured["data"] == "damaged"
    if text == "yes":
        longest = max((end - begin for _, begin, end in holds_of(run)), default=0)
        job = read_json("reports-out/test/findings.json")["searches"][0]["work"]
        has_fault = row in ("no fault", "long work") or any(one["kind"] == "fault_fired" for one in run.events)
        return "never had" in headline and has_fault and bool(holds_of(run)) and (row != "long work" or longest >= 2 * job)
    if text == "data damaged":
        return run.measured["data"] == "damaged"
    is_bounded = "never had" in headline or "unfinished" in headline  # A job or a minority ends the range.
    return has_harm or (is_bounded and (row in ("long work", "minority outage") or text in ("job unfinished", "not tested")))


def untrue_in_timeline(view: Json, run: Run) -> Iterator[str]:
    for shapes in view["lanes"] + view["labels"]:
        in_time = sorted(shapes, key=lambda one: (one["at"], one["x"]))
        if any(later["x"] < earlier["x"] - 0.01 for earlier, later in zip(in_time, in_time[1:])):
            yield f"out of order: {in_time}"
    for shape in (one for shapes in view["lanes"] for one in shapes if one["kind"] in ("access", "mark", "fault")):
        if shape["link"] and run.events[int(shape["link"][1:])]["at"] != shape["at"]:
            yield f"at another time: {shape}"
    if view["ticks"] < 2:
        yield "the axis cannot be read"
    if view["overflow"] > 0:
        yield "the page is wider than the screen"


def audit(pages: list[Page], views: list[list[Json]]) -> list[str]:
    complaints = []
    for page, of_page in zip(pages, views, strict=True):
        for view in of_page:
            found = [*untrue_in_badge(view["badge"], page.run), *untrue_in_headline(view["headline"], page.run),
                     *untrue_in_timeline(view, page.run),
                     *(f"does not show {cell}" for cell in page.cells if not shows_cell(*cell, view["headline"], page.run))]
            complaints += [f"{page.file.name} [{view['badge']}] {view['headline']}: {one}" for one in found]
    return complaints
