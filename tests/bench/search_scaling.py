"""Usage: search_scaling.py HOLDFAST [RUNS]

Measures the speed-up of `holdfast test` with two jobs, and its peak memory over RUNS runs
(default: a million). Exits with 1 if the speed-up is below 1.8 or the memory grows by half.
"""
import os
import subprocess
import sys
import tempfile
import time

EXAMPLE = os.path.join(os.path.dirname(__file__), "../../scenarios/examples/locks/single.json")


def measure(runs, jobs):
    """Returns the wall-clock seconds and the peak resident megabytes of one search."""
    with tempfile.TemporaryDirectory() as out:
        command = [sys.argv[1], "test", EXAMPLE, f"--budget={runs}runs", f"--jobs={jobs}"]
        start = time.monotonic()
        child = subprocess.Popen(command + ["--out", out], stdout=subprocess.DEVNULL)
        _, status, usage = os.wait4(child.pid, 0)
        seconds, megabytes = time.monotonic() - start, usage.ru_maxrss / 1024
    if status != 0:
        sys.exit("failed: " + " ".join(command))
    print(f"{runs:>9,} runs, --jobs {jobs}: {seconds:7.1f} s {megabytes:6.1f} MB", flush=True)
    return seconds, megabytes


many = int(sys.argv[2]) if len(sys.argv) > 2 else 1_000_000
one, two, long = measure(many // 50, 1), measure(many // 50, 2), measure(many, 2)
speedup, growth = one[0] / two[0], long[1] / two[1]
print(f"Two jobs are {speedup:.2f}x as fast. 50 times the runs use {growth:.2f}x the memory.")
sys.exit(0 if speedup >= 1.8 and growth < 1.5 else 1)
