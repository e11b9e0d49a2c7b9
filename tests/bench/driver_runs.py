"""Usage: driver_runs.py HOLDFAST [SEEDS [OLD_HOLDFAST]]

Measures simulated GC-pause runs per CPU second for each driver, over SEEDS runs (default: 200), and
the CPU time of one explained run with Redisson. The time includes all processes, their start-up,
and the replays for the report. Exits with 1 if a driver misses its goal. With OLD_HOLDFAST, only
compares the two programs on redis-py and redlock5.
"""
import ctypes
import json
import os
import pathlib
import subprocess
import sys
import tempfile

DRIVERS = pathlib.Path(__file__).resolve().parents[2] / "scenarios/drivers"
# Runs per CPU second. The first pattern that matches a driver applies, and None skips it.
GOALS = {
    "*/etcd.js": None,
    "*/pg-*.py": None,
    "*/redis-py-asyncio.py": 5,
    "*/pottery.py": 1,
    "*/redisson.java": 1,
    "*/redsync.go": 5,
    "*.js": 8,
    "*.py": 15,
    "*.php": 8,
}
MAX_EXPLAINED_SECONDS = 8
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


def cpu_seconds(driver, seeds, *options, program=sys.argv[1]):
    with tempfile.TemporaryDirectory() as folder:
        file, report = pathlib.Path(folder, "pause.json"), pathlib.Path(folder, "report.json")
        file.write_text(json.dumps(gc_pause(driver)))
        command = [program, "run", file, f"--seeds={seeds}", "--jobs=1", "--out", folder]
        with subprocess.Popen([*command, *options], stdout=subprocess.DEVNULL):
            seconds = wait_for_descendants()
        if not report.exists() or json.loads(report.read_text())["scenarios"][0]["checked"] < seeds:
            sys.exit(f"{driver}: not all runs were checked")
    return seconds


# Adopt orphaned driver processes, so that their CPU time is counted.
ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
missed = False
seeds = int(sys.argv[2]) if len(sys.argv) > 2 else 200
if len(sys.argv) > 3:
    for name in ("redis-py", "redlock5"):
        new, old = (1000 * cpu_seconds(name, seeds, program=one) / seeds for one in sys.argv[1::2])
        print(f"{name:<10} {new:5.0f} ms per run, {new / old:.2f} times the old {old:.0f} ms")
    sys.exit(0)

for path in sorted(DRIVERS.glob("*/drivers/*.*")):
    if goal := next((goal for pattern, goal in GOALS.items() if path.match(pattern)), None):
        rate = seeds / cpu_seconds(path.stem, seeds)
        print(f"{path.name:<28} {rate:6.1f} runs per CPU second (goal: {goal})", flush=True)
        missed |= rate < goal

seconds = cpu_seconds("redisson", 1, "--explain")
print(f"redisson.java, explained     {seconds:6.1f} CPU seconds (goal: {MAX_EXPLAINED_SECONDS})")
missed |= seconds > MAX_EXPLAINED_SECONDS
sys.exit(int(missed))
