"""Measures the CPU time and the peak memory of `holdfast test`, with all its processes.

With a second program, also measures that one, and exits with 1 if a ratio misses its goal. The
goals are for a comparison with 0.7.0. Both programs need the packages of their drivers/install.sh.
"""

import argparse
import ctypes
import dataclasses
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

PR_SET_CHILD_SUBREAPER = 36
POLL_SECONDS = 0.01
POLLS_PER_MEMORY_SAMPLE = 50  # Reading the memory of a process slows it down.
POLLING_LOCK = pathlib.Path(__file__).resolve().parents[1] / "fixtures/locks/polling_lock.py"
RELEASE = json.dumps("if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end")


@dataclasses.dataclass
class Case:
    name: str
    driver: str  # The language of a starter, or else a shipped driver.
    goal: float = None  # The highest multiple of the other program's time.
    fix: tuple = None  # The pattern of the starter's bug, and its replacement.
    lock: dict = None  # The settings of POLLING_LOCK.
    twin: tuple = None  # An earlier case, and the highest multiple of its time.
    is_complete: bool = True  # If false, measures the wall-clock time until the first bug is printed.


def polling(waiter, ttl, retry, watchdog):
    return {"driver": str(POLLING_LOCK), "options": {"waiter": waiter}, "ttl": ttl, "retry": retry, "watchdog": watchdog}


CASES = [
    Case("python-red", "python", 1.1, is_complete=False),  # No later, but for the noise of one measurement.
    Case("python", "python", 0.75,
         (r"return self\.client\.get.*", f"return self.client.eval({RELEASE}, 1, self.key, self.token) == 1")),
    Case("node", "node", 0.75,
         (r"if \(\(await this\.redis\.get.*\n.*", f"return (await this.redis.eval({RELEASE}, 1, this.key, this.token)) === 1;")),
    Case("go", "go", None,
         (r"if owner, err(.*\n){3}.*", f"return lock.client.Eval(ctx, {RELEASE}, []string{{lock.key}}, lock.token).Bool()")),
    Case("java", "java", None,
         (r"if \(token\.equals.*", f"redis.eval({RELEASE}, List.of(key), List.of(token));")),
    Case("blocks-5s", "python", lock=polling("blocks", "5s", "100ms", True)),
    Case("blocks-30s", "python", 0.2, lock=polling("blocks", "30s", "100ms", True), twin=("blocks-5s", 1.5)),
    Case("queue", "python", lock=polling("queues", "2s", "200ms", False)),
    Case("stuck", "python", lock=polling("drops-out", "2s", "200ms", False), twin=("queue", 2)),
    Case("lettuce", "spring-integration"),
    Case("redisson", "redisson"),
]


def write_lock(program, case, folder):
    if case.lock or case.driver in ("redisson", "spring-integration"):
        lock = case.lock or {"driver": case.driver, "ttl": "10s", "watchdog": True}
        (folder / "mylock.json").write_text(json.dumps({"servers": {"n1": {}}, "lock": lock}))
        return
    subprocess.run([program, "new", "--driver", case.driver], cwd=folder, check=True, capture_output=True)
    if case.fix:
        starter = folder / json.loads(re.search(r'"driver": (".*?")', (folder / "mylock.json").read_text())[1])
        fixed, count = re.subn(case.fix[0], lambda _: case.fix[1], starter.read_text())
        assert count == 1, f"{starter.name} has changed; update the fix of {case.name}"
        starter.write_text(fixed)


def megabytes_below(pid):
    """Returns the memory of the descendants of a process. Pages that they share count once."""
    total = 0
    for task in pathlib.Path(f"/proc/{pid}/task").glob("*"):
        try:
            for child in (task / "children").read_text().split():
                total += megabytes_below(child)
                size = re.search(r"Pss: +(\d+)", pathlib.Path(f"/proc/{child}/smaps_rollup").read_text())
                total += int(size[1]) / 1024 if size else 0
        except OSError:
            pass  # The process has just ended.
    return total


def measure(program, case):
    """Returns the seconds, the peak memory in MB, and the verdict."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        write_lock(program, case, folder)
        log, start = folder / "output.txt", time.monotonic()
        with open(log, "w") as output:
            child = subprocess.Popen([program, "test", "--jobs=1"], cwd=folder, stdout=output,
                                     stderr=subprocess.STDOUT)

        seconds = peak = until_bug = 0
        try:
            for poll in itertools.count():
                pid, status, usage = os.wait3(os.WNOHANG)
                if not until_bug and "BUG:" in log.read_text():
                    until_bug = time.monotonic() - start
                if pid == 0:
                    if poll % POLLS_PER_MEMORY_SAMPLE == 0:
                        peak = max(peak, megabytes_below(os.getpid()))
                    time.sleep(POLL_SECONDS)
                    continue
                seconds += usage.ru_utime + usage.ru_stime
                if pid == child.pid:
                    child.returncode = os.waitstatus_to_exitcode(status)
        except ChildProcessError:
            pass  # The orphans have ended, too.

        text = log.read_text()
        if child.returncode not in (0, 1) or not (case.is_complete or until_bug):
            sys.exit(f"{case.name}: {program} exited with {child.returncode}:\n{text}")
        return seconds if case.is_complete else until_bug, peak, text.splitlines()[-1]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast", type=os.path.abspath)
    parser.add_argument("other", type=os.path.abspath, nargs="?")
    parser.add_argument("--only", action="append", choices=[case.name for case in CASES])
    options = parser.parse_args()

    # Adopt orphaned driver processes, so that their CPU time is counted.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    missed, times = False, {}
    for case in CASES:
        if options.only and case.name not in options.only:
            continue
        unit = "CPU s" if case.is_complete else "s to the bug"
        seconds, peak, found = measure(options.holdfast, case)
        print(f"{case.name:<11} {seconds:7.2f} {unit} {peak:6.0f} MB  {found}", flush=True)
        times[case.name] = seconds
        if case.twin and case.twin[0] in times:
            ratio = seconds / times[case.twin[0]]
            print(f"{'  ratio':<11} {ratio:7.2f} of {case.twin[0]} (goal: {case.twin[1]})", flush=True)
            missed |= ratio > case.twin[1]
        if options.other and (case.goal or not case.lock):
            other_seconds, peak, found = measure(options.other, case)
            ratio = seconds / other_seconds
            print(f"{'  other':<11} {other_seconds:7.2f} {unit} {peak:6.0f} MB  {found}")
            print(f"{'  ratio':<11} {ratio:7.2f}" + (f" (goal: {case.goal})" if case.goal else ""), flush=True)
            missed |= ratio > (case.goal or ratio)
    return int(missed)


sys.exit(main())
