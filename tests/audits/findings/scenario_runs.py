"""What the two audits share: they read scenario files, and run changed copies of them."""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

UNITS = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600}


class Rejected(Exception):
    """Holdfast gave no verdict. The arguments are the scenario and the error."""


def seconds(duration):
    return sum(float(number) * UNITS[unit] for number, unit in re.findall(r"([\d.]+) ?([a-z]+)", duration))


def duration(time):
    return f"{round(time * 1e6)}us"


def load(file):
    """Returns the scenario without its negative controls, and with paths that work from any folder."""
    text = re.sub(r'(?s)("(?:\\.|[^"\\])*")|//[^\n]*|/\*.*?\*/', lambda match: match[1] or "", file.read_text())

    folder = file.parent.parent if file.parent.suffix == ".findings" else file.parent  # That of the lock file.

    def with_full_paths(keys):
        for key in "driver", "protocol", "samples":
            if isinstance(keys.get(key), str) and (folder / keys[key]).is_file():
                keys[key] = str((folder / keys[key]).resolve())
        return keys

    scenario = json.loads(text, object_hook=with_full_paths)
    if "lock_file" in scenario:
        scenario = load(file.parent / scenario.pop("lock_file")) | scenario
    for key in "negative_controls", "name", "worlds", "live_scale", "finding":
        scenario.pop(key, None)
    return {"faults": []} | scenario


def first_key(scenario):
    return re.search(r'"acquire(?:_all|_read)?": \[?"(.*?)"', json.dumps(scenario["clients"]))[1]


def run(program, scenario, *options):
    """Returns the scenario's entry in the JSON report, with the exit code as `status`."""
    env = os.environ | ({} if "--explain" in options else {"HOLDFAST_SKIP_FIXES": "1"})  # Only then are they read.
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "case.json").write_text(json.dumps(scenario))
        done = subprocess.run([program, "run", "case.json", "--allow-exec", "--jobs=1", *options], cwd=folder,
                              env=env, capture_output=True, text=True)
        if done.returncode not in (0, 1):
            raise Rejected(scenario, done.stdout + done.stderr)
        report = json.loads(Path(folder, "reports-out/report.json").read_text())
    return report["scenarios"][0] | {"status": done.returncode}


def main(audit, description):
    """Calls audit(program, file, seed) for each file. It yields each scenario that it tried, with a complaint or ""."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("program", type=lambda name: Path(name).resolve())
    parser.add_argument("paths", nargs="+", type=Path, help="scenario files, saved findings, or folders of them")
    parser.add_argument("--seed", type=int, default=1, help="selects the changes")
    parser.add_argument("--out", type=Path, default=Path("reports-out/audit"), help="gets the scenarios that fail")
    options = parser.parse_args()

    def results(file):
        try:
            yield from audit(options.program, file, options.seed)
        except Rejected as error:
            yield error.args

    tried = failed = 0
    for file in (file for path in options.paths for file in (sorted(path.rglob("*.json")) if path.is_dir() else [path])):
        for scenario, complaint in results(file):
            tried += 1
            if complaint:
                failed += 1
                evidence = options.out / f"{file.stem}-{tried}.json"
                evidence.parent.mkdir(parents=True, exist_ok=True)
                evidence.write_text(json.dumps(scenario, indent=1))
                print(f"{evidence}: {complaint}", flush=True)
    print(f"{failed} of {tried} changed scenarios contradict their report")
    sys.exit(failed > 0 or tried == 0)
