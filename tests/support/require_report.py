"""Keeps a test from taking an exit code for a verdict if the command has written no report."""

import re
from pathlib import Path


def require_report(result, cwd):
    """Fails the test if `holdfast run` or `test` has exited with 0 or 1, but left no JSON file in its --out folder.

    `result` is the CompletedProcess of a command that ran in the folder `cwd`.
    """
    if result.args[1] not in ("run", "test") or result.returncode not in (0, 1):
        return
    option = re.search(r"\0--out[=\0]([^\0]+)", "\0".join(map(str, result.args)))
    folder = Path(cwd or ".", option[1] if option else "reports-out")
    if not any(folder.rglob("*.json")):
        raise AssertionError(f"Holdfast exited with {result.returncode}, but wrote no report to {folder}:\n{result.stdout}")
