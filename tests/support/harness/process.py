"""Watches Holdfast as a process: its two output streams, its children and its temporary files."""

import contextlib
import os
import signal
from pathlib import Path
from subprocess import PIPE

from harness.program import start

ENDLESS = "--seeds=1000000000000"


def finish(process, status):
    """Waits for a process of `start`, and expects the exit code. Returns stdout and stderr."""
    out, err = (part.decode() if isinstance(part, bytes) else part or "" for part in process.communicate())
    print("$", *process.args, f"\n{out}{err}")
    assert process.returncode >= 0, f"Holdfast died of {signal.Signals(-process.returncode).name}"
    assert process.returncode == status, "unexpected exit code"
    return out, err


def streams(command, *more, status=0, stdout=PIPE):
    """Runs a command as `holdfast()` does, but returns stdout and stderr, with their carriage returns."""
    with start(*command.split(), *more, stdout=stdout, stderr=PIPE, text=False) as process:
        return finish(process, status)


def refusal(command, *more, status=2):
    """Expects an error of one line, and no other output or new file. Returns the error."""
    temporary, files = temporary_folder(), set(Path().rglob("*"))
    out, err = streams(command, *more, status=status)
    assert (out, err.count("\n")) == ("", 1)
    assert set(Path().rglob("*")) == files and not os.listdir(temporary)
    return err


def temporary_folder():
    """Gives later commands a TMPDIR beside the working directory, and returns it."""
    folder = os.environ["TMPDIR"] = os.path.abspath("../tmp")
    os.makedirs(folder, exist_ok=True)
    return folder


def has_worker_threads(process):
    return len(os.listdir(f"/proc/{process.pid}/task")) > 1


def children(process):
    """Returns the ids of the child processes, without zombies."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):  # The process may have ended.
            state, parent, *_ = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2].split()
            if state != b"Z" and int(parent) == process.pid:
                found.append(int(pid))
    return found
