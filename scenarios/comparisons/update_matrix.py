#!/usr/bin/env python3
"""Regenerates matrix.csv from `holdfast test` on the lock files in locks/.

It needs the packages of scenarios/drivers/install.sh.
"""

import argparse
import csv
import difflib
import io
import json
import pathlib
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
MATRIX = HERE / "matrix.csv"
SIZED_ROWS = ["long work", "pause", "network delay", "partition", "outage", "server clock", "client clock"]
LONG_BLOCKED = 45  # Seconds. Any lock can leave a key for its TTL of 30 s, and a client may need time to reconnect.


def test_locks(program, out):
    """Returns the entries of findings.json. Several of these libraries have a bug, so the test may fail."""
    command = [program, "test", HERE / "locks", "--row=all", "--out", out, "--save-in", out]
    status = subprocess.run(command).returncode
    if status not in (0, 1):
        sys.exit(status)
    return json.loads((out / "test/findings.json").read_text())["searches"]


def tolerance(row):
    if not row["tested"]:
        return "not tested"
    return "all" if row["tolerance"] == row["largest"] else f"{row['tolerance'] or 0:g}"


def blocked(row):
    if row["blocked_until_repaired"]:
        return "until repaired"
    return "for ever" if row["blocked"] is None else f"{row['blocked']:g} s"


def two_holders(rows):
    """Lists the other faults that gave two holders at any size, and those that could not be tested."""
    names = [name if row["tested"] else f"({name}: not tested)" for name, row in rows.items()
             if name not in SIZED_ROWS and not (row["tested"] and row["one_holder"])]
    return ", ".join(names)


def long_blocks(rows):
    return ", ".join(f"{name} ({blocked(row)})" for name, row in rows.items()
                     if row["tested"] and (row["blocked"] is None or row["blocked"] > LONG_BLOCKED))


def lock_file(search):
    return json.loads((HERE / "locks" / f"{search['name']}.json").read_text())


def masters(search):
    return sum("replica_of" not in server for server in lock_file(search)["servers"].values())


def render(searches):
    text = io.StringIO()
    out = csv.writer(text, lineterminator="\n")
    out.writerow(["Lock", "Masters", "Watchdog", *SIZED_ROWS, "Two holders after", f"Blocked for over {LONG_BLOCKED} s after",
                  "Tested with cancel", "Versions"])
    for search in sorted(searches, key=lambda search: (masters(search), search["name"])):
        name, file = search["name"], lock_file(search)
        if not search["table"]:
            sys.exit(f"the test of {name} has no table")
        rows = {row["row"]: row for row in search["table"]}

        watchdog = "yes" if file["lock"].get("watchdog") else "no"
        versions = ", ".join(f"{package} {version}" for package, version in sorted(search["versions"].items()))
        out.writerow([name, masters(search), watchdog, *(tolerance(rows[row]) for row in SIZED_ROWS), two_holders(rows),
                      long_blocks(rows), "yes" if "cancel" in rows else "no", versions])
    return text.getvalue()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast")
    parser.add_argument("--check", action="store_true", help="change nothing, and fail if the file differs")
    parser.add_argument("--out", type=pathlib.Path, help="keep the reports in this folder")
    options = parser.parse_args()

    old = MATRIX.read_text()
    with tempfile.TemporaryDirectory() as folder:
        searches = test_locks(options.holdfast, options.out or pathlib.Path(folder))
    new = render(searches)
    if not options.check:
        MATRIX.write_text(new)
    elif new != old:
        sys.exit("".join(difflib.unified_diff(old.splitlines(True), new.splitlines(True), "documented", "measured")))


if __name__ == "__main__":
    main()
