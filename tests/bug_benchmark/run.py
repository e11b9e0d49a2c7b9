#!/usr/bin/env python3
"""Measures Holdfast on real bugs in published libraries, and on the project's own locks.

A miss is a result, not a failure. The exit code is 1 if an entry cannot run, if a scenario does not
separate its versions, if a finding needs a decision, or if a planted or correct lock is mislabelled.
"""

import argparse
import concurrent.futures
import functools
import itertools
import os
import pathlib
import re
import shlex
import sys

sys.dont_write_bytecode = True

import planted
import tables
from entries import Error, entry_folders, read_entry
from install import install
from measure import measure_entry, measure_planted
from program import Program, build_holdfast

GROUPS = ("working", "validation", "current", "planted")


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("pattern", nargs="?", default="", help="a regular expression for the entries' names")
    add("--group", action="append", choices=GROUPS, help="may be repeated (default: all)")
    add("--only", choices=("scenario", "search"), help="leave out the other part")
    add("--seed", type=int, default=1, help="of the searches (default: 1)")
    add("--jobs", type=int, default=os.cpu_count(), help="default: one per core")
    add("--details", action="store_true", help="list the findings, except those of the validation set")
    add("--holdfast", type=pathlib.Path, help="the program to measure (default: build it)")
    mode = parser.add_mutually_exclusive_group().add_argument
    mode("--live", action="store_true", help="run only the scenarios, on real Redis")
    mode("--command", action="store_true", help="install, and print the commands that run the scenarios")
    mode("--publish", action="store_true", help="also update results.csv and the tables of the results page")

    options = parser.parse_args()
    if options.jobs < 1:
        parser.error(f"--jobs is {options.jobs}; use at least 1")
    if options.publish and (options.pattern or options.only or options.seed != 1):
        parser.error("--publish needs whole groups; remove the pattern, --only and --seed")
    if options.live or options.command:
        if options.only == "search":
            parser.error("--live and --command are for the scenarios; remove --only search")
        options.only = "scenario"
    return options


def select(options):
    """Returns the selected entries and planted locks."""
    groups = options.group or GROUPS
    entries = [read_entry(folder) for name, folder in entry_folders().items()
               if re.search(options.pattern, name)]
    entries = [entry for entry in entries
               if entry.group in groups and (entry.fixed or options.only != "search")]
    locks = [lock for lock in planted.locks() if re.search(options.pattern, lock.name)
             and "planted" in groups and options.only != "scenario"]
    if not entries and not locks:
        raise Error(f'nothing matches "{options.pattern}" and the options; '
                    "the entries are the folders tests/bug_benchmark/libraries/LIBRARY/ENTRY")
    return sorted(entries, key=lambda entry: GROUPS.index(entry.group)), locks


def print_commands(program, entry):
    for version in entry.versions:
        installed = install(entry, version)
        variables = [f"{name}={shlex.quote(value)}" for name, value in installed.environment.items()]
        file = installed.folder / entry.folder.name / "scenario.json"
        print(*variables, shlex.join([str(program.path), "run", str(file), "--allow-exec"]))


def measure_all(options, program, entries, locks):
    """Prints each row as soon as it and those before it are known, and returns the rows."""
    parts = [options.only] if options.only else ["scenario", "search"]
    world = "live" if options.live else "sim"
    jobs = [functools.partial(measure_entry, program, entry, parts, world) for entry in entries]
    jobs += [functools.partial(measure_planted, program, lock) for lock in locks]

    rows = []
    if not options.live:
        print(tables.HEADER, flush=True)
    # A simulated run stays on its processor, so each job gets its own.
    processors = itertools.cycle(os.sched_getaffinity(0))
    pin = None if options.live else lambda: os.sched_setaffinity(0, {next(processors)})
    # Live runs depend on real time, so they get the machine to themselves.
    with concurrent.futures.ThreadPoolExecutor(1 if options.live else options.jobs, initializer=pin) as pool:
        for row in pool.map(lambda job: job(), jobs):
            rows.append(row)
            text = tables.live_account(row) if options.live else tables.terminal_line(row)
            details = row.details if options.details and row.group != "validation" else []
            print(text, *details, *(f"PROBLEM: {one}" for one in row.problems), sep="\n    ", flush=True)
    return rows


def main():
    options = parse_options()
    entries, locks = select(options)
    program = Program(options.holdfast or build_holdfast(), options.seed)
    if options.command:
        for entry in entries:
            print_commands(program, entry)
        return 0

    rows = measure_all(options, program, entries, locks)
    if not options.live:
        print("", tables.scores(rows), tables.own_locks(rows), tables.costs(rows), sep="\n")
    failures = [row.subject.name for row in rows if row.problems]
    if not options.pattern and planted.has_too_many_weaknesses(rows):
        failures.append("more than a quarter of the correct locks have a weakness")
    if failures:
        print("FAILED: " + ", ".join(failures))
        return 1

    if entries and options.only != "search" and not options.live:
        print("Each scenario shows its harm, and none does with a fixed version.")
    if options.publish:
        tables.replace_tables(tables.PAGE, tables.page_tables(rows), program.version())
        tables.replace_results(tables.RESULTS, rows, program.version())
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Error as error:
        sys.exit(f"error: {error}")
    except re.error as error:
        sys.exit(f'error: "{error.pattern}" is no regular expression: {error}')
    except KeyboardInterrupt:
        sys.exit(130)
