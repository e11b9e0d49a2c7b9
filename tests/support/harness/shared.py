"""Lets tests share the result of a slow command, also between the processes of one pytest run."""

import fcntl
import hashlib
import os
import pickle
import shutil
from pathlib import Path

from harness.program import holdfast

FOLDER = "HOLDFAST_SHARED_RESULTS"  # conftest.py sets this variable.
REPORTS = "reports-out"


def shared(command, status=0, **variables):
    """Like holdfast(), but repeats no command that a test has run on the same files and with the same variables.

    Writes the files that the command left. Its output must not depend on the name of the working directory.
    """
    def files():
        return {file: file.read_bytes() for file in sorted(Path().rglob("*")) if file.is_file()}

    shutil.rmtree(REPORTS, ignore_errors=True)
    env = os.environ | variables
    inputs = command, status, files(), sorted(item for item in env.items() if not item[0].startswith("PYTEST_"))
    with open(Path(os.environ[FOLDER], hashlib.sha256(repr(inputs).encode()).hexdigest()), "ab+") as saved:
        fcntl.flock(saved, fcntl.LOCK_EX)
        if saved.seek(0, os.SEEK_END) == 0:
            saved.write(pickle.dumps((holdfast(command, status=status, env=env), files())))
        saved.seek(0)
        result, written = pickle.load(saved)

    for file, content in written.items():
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
    return result
