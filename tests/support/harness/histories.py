"""Runs a generated scenario on real servers, and reads its history. The soak of splits and a benchmark use this."""

import json
import re
import subprocess
import tempfile
from pathlib import Path

DEFAULTS = Path(__file__).resolve().parents[3] / "scenarios/examples/library/defaults.json"
ACQUIRED = 0  # The field "a" of acquire_returned. A history omits a field that is 0.


def default_lock():
    """Returns the settings with which the built-in lock is the C++ library without options."""
    return json.loads(re.sub(r"//.*", "", DEFAULTS.read_text()))["lock"]


def jobs(key, work, rest, wait="0s"):
    """Returns the steps of a client that does one job after the other."""
    return [{"repeat": "forever", "steps": [{"acquire": key, "wait": wait}, {"work": work}, {"release": key}, {"sleep": rest}]}]


def run_live(holdfast, scenario):
    """Returns the events of one run. Their times are in seconds, and their actors and keys are names."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "run.json").write_text(json.dumps({"holdfast": 1, "name": "run", "description": "Generated", **scenario}))
        done = subprocess.run([holdfast, "run", "run.json", "--world", "live", "--trace", "--out", "out"],
                              cwd=folder, capture_output=True, text=True)
        if done.returncode not in (0, 1):
            raise RuntimeError(done.stdout + done.stderr)
        result = json.loads(Path(folder, "out/report.json").read_text())["scenarios"][0]
        _, *events = map(json.loads, Path(folder, "out", result["traces"][0]["history"]).read_text().splitlines())
    return [event | {"at": event.get("at", 0) / 1e9} for event in events]


def is_grant(event):
    return event["kind"] == "acquire_returned" and event.get("a", ACQUIRED) == ACQUIRED


def double_grants(events, ends=("release_called",)):
    """Returns the grants of a key that another client still had. An event of one of the kinds `ends` ends a hold."""
    holders, found = set(), []
    for event in events:
        hold = event.get("resource"), event.get("actor")
        if is_grant(event):
            found += [event] if any(key == hold[0] for key, _ in holders) else []
            holders.add(hold)
        elif event["kind"] in ends:
            holders.discard(hold)
    return found
