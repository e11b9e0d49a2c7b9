#!/usr/bin/python3
"""Measures Holdfast on random mutants of four correct locks. README.md has the rules.

The exit code is 1 if an original is not green, or if a survivor has no entry in survivors.json.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.insert(1, str(HERE.parent))

import tables
from entries import Error
from install import CACHE, exclusive, from_pypi
from program import Program, build_holdfast, digest, run_limited

FOLDER = CACHE / "mutation"
PACKAGES = FOLDER / "installed/packages"
LOCKS = {"redis-py": PACKAGES / "redis/lock.py", "python-redis-lock": PACKAGES / "redis_lock/__init__.py",
         "watchdog": HERE / "watchdog/lock.py", "reentrant": HERE / "reentrant/lock.py"}
HALVES = ("first", "second")
VERDICTS = ("missed", "harmless")
OUTCOMES = {0: "green", 1: "red", 3: "broken"}  # By exit code.
CPU_LIMIT = 120  # Seconds. That is about ten times the cost of an original.


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("half", choices=("originals", *HALVES, "both"), help="what to run; the originals always run")
    add("pattern", nargs="?", default="", help="a regular expression for the mutants' names")
    add("--jobs", type=int, default=os.cpu_count(), help="default: one per core")
    add("--holdfast", type=pathlib.Path, help="the program to measure (default: build it)")
    add("--publish", action="store_true", help="update the results page")

    options = parser.parse_args()
    if options.publish and (options.half != "both" or options.pattern):
        parser.error('--publish needs all mutants; use "both" without a pattern')
    return options


def install():
    """Installs requirements.txt for the drivers and for this process, and returns its text."""
    requirements = (HERE / "requirements.txt").read_text()
    stamp = PACKAGES.with_name("installed.txt")
    with exclusive(stamp.parent):
        if not stamp.exists() or stamp.read_text() != requirements:
            shutil.rmtree(stamp.parent, ignore_errors=True)
            stamp.parent.mkdir()
            from_pypi(stamp.parent, dict(line.split("==") for line in requirements.split()))
            stamp.write_text(requirements)
    sys.path.insert(1, str(PACKAGES))
    return requirements


def read_verdicts():
    verdicts = json.loads((HERE / "survivors.json").read_text())
    for name, entry in verdicts.items():
        if entry.get("verdict") not in VERDICTS or not entry.get("reason"):
            raise Error(f'survivors.json has {entry} for {name}; give a "verdict" of {VERDICTS} and a "reason"')
    return verdicts


def test(program, pins, lock, source):
    """Returns the outcome, the CPU seconds and the folder of `holdfast test`, running it if necessary."""
    files = {name: (HERE / lock / name).read_text() for name in ("driver.py", "lock.json")} | {"lock.py": source}
    folder = FOLDER / "results" / digest(program.identity, CPU_LIMIT, pins, files)
    stamp = folder / "result.json"
    with exclusive(folder):
        if not stamp.exists():
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            for name, text in files.items():
                (folder / name).write_text(text)

            command = [program.path, "test", folder / "lock.json", "--jobs=1", f"--save-in={folder}", "--out", folder]
            variables = {"PYTHONPATH": str(PACKAGES), "HOLDFAST_DRIVER_TIMEOUT": "20s"}
            status, is_stopped, seconds = run_limited(command, variables, folder / "output.txt", CPU_LIMIT)
            program.check_unchanged()
            outcome = "too slow" if is_stopped and status != 1 else OUTCOMES.get(status)
            if not outcome:
                raise Error(f"Holdfast exited with {status}; see {folder}/output.txt")
            stamp.write_text(json.dumps([outcome, seconds]))
    return *json.loads(stamp.read_text()), folder


def score_table(results):
    """`results` has each half's outcomes by name. A survivor's outcome is its verdict."""
    columns = ("red", "broken", *VERDICTS, "undecided")
    rows = []
    for half, outcomes in results.items():
        counts = collections.Counter(outcomes.values())
        harmful = counts["red"] + counts["missed"] + counts["undecided"]
        rows.append([half.title(), *(counts[one] for one in columns), f"{counts['red']} of {harmful}"])
    return tables.table(["Half", *map(str.title, columns), "Red, of the harmful"], rows)


def main():
    options, verdicts, pins = parse_options(), read_verdicts(), install()
    program = Program(options.holdfast or build_holdfast(), seed=None)
    from mutants import draw  # It imports the installed packages.

    selected = []
    for lock, file in LOCKS.items():
        halves, count = draw(lock, file.read_text(), (HERE / lock / "driver.py").read_text())
        selected += [(half, mutant) for half, members in zip(HALVES, halves) for mutant in members
                     if options.half in (half, "both") and re.search(options.pattern, mutant.name)]
        outcome, seconds, folder = test(program, pins, lock, file.read_text())
        print(f"{lock:<26} {outcome:<9} {seconds:4.0f} s  the original of {count} mutants", flush=True)
        if outcome != "green":
            raise Error(f"the original of {lock} is {outcome}; see {folder}/output.txt")

    results, survivors = collections.defaultdict(dict), []
    selected.sort(key=lambda one: HALVES.index(one[0]))
    pool = concurrent.futures.ThreadPoolExecutor(options.jobs)
    try:
        runs = pool.map(lambda one: test(program, pins, one[1].lock, one[1].source), selected)
        for (half, mutant), (outcome, seconds, folder) in zip(selected, runs):
            print(f"{mutant.name:<26} {outcome:<9} {seconds:4.0f} s  {os.path.relpath(folder)}", flush=True)
            if outcome not in ("red", "broken"):
                entry = verdicts.get(mutant.name, {"verdict": "undecided", "reason": "add it to survivors.json"})
                outcome = entry["verdict"]
                survivors.append(mutant)
                print(f"{mutant.diff}\n{outcome}: {entry['reason']}\n", flush=True)
            results[half][mutant.name] = outcome
    finally:
        pool.shutdown(cancel_futures=True)

    if results:
        print("", score_table(results), sep="\n")
    if undecided := [mutant.name for mutant in survivors if mutant.name not in verdicts]:
        raise Error(f"these survivors have no verdict: {', '.join(undecided)}; add them to survivors.json")
    if options.publish:
        tables.replace_tables(HERE / "README.md", {"mutants": score_table(results)}, program.version())


if __name__ == "__main__":
    try:
        main()
    except Error as error:
        sys.exit(f"error: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
