"""Usage: sweep_speedup.py HOLDFAST [TTL...]

Measures the CPU time in which `holdfast sweep` finds the violation rate of ttl-choice.json within a
factor of 1.5, and the speed-up over brute force at equal precision. Exits with 1 if a goal is missed.
"""
import csv
import itertools
import math
import os
import subprocess
import sys
import tempfile

EXAMPLE = os.path.join(os.path.dirname(__file__), "../../scenarios/examples/sweep/ttl-choice.json")
GOALS = {"20s": 30, "60s": 300}  # The most CPU seconds for each TTL.


def sweep(ttl, *options):
    """Returns the CPU seconds of a sweep of one value, and its row of sweep.csv."""
    with tempfile.TemporaryDirectory() as out:
        command = [sys.argv[1], "sweep", EXAMPLE, f"--vary=lock.ttl={ttl}", "--jobs=1", *options]
        child = subprocess.Popen(command + ["--out", out], stdout=subprocess.DEVNULL)
        _, status, usage = os.wait4(child.pid, 0)
        if status != 0:
            sys.exit("failed: " + " ".join(command))
        with open(os.path.join(out, "sweep.csv")) as file:
            return usage.ru_utime + usage.ru_stime, next(csv.DictReader(file))


def poisson_factor(events):
    """Returns the larger ratio of a count and its 95 % limits, by Byar's approximation."""
    low = events * (1 - 1 / (9 * events) - 1.96 / (3 * math.sqrt(events))) ** 3
    high = (events + 1) * (1 - 1 / (9 * (events + 1)) + 1.96 / (3 * math.sqrt(events + 1))) ** 3
    return max(events / low, high / events)


met = True
for ttl in sys.argv[2:] or GOALS:
    # The sweep stops by itself at a factor of 1.5.
    seconds, row = sweep(ttl, "--budget=30m")
    rate, low, high = (float(row[key]) for key in ("per_day", "per_day_low", "per_day_high"))
    factor = max(high / rate, rate / low)

    # Brute force would take hours, so time a sample and scale it to the violations that it needs.
    sample_seconds, sample = sweep(ttl, "--brute-force", "--seeds=24")
    events = next(count for count in itertools.count(1) if poisson_factor(count) <= factor)
    brute_force = events / rate * 86_400 / float(sample["simulated_s"]) * sample_seconds

    speedup = brute_force / seconds
    print(f"TTL {ttl}: {rate:.3g} ({low:.3g}-{high:.3g}) per day, a factor of {factor:.2f}, in "
          f"{seconds:.1f} CPU s. Brute force needs {brute_force:,.0f} s: {speedup:.0f}x.", flush=True)
    met &= factor <= 1.5 and seconds <= GOALS.get(ttl, math.inf) and speedup >= 25
sys.exit(0 if met else 1)
