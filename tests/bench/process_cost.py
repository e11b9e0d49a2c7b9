"""Measures the CPU time and the peak memory of a Holdfast command, with all its processes."""

import contextlib
import ctypes
import dataclasses
import itertools
import os
import re
import subprocess
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
POLL_SECONDS = 0.01
POLLS_PER_MEMORY_SAMPLE = 50  # Reading the memory of a process slows it down.
CPU_TICK_FIELDS = slice(11, 15)  # From utime to cstime, counted from the end of the name in /proc/PID/stat.


@dataclasses.dataclass
class Cost:
    status: int = 0
    output: str = ""
    seconds: float = 0
    megabytes: float = 0
    seconds_to_line: float | None = None  # Until the awaited line, if the command printed it.

    def details(self) -> str:
        """Returns the peak memory, the verdict and the counted work."""
        return f"{self.megabytes:6.0f} MB  " + "; ".join(re.findall(r"^(?:passed|failed|work):.*", self.output, re.M))


def descendants(pid: int) -> Iterator[int]:
    """Yields the processes below a process, each before its children."""
    with contextlib.suppress(OSError):  # The process has just ended.
        for task in os.listdir(f"/proc/{pid}/task"):
            for child in map(int, read_proc(pid, f"task/{task}/children").split()):
                yield child
                yield from descendants(child)


def read_proc(pid: int, name: str) -> str:
    """Returns a file of /proc/PID, or an empty text if the process has just ended."""
    try:
        return Path(f"/proc/{pid}/{name}").read_text()
    except OSError:
        return ""


def megabytes_below(pid: int) -> float:
    """Returns the memory of the descendants of a process. Pages that they share count once."""
    sizes = (re.search(r"Pss: +(\d+)", read_proc(child, "smaps_rollup")) for child in descendants(pid))
    return sum(int(size[1]) for size in sizes if size) / 1024


def seconds_below(pid: int) -> float:
    """Returns the CPU time of the descendants of a process, and of the children that those have waited for."""
    rows = (read_proc(child, "stat").rpartition(")")[2].split() for child in descendants(pid))
    return sum(int(ticks) for row in rows for ticks in row[CPU_TICK_FIELDS]) / os.sysconf("SC_CLK_TCK")


def measure(command: Sequence[str], log: Path, awaited_line: re.Pattern[str] | None = None) -> Cost:
    """Runs a command in the folder of `log`, which gets its output. The caller must have no other child process."""
    # Adopt orphaned driver processes, so that their CPU time is counted.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    environment = os.environ | {"HOLDFAST_COUNT_WORK": "1", "NO_COLOR": "1"}
    environment.pop("CI", None)  # With it, a test without a baseline fails.
    with open(log, "w") as output:
        child = subprocess.Popen(command, cwd=log.parent, stdout=output, stderr=subprocess.STDOUT, env=environment)

    cost = Cost()
    with open(log, errors="replace") as output, contextlib.suppress(ChildProcessError):  # The orphans have ended, too.
        for poll in itertools.count():
            pid, status, usage = os.wait3(os.WNOHANG)
            if pid != 0:
                cost.seconds += usage.ru_utime + usage.ru_stime
            if pid == child.pid:
                cost.status = child.returncode = os.waitstatus_to_exitcode(status)

            new_text = output.read()
            cost.output += new_text
            if new_text and awaited_line and cost.seconds_to_line is None and awaited_line.search(cost.output):
                cost.seconds_to_line = cost.seconds + seconds_below(os.getpid())

            if pid == 0:
                if poll % POLLS_PER_MEMORY_SAMPLE == 0:
                    cost.megabytes = max(cost.megabytes, megabytes_below(os.getpid()))
                time.sleep(POLL_SECONDS)
    return cost
