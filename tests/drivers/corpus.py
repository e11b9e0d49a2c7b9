#!/usr/bin/env python3
"""Runs `holdfast explore` on locks with a known verdict, and prints a Markdown table.

Fails if a broken lock lacks its finding or has a second bug, if a correct lock has a bug, or if
more than a quarter of the correct locks have a weakness. Needs scenarios/drivers/install.sh.
"""

import argparse
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / "scenarios/examples/explore"
CORRECT = ROOT / "tests/system/random/correct"
DRIVERS = ROOT / "tests/drivers/locks"

# The finding that each broken lock must get.
BROKEN_DRIVERS = {
    "bug-js-double-count": "BUG: acquire-ran-twice",
    "bug-js-missed-wakeup": "WEAKNESS: slow-handover",
    "bug-js-renew-by-set": "BUG: overwritten-by-non-owner",
    "bug-js-timestamp-token": "BUG: shared-token",
    "bug-js-watchdog-survives": "BUG: zombie-renewal",
    "bug-py-orphan-renewed": "BUG: zombie-renewal",
    "bug-py-redlock-wall-clock": "WEAKNESS: wall-clock",
    "bug-py-wait-ignored": "WEAKNESS: wait-ignored",
}
BROKEN_PROTOCOLS = {
    "bare-del": "BUG: deleted-by-non-owner",
    "constant-value": "BUG: shared-token",
    "get-then-del": "BUG: deleted-by-non-owner",
    "get-then-expire": "BUG: extended-by-non-owner",
    "one-token-for-retries": "BUG: deleted-by-owner",
    "pxat-client-clock": "WEAKNESS: wall-clock",
    "read-write-check-then-set": "BUG: admitted-too-many",
    "redlock-unchecked": "BUG: wrong-deadline",
    "redlock-wall-clock": "BUG: wrong-deadline",
    "release-wrong-token": "BUG: key-left-behind",
    "semaphore-count-then-add": "BUG: admitted-too-many",
    "setnx-expire": "BUG: key-without-ttl",
    "setnx-only": "BUG: key-without-ttl",
    "try-lock-wall-clock": "WEAKNESS: wall-clock",
}
# The attempts of these locks share a token. A late cleanup then deletes the key that won, and if
# another caller in the process is releasing at that time, the server cannot tell who sent it.
LATE_CLEANUP = ["BUG: deleted-by-owner", "BUG: deleted-by-non-owner"]
FURTHER_BUGS = {"redlock-wall-clock": LATE_CLEANUP, "one-token-for-retries": LATE_CLEANUP}
DRIVER_RUNS, OTHER_RUNS = 150, 1000


def protocol(name):
    lock = {"protocol": name, "ttl": "2s", **({"permits": 2} if "semaphore" in name else {})}
    if '"lease"' in (ROOT / f"scenarios/protocols/{name}.json").read_text():
        lock = {"protocol": name, "retry": "1s"}  # The protocol sets its own TTL.
    if name == "one-token-for-retries":
        lock = {"protocol": name}  # The search finds it with the default TTL, but not with 2 s.
    servers = "redlock" if name.startswith("redlock") else "single"
    return [EXAMPLES / f"{servers}.json", "--set", "lock=" + json.dumps(lock), f"--budget={OTHER_RUNS}runs"]


def corpus():
    """Yields the name, the arguments and the expected finding (or None) of each lock."""
    for file in sorted(DRIVERS.glob("*.json")):
        expected = None if file.stem.startswith("ok-") else BROKEN_DRIVERS[file.stem]
        yield file.stem, [file, f"--budget={DRIVER_RUNS}runs"], expected
    for name, expected in BROKEN_PROTOCOLS.items():
        yield name, protocol(name), expected
    for name in ("set-nx-px", "semaphore", "read-write"):
        yield name, protocol(name), None
    yield "redlock-protocol", [CORRECT / "redlock-protocol.json", "--set", "lock.ttl=3s", f"--budget={OTHER_RUNS}runs"], None
    for name in ("single", "watchdog", "reentrant", "redlock", "replica-wait"):
        yield "built-in " + name, [EXAMPLES / f"{name}.json", f"--budget={OTHER_RUNS}runs"], None


def timed(*command):
    """Returns the command's output and its CPU seconds, including those of its drivers."""
    with tempfile.TemporaryFile("w+") as output:
        child = subprocess.Popen(command, stdout=output, stderr=subprocess.STDOUT)
        _, status, usage = os.wait4(child.pid, 0)
        output.seek(0)
        text = output.read()
    if os.waitstatus_to_exitcode(status) not in (0, 1):
        sys.exit(f"{' '.join(map(str, command))} failed:\n{text}")
    return text, usage.ru_utime + usage.ru_stime


def explore(options, name, arguments, seed):
    """Returns the bugs and weaknesses with their first runs, and the search's and total CPU time."""
    with tempfile.TemporaryDirectory() as out:
        # A shard only searches, and `merge` does all the rest.
        _, search = timed(options.holdfast, "explore", *arguments, f"--seed={seed}", "--jobs=1",
                          "--allow-exec", "--shard=1/1", "--out", out)
        text, rest = timed(options.holdfast, "merge", out, "--allow-exec")
    if options.keep:
        (options.keep / f"{name}.{seed}.txt").write_text(text)
    if "Nothing was tested" in text:
        sys.exit(f"{name}:\n{text}")
    return dict(re.findall(r"^((?:BUG|WEAKNESS): \S+) causes .* \(first in run (\S+)\)$", text, re.M)), search, search + rest


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast")
    parser.add_argument("--only", default="", help="a regular expression for the locks' names")
    parser.add_argument("--seeds", type=int, nargs="+", default=[1], help="of the correct locks' searches")
    parser.add_argument("--keep", type=pathlib.Path, help="a folder for the output of each search")
    options = parser.parse_args()

    jobs = [(name, arguments, expected, seed) for name, arguments, expected in corpus()
            if re.search(options.only, name) for seed in (options.seeds[:1] if expected else options.seeds)]
    problems, correct, weak = [], set(), set()
    print("|Lock|Bugs and weaknesses|First run|Search, CPU s|Total, CPU s|\n|---|---|---|---|---|")
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = pool.map(lambda job: explore(options, job[0], job[1], job[3]), jobs)
        for (name, _, expected, seed), (found, search, total) in zip(jobs, results):
            labels = ", ".join(found).replace("BUG:", "bug").replace("WEAKNESS:", "weakness") or "none"
            print(f"|{name}|{labels}|{', '.join(found.values())}|{search:.1f}|{total:.1f}|", flush=True)

            problems += [f"{name}, seed {seed}: unexpected {one}" for one in found
                         if one.startswith("BUG") and one not in (expected, *FURTHER_BUGS.get(name, []))]
            if expected and expected not in found:
                problems.append(f"{name}: missed {expected}")
            if not expected:
                correct.add(name)
                weak.update([name] if found else [])

    if not options.only and 4 * len(weak) > len(correct):
        problems.append(f"{len(weak)} of {len(correct)} correct locks have a weakness")
    sys.exit("\n".join(problems) or 0)


if __name__ == "__main__":
    main()
