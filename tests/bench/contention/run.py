"""Measures one contended lock on real Redis, with Holdfast, redis-py and python-redis-lock. Usage: run.py WORKER

A worker gets PORT THREADS WORK REST START END. Each of its threads locks, works, unlocks and rests, from START to END.
For each grant it prints THREAD ASKED GRANTED DONE. Times are seconds of CLOCK_MONOTONIC.

Exits with 1 if Holdfast misses one of the goals below.
"""

import collections
import contextlib
import itertools
import pathlib
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time

import redis

Row = collections.namedtuple("Row", "processes threads work seconds")
Grant = collections.namedtuple("Grant", "granted done asked caller")
Result = collections.namedtuple("Result", "utilisation p99_wait fairness commands")

# In each row, every caller gets the lock at least four times, so that the fairness index means something.
ROWS = [*(Row(processes, 1, 0.001, 2) for processes in (2, 8, 16, 64)), Row(4, 16, 0.001, 2),
        *(Row(processes, 1, 0.020, 3) for processes in (2, 8, 16)), Row(64, 1, 0.020, 8)]
REST = 0.001
START_UP = 0.2  # Seconds for each interpreter to load.
ROUNDS = 3  # The libraries alternate, so that noise affects them equally. Each figure is a median.
FAIRNESS_GOAL = 0.95
UTILISATION_GOAL = 0.95  # Of the best other library's.
COMMANDS_GOAL = 20


@contextlib.contextmanager
def running(command, **options):
    with subprocess.Popen([str(word) for word in command], **options) as process:
        try:
            yield process
        finally:
            process.kill()


def run_workers(worker, port, row):
    """Returns all grants in their order, and the time at which the callers stopped asking."""
    start = time.monotonic() + START_UP * (row.processes + 3)
    end = start + row.seconds
    command = [*worker, port, row.threads, row.work, REST, start, end]
    grants = []
    with contextlib.ExitStack() as stack:
        outputs = [stack.enter_context(tempfile.TemporaryFile()) for _ in range(row.processes)]
        processes = [stack.enter_context(running(command, stdout=output)) for output in outputs]
        for process, output in zip(processes, outputs):
            if process.wait(timeout=120) != 0:
                sys.exit(f"{worker[-1]} failed")
            output.seek(0)
            for thread, asked, granted, done in map(bytes.split, output):
                grants.append(Grant(float(granted), float(done), float(asked), (process.pid, thread)))
    return sorted(grants), end


def measure(worker, port, row):
    server = redis.Redis("127.0.0.1", port)
    server.flushall()
    server.config_resetstat()
    grants, end = run_workers(worker, port, row)
    if any(later.granted < earlier.done for earlier, later in itertools.pairwise(grants)):
        sys.exit(f"{worker[-1]} had two holders")

    in_time = [grant for grant in grants if grant.granted < end]
    shares = collections.Counter(grant.caller for grant in in_time).values()
    waits = sorted(grant.granted - grant.asked for grant in grants)
    return Result(
        utilisation=sum(min(grant.done, end) - grant.granted for grant in in_time) / row.seconds,
        p99_wait=waits[len(waits) * 99 // 100],
        fairness=sum(shares) ** 2 / (row.processes * row.threads * sum(share**2 for share in shares)),  # Jain's index
        commands=server.info("stats")["total_commands_processed"] / len(grants))  # With those inside scripts


def compare(workers, port, row):
    """Prints one line for each library, and returns whether Holdfast met its goals."""
    rounds = [{name: measure(worker, port, row) for name, worker in workers.items()} for _ in range(ROUNDS)]
    results = {name: Result(*map(statistics.median, zip(*(one[name] for one in rounds)))) for name in workers}
    for name, result in results.items():
        print(f"| {row.processes} × {row.threads}, {1000 * row.work:.0f} ms | {name} | {100 * result.utilisation:.1f} % "
              f"| {1000 * result.p99_wait:.0f} ms | {result.fairness:.2f} | {result.commands:.0f} |", flush=True)
    ours = results["Holdfast"]
    best = max(one.utilisation for one in results.values())
    return ours.fairness >= FAIRNESS_GOAL and ours.commands <= COMMANDS_GOAL and ours.utilisation >= UTILISATION_GOAL * best


def main():
    python = [sys.executable, "-B", pathlib.Path(__file__).with_name("worker.py")]
    workers = {"Holdfast": [sys.argv[1]]} | {name: [*python, name] for name in ("redis-py", "python-redis-lock")}
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]

    program = shutil.which("redis-server") or shutil.which("redis-check-rdb")  # The same binary on Debian.
    command = ["redis-server", "--bind", "127.0.0.1", "--port", port, "--save", ""]
    with running(command, executable=program, stdout=subprocess.PIPE) as server:
        next(line for line in server.stdout if b"Ready to accept" in line)
        print("| Processes × threads, work | Lock | Utilisation | Wait, p99 | Fairness | Commands per grant |")
        print("|---|---|---|---|---|---|")
        missed = [row for row in ROWS if not compare(workers, port, row)]
    for row in missed:
        print("MISS", row)
    return bool(missed)


if __name__ == "__main__":
    sys.exit(main())
