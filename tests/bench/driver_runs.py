"""Usage: driver_runs.py HOLDFAST [SEEDS]

Measures simulated GC-pause runs per CPU second for each Node.js and Python driver, over SEEDS runs
(default: 200). The time includes all processes, their start-up, and the replays for the report.
Exits with 1 if a driver misses the goal of its language.
"""
import ctypes
import json
import os
import pathlib
import subprocess
import sys
import tempfile

DRIVERS = pathlib.Path(__file__).resolve().parents[2] / "scenarios/drivers"
GOALS = {"node/drivers/*.js": 8, "python/drivers/*.py": 15}
PR_SET_CHILD_SUBREAPER = 36


def gc_pause(driver):
    steps = [{"acquire": "job", "wait": "60s"}, {"work": "2s"}, {"release": "job"}]
    return {
        "holdfast": 1,
        "name": driver,
        "description": "The holder is paused for longer than its lease",
        "servers": {"n1": {}},
        "lock": {"driver": driver, "ttl": "10s", "retry": "100ms"},
        "clients": {"A": steps, "B": [{"sleep": "1s"}] + steps},
        "faults": [{"pause": "A", "at": "1500ms", "for": "15s"}],
    }


def wait_for_descendants():
    """Returns the CPU seconds of all descendants, once they have exited."""
    seconds = 0
    while True:
        try:
            _, _, usage = os.wait3(0)
        except ChildProcessError:
            return seconds
        seconds += usage.ru_utime + usage.ru_stime


def runs_per_cpu_second(driver, seeds):
    with tempfile.TemporaryDirectory() as folder:
        file, report = pathlib.Path(folder, "pause.json"), pathlib.Path(folder, "report.json")
        file.write_text(json.dumps(gc_pause(driver)))
        command = [sys.argv[1], "run", file, f"--seeds={seeds}", "--jobs=1", "--out", folder]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL):
            seconds = wait_for_descendants()
        if not report.exists() or json.loads(report.read_text())["scenarios"][0]["checked"] < seeds:
            sys.exit(f"{driver}: not all runs were checked")
    return seeds / seconds


# Adopt orphaned driver processes, so that their CPU time is counted.
ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
missed = False
for pattern, goal in GOALS.items():
    for path in sorted(DRIVERS.glob(pattern)):
        rate = runs_per_cpu_second(path.stem, int(sys.argv[2]) if len(sys.argv) > 2 else 200)
        print(f"{path.name:<28} {rate:6.1f} runs per CPU second (goal: {goal})", flush=True)
        missed |= rate < goal
sys.exit(int(missed))
