#!/usr/bin/env python3
"""Regenerates the tables of scenarios/docs/matrix.md from `holdfast test` on the lock files in locks/.

It needs the packages of scenarios/drivers/install.sh.
"""

import argparse
import difflib
import json
import pathlib
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
PAGE = HERE.parent / "docs/matrix.md"
MARKER = "<!-- scenarios/comparisons/update_matrix.py generates the rest of this page. -->\n"
LOCKS_PER_TABLE = 4


def test_locks(program, out):
    """Returns the entries of findings.json. Several of these libraries have a bug, so the test may fail."""
    command = [program, "test", HERE / "locks", "--row=all", "--set=work=1s", "--out", out, "--save-in", out]
    status = subprocess.run(command).returncode
    if status not in (0, 1):
        sys.exit(status)
    return json.loads((out / "test/findings.json").read_text())["searches"]


def cell(row):
    if row is None:
        return "-"
    if not row["tested"]:
        return "not tested"
    words = []
    if not row["one_holder"]:
        words = [f"up to {row['tolerance']:g} s" if row["tolerance"] else "**two holders**"]
    return "; ".join([*words, "for ever" if row["unused"] is None else f"{row['unused']:g} s"])


def table(searches):
    rows = [{row["row"]: row for row in search["table"]} for search in searches]
    lines = [["Fault", *(search["name"] for search in searches)], ["---"] * (1 + len(searches))]
    for name in dict.fromkeys(name for of_lock in sorted(rows, key=len, reverse=True) for name in of_lock):
        lines.append([name, *(cell(of_lock.get(name)) for of_lock in rows)])
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def lock_file(search):
    return json.loads((HERE / "locks" / f"{search['name']}.json").read_text())


def render(searches):
    for search in searches:
        if not search["table"]:
            sys.exit(f"the test of {search['name']} has no table")

    text = ""
    for title, is_redlock in ("One master with a replica", False), ("Three masters", True):
        group = [search for search in searches if ("n3" in lock_file(search)["servers"]) == is_redlock]
        text += f"\n## {title}\n"
        for first in range(0, len(group), LOCKS_PER_TABLE):
            text += "\n" + table(group[first:first + LOCKS_PER_TABLE])

    text += "\n## The locks\n\n| Name | Lock | Watchdog | Versions |\n|---|---|---|---|\n"
    for search in searches:
        file = lock_file(search)
        versions = ", ".join(f"{package} {version}" for package, version in search["versions"].items())
        watchdog = "yes" if file["lock"].get("watchdog") else "no"
        text += f"| {search['name']} | {file['description']}. | {watchdog} | {versions} |\n"
    return text


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast")
    parser.add_argument("--check", action="store_true", help="change nothing, and fail if the page differs")
    parser.add_argument("--out", type=pathlib.Path, help="keep the reports in this folder")
    options = parser.parse_args()

    old = PAGE.read_text()
    with tempfile.TemporaryDirectory() as folder:
        searches = test_locks(options.holdfast, options.out or pathlib.Path(folder))
    new = old[:old.index(MARKER)] + MARKER + render(searches)
    if not options.check:
        PAGE.write_text(new)
    elif new != old:
        sys.exit("".join(difflib.unified_diff(old.splitlines(True), new.splitlines(True), "documented", "measured")))


if __name__ == "__main__":
    main()
