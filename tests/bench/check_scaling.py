"""Usage: check_scaling.py HOLDFAST [EVENTS]

Measures `holdfast check` on each form of history at 1%, 10% and 100% of EVENTS (default 10 million).
Fails if ten times the events cost more than 13 times the CPU time.
"""
import json
import os
import subprocess
import sys
import tempfile

CLIENTS = 10


def lock_log(events):
    """Concatenates the logs of several hosts. The number of locks grows with the log."""
    for client in range(CLIENTS):
        for i in range(client, events // 2, CLIENTS):
            common = f'{{"client":"c{client}","lock":"order/{i // 20}","fencing_token":{i}'
            yield f'{common},"event":"acquired","time_ms":{2 * i}}}\n'
            yield f'{common},"event":"released","time_ms":{2 * i + 1}}}\n'


def jepsen(events):
    """Leaves the outcome of some releases unknown."""
    for i in range(events // 4):
        for f, outcome in ("acquire", "ok"), ("release", "ok" if i % 50 else "info"):
            for kind in "invoke", outcome:
                yield f"{{:type :{kind}, :f :{f}, :process {i % CLIENTS}, :time {i}}}\n"


def own(events):
    clients = [f"c{i}" for i in range(CLIENTS)]
    setup = {"locks": [{"lock": "L"}], "clients": clients, "evidence": {"server_keys": False}}
    yield json.dumps({"holdfast-history": 1, "actors": clients, "resources": ["L"], "setup": setup}) + "\n"
    kinds = "acquire_called", "acquire_returned", "section_left", "release_called", "release_returned"
    for i in range(events):
        grant = i // 5 + 1
        yield f'{{"at":{i},"kind":"{kinds[i % 5]}","actor":"c{grant % CLIENTS}","resource":"L","grant":{grant}}}\n'


def measure(lines):
    """Returns the program's CPU seconds and peak megabytes."""
    with tempfile.TemporaryDirectory() as out:
        child = subprocess.Popen([sys.argv[1], "check", "/dev/stdin", "--out", out],
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        child.stdin.writelines(lines)
        child.stdin.close()
        output = child.stdout.read()
        _, status, usage = os.wait4(child.pid, 0)
    if status != 0 or ": valid" not in output:
        sys.exit(f"expected a valid history:\n{output}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def main():
    largest = int(sys.argv[2]) if len(sys.argv) > 2 else 10_000_000
    linear = True
    for form in lock_log, jepsen, own:
        previous = None
        for events in largest // 100, largest // 10, largest:
            seconds, megabytes = measure(form(events))
            growth = f"  growth {seconds / previous:.1f}" if previous else ""
            print(f"{form.__name__:9}{events:>11,} events {seconds:6.2f} s {megabytes:6.0f} MB{growth}", flush=True)
            linear = linear and (not previous or seconds <= 13 * previous)
            previous = seconds
    return 0 if linear else 1


sys.exit(main())
