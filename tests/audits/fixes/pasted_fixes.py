#!/usr/bin/env python3
"""Pastes each printed fix into a shell, and compares the result with what the report has promised.

Scenario files are run with --explain. A generated lock file gets random requirements, and counts if it misses one.
"""

import argparse
import itertools
import json
import os
import random
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "table"))
from lock_files import draw_lock_file, parse_duration  # noqa: E402

DAMAGE = {"stale-write", "lost-update", "oversold", "sum", "runs-once"}


class Shell:
    """Runs commands in a folder, where `holdfast` is the program under audit."""

    def __init__(self, program, folder):
        self.folder = Path(folder)
        self.env = os.environ | {"PATH": f"{program.parent}:{os.environ['PATH']}"}

    def run(self, command):
        """Returns the exit code, the output and the JSON report, which is None after an error."""
        done = subprocess.run(["sh", "-c", command], cwd=self.folder, env=self.env, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        if done.returncode not in (0, 1):
            return done.returncode, done.stdout, None
        words = shlex.split(command)
        is_test, out = words[1] == "test", words[words.index("--out") + 1] if "--out" in words else "reports-out"
        report = json.loads((self.folder / out / ("test/findings.json" if is_test else "report.json")).read_text())
        return done.returncode, done.stdout, report["searches" if is_test else "scenarios"][0]


def complaint_about_scenario_fix(shell, fix, harm):
    """Returns what is untrue about a fix against the check `harm`, which is None for a blocked lock."""
    status, output, result = shell.run(fix["command"])
    if status != (0 if fix["passes"] else 1):
        return f"it exits with {status}:\n{output}"
    violated = {one["check"] for one in result["checks"] if one["violated"]}
    remains = violated & ({harm} if fix["outcome"] == "prevents it" else DAMAGE)
    if remains or (harm is None and "blocked_by" in result):
        return f"the harm remains:\n{output}"
    return ""


def audit_scenario(shell, file):
    """Yields each printed command, with a complaint or ""."""
    status, output, result = shell.run(f"holdfast run {shlex.quote(str(file))} --explain")
    if result is None:
        yield str(file), output
        return
    harms = [(run["explanation"]["check"], run.get("fixes", [])) for run in result["violations"]]
    for harm, fixes in [*harms, (None, result.get("fixes", []))]:
        for fix in fixes:
            if fix["outcome"] in ("prevents it", "protects the data"):
                is_printed = fix["command"] in output
                yield fix["command"], complaint_about_scenario_fix(shell, fix, harm) if is_printed else "it is not printed"


def with_requirements(number):
    """Returns the lock file with this number, and one to three requirements that many such locks miss."""
    file, rng = draw_lock_file(number), random.Random(f"requirements {number}")
    ttl = parse_duration(file["lock"]["ttl"])
    wishes = [("survives", row, f"{round(ttl * rng.uniform(0.3, 1.8), 1)}s") for row in ("pause", "partition")]
    wishes += [("survives", row, True) for row in ("restart", "power loss", "eviction")]
    wishes += 2 * [("max_blocked", "client crash", f"{round(ttl * rng.uniform(0.5, 0.95), 1)}s")]
    if "r1" in file["servers"]:
        wishes += 2 * [("survives", "failover", True)]
    for key, row, value in rng.sample(wishes, rng.randint(1, 3)):
        file.setdefault(key, {})[row] = value
    return file


def complaint_about_table_fix(shell, fix):
    status, output, _ = shell.run(fix["command"])
    promised = f"failed: lock.json: {fix['still_fails']}" if fix["still_fails"] else "passed"
    is_true = status == bool(fix["still_fails"]) and promised in " ".join(output.split())
    return "" if is_true else f'it does not end with "{promised}":\n{output}'


def audit_lock_file(shell, file):
    """Returns each printed command with a complaint or "", or None if the file misses no requirement."""
    (shell.folder / "lock.json").write_text(json.dumps(file))
    status, output, result = shell.run("holdfast test lock.json")
    if result is None:
        return [("holdfast test lock.json", output)]
    if not any(row["missed"] for row in result["table"]):
        return None
    fixes = {fix["command"]: fix for row in result["table"] for fix in row["fixes"]}
    return [(command, complaint_about_table_fix(shell, fix) if command in output else "it is not printed")
            for command, fix in fixes.items()]


def results(program, paths, first, count):
    """Yields the name of an input, a command and a complaint."""
    for file in (file for path in paths for file in (sorted(path.rglob("*.json")) if path.is_dir() else [path])):
        with tempfile.TemporaryDirectory() as folder:
            yield from ((file.stem, *one) for one in audit_scenario(Shell(program, folder), file.resolve()))

    numbers = itertools.count(first)
    while count > 0:
        number = next(numbers)
        with tempfile.TemporaryDirectory() as folder:
            audited = audit_lock_file(Shell(program, folder), with_requirements(number))
        if audited is not None:
            count -= 1
            print(f"lock file {number} has {len(audited)} fixes", flush=True)
            yield from ((f"lock file {number}", *one) for one in audited)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=lambda name: Path(name).resolve())
    parser.add_argument("paths", nargs="*", type=Path, help="scenario files, or folders of them")
    parser.add_argument("--first", type=int, default=9500, help="the number of the first lock file")
    parser.add_argument("--count", type=int, default=0, help="how many lock files must have missed a requirement")
    options = parser.parse_args()

    tried = failed = 0
    for name, command, complaint in results(options.program, options.paths, options.first, options.count):
        tried += 1
        failed += bool(complaint)
        if complaint:
            print(f"{name}: {command}: {complaint}", flush=True)
    print(f"{failed} of {tried} fixes do not give the promised result")
    sys.exit(failed > 0 or tried == 0)


if __name__ == "__main__":
    main()
