"""Runs Holdfast, and keeps each result until one of its inputs changes."""

import dataclasses
import hashlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

from entries import ROOT, Error
from install import CACHE, exclusive, execute

# The variables that would replace a pinned library, its interpreter or the hosts.
OVERRIDES = ("PYTHONPATH", "CLASSPATH", "NODE_PATH", "HOLDFAST_PYTHON", "HOLDFAST_DRIVERS", "VIRTUAL_ENV",
             "CONDA_PREFIX")
# The files that the program reads or runs.
DATA_FILES = ("scenarios/protocols/*.json", "scenarios/drivers/*/launch.sh", "scenarios/drivers/*/host/*.*",
              "scenarios/drivers/python/holdfast_driver/**/*.py",
              "scenarios/drivers/python/run_driver.py", "scenarios/drivers/python/requirements.txt",
              "scenarios/drivers/node/package-lock.json", "scenarios/drivers/java/pom.xml")

# The planned trials end by themselves. This many CPU seconds only bound a search that goes wrong.
CPU_LIMIT = 1200


@dataclasses.dataclass(frozen=True)
class Finding:
    label: str  # "bug" or "weakness".
    cause: str
    call: str = ""  # The call that Holdfast blames.
    first_run: int = 0
    is_symptom: bool = False  # The report lists it under another bug, with the same line.
    property: str = ""  # The property that it harms.
    id: str = dataclasses.field(default="", compare=False)  # As in "accept".

    def __str__(self):
        return f"{self.label} {self.cause}" + (f" in {self.call}" if self.call else "")


@dataclasses.dataclass
class Result:
    findings: list  # Without design limits.
    cpu_seconds: float  # Of the whole command, including its drivers.
    folder: pathlib.Path  # Has the reports and output.txt.
    is_complete: bool = True  # False if a run of a search was too long, or a bug or CPU_LIMIT ended the search.
    table: list = dataclasses.field(default_factory=list)  # As in findings.json.
    work: float = None  # The job of that table, in seconds.
    is_interrupted: bool = False  # By CPU_LIMIT.
    # Only for a scenario: how many runs had all facts, and whether a client got the lock.
    runs_with_facts: int = 0
    has_grant: bool = False
    trace: dict = None  # The first run, as in report.json.

    @property
    def worse_rows(self):
        return [row["row"] for row in self.table if row["tested"] and row["change"] == "worse"]


class Program:
    def __init__(self, path, seed):
        self.path, self.seed = path.resolve(), seed
        if not self.path.is_file():
            raise Error(f"{path} does not exist; build it, or omit --holdfast")

        files = [self.path, *self.path.parent.glob("holdfast-runtime"),
                 *(file for pattern in DATA_FILES for file in sorted(ROOT.glob(pattern)))]
        self.identity = digest(CPU_LIMIT, *(hashlib.sha256(file.read_bytes()).digest() for file in files))
        self.change_times = {file: file.stat().st_mtime_ns for file in files}

    def version(self):
        """Returns the program's version, such as "1.2.3"."""
        return subprocess.check_output([self.path, "--version"], text=True).split()[-1]

    def search(self, file, runs, identity="", environment=None, arguments=()):
        """Returns the result of `holdfast test`. If `runs` is None, it has no random phase.
        `identity` stands for the file's driver."""
        if baseline_of(file).exists():
            identity += baseline_of(file).read_text()
        options = [*arguments,
                   *([f"--budget={runs}runs", f"--seed={self.seed}"] if runs else [])]
        folder, seconds = self.execute("test", file, options, identity, environment)

        searches = json.loads((folder / "test/findings.json").read_text())["searches"]
        if not searches:  # CPU_LIMIT left no time to explain the findings.
            return Result([], seconds, folder, is_complete=False, is_interrupted=True)
        (search,) = searches
        if not search["tested"]:
            raise Error(f"the search tested nothing; see {folder}/output.txt")
        findings = [Finding(part["label"], part["cause"], part["call"], one["first_run"], part is not one, part["property"],
                            part["id"])
                    for one in search["findings"] for part in [one, *one["also"]] if part["label"] != "design limit"]
        is_complete = search["complete"] and not search["interrupted"] and search["runs"] >= (runs or 0)
        return Result(findings, seconds, folder, is_complete, search["table"], search["work"], search["interrupted"])

    def search_past_other_bugs(self, file, is_wanted, identity="", environment=None):
        """Returns the result of the planned trials. If unwanted bugs end the test early,
        accepts them and tests again, as the output advises."""
        accepted = {}
        while True:
            arguments = ["--set", "accept=" + json.dumps(accepted)] if accepted else []
            result = self.search(file, None, identity, environment, arguments)
            bugs = [one for one in result.findings if one.label == "bug"]
            blocking = {one.id: "Another bug" for one in bugs if one.id not in accepted}
            has_ended_early = not (result.is_complete or result.is_interrupted)
            if not has_ended_early or not blocking or any(map(is_wanted, bugs)):
                return result
            accepted |= blocking

    def run(self, file, facts, world, identity, environment):
        """Returns the result of `holdfast run` with `facts` as the required facts."""
        options = [f"--world={world}", "--trace", "--set", "requires=" + json.dumps(facts)]
        if world == "live":
            options += ["--set", 'worlds=["sim", "live"]']
        folder, seconds = self.execute("run", file, options, identity, environment,
                                       reuse=world == "sim")

        (report,) = json.loads((folder / "report.json").read_text())["scenarios"]
        if report["out_of_budget"] or report["environment_failures"]:
            raise Error(f"a run did not finish; see {folder}/output.txt")
        labels = [label for run in report["violations"] for label in run.get("labels", [])]
        findings = [Finding(label["label"], cause_of(label["name"]))
                    for label in labels if label["label"] != "design limit"]
        runs = report["violations"] + report["traces"]
        return Result(list(dict.fromkeys(findings)), seconds, folder,
                      runs_with_facts=report["runs"] - report.get("missed_facts", 0),
                      has_grant=any(run["check_result"]["grants"] for run in runs),
                      trace=report["traces"][0])

    def execute(self, verb, file, options, identity, environment, reuse=True):
        """Returns the output folder and the CPU seconds of a command, running it if necessary."""
        folder = CACHE / "results" / digest(self.identity, verb, file.read_bytes(), *options, identity)
        stamp = folder / "cpu_seconds.txt"
        with exclusive(folder):
            if not (reuse and stamp.exists()):
                shutil.rmtree(folder, ignore_errors=True)
                folder.mkdir()
                of_verb = f"--save-in={folder}" if verb == "test" else "--allow-exec"
                command = [self.path, verb, file, *options, "--jobs=1", of_verb, "--out", folder]
                seconds = timed(command, environment or {}, folder / "output.txt")
                self.check_unchanged()
                stamp.write_text(str(seconds))
        return folder, float(stamp.read_text())

    def check_unchanged(self):
        """Raises Error if the program or a host no longer has this identity."""
        for file, known in self.change_times.items():
            if file.stat().st_mtime_ns != known:
                raise Error(f"{file} has changed during the measurement; start it again")


def baseline_of(lock_file):
    return lock_file.with_suffix(".baseline.json")


def write_baseline(lock_file, result):
    """Records the table of a Result as the lock file's baseline.

    `holdfast test --update` cannot do that here. Many fixed versions have another bug, which a user
    would accept first, and a second test of each would make the benchmark half as long again.
    """
    def duration(seconds):
        return "for ever" if seconds is None else f"{round(seconds * 1000)}ms"

    def cells(row):
        holders = {"one_holder": row["one_holder"]}
        if row["tolerance"] is not None:
            size = "tried" if row["tolerance"] == row["largest"] else "completed"
            holders[size if row["one_holder"] else "one_holder"] = duration(row["tolerance"])
        blocked = "until repaired" if row["blocked_until_repaired"] else duration(row["blocked"])
        return holders | {"data": row["data"], "blocked": blocked}

    def forms(row):
        return {f"{row['row']}: {name}": form for name, form in row["forms"].items()} or {row["row"]: row}

    rows = {name: cells(form) for row in result.table for name, form in forms(row).items()
            if form["tested"] and result.is_complete}
    if not rows:  # The search was incomplete.
        baseline_of(lock_file).unlink(missing_ok=True)
        return

    # The settings and the versions only explain a change, but the file must have some.
    lock = json.loads(lock_file.read_text())["lock"]
    baseline = {"holdfast_baseline": 3, "work": duration(result.work), "retry": lock.get("retry", "200ms"), "rows": rows,
                "settings": {"lock.ttl": lock["ttl"]}, "versions": {"library": "the fixed one"}}
    baseline_of(lock_file).write_text(json.dumps(baseline))


def build_holdfast():
    print("Building Holdfast...", file=sys.stderr)
    execute(ROOT, "bash", "-ec", "source scenarios/package/packages.sh; install_missing $program_packages")
    execute(ROOT, "cmake", "--preset", "release")
    execute(ROOT, "cmake", "--build", "--preset", "release", "--target", "holdfast",
            "holdfast_clock_shim", "holdfast_host_shim")
    return ROOT / "build/release/holdfast"


def cause_of(title):
    """Removes the call, and the words that tell one library crash from another."""
    crashes = [name for name in ("library-crash", "throws-on-loss") if title.startswith(name)]
    return crashes[0] if crashes else title.split("-in-")[0]


def digest(*parts):
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:16]


def cpu_seconds_so_far(pid):
    """Returns the CPU time of a running process and its descendants, or 0 if it has just ended."""
    try:
        process = pathlib.Path(f"/proc/{pid}")
        ticks = (process / "stat").read_text().rpartition(")")[2].split()[11:15]  # utime to cstime
        children = " ".join(file.read_text() for file in process.glob("task/*/children")).split()
    except OSError:
        return 0
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + sum(map(cpu_seconds_so_far, children))


def timed(command, environment, log):
    """Runs Holdfast and returns its CPU seconds. Raises Error unless it reached a verdict."""
    status, is_stopped, seconds = run_limited(command, environment, log, CPU_LIMIT)
    if status not in (0, 1) and not (is_stopped and status == 130):
        raise Error(f"Holdfast exited with {status}; {log} ends with:\n"
                    + log.read_text(errors="replace")[-1500:])
    return seconds


def run_limited(command, environment, log, cpu_limit):
    """Runs Holdfast. Returns its exit code, whether `cpu_limit` has stopped a test, and its CPU seconds."""
    inherited = {name: value for name, value in os.environ.items() if name not in OVERRIDES}
    inherited["PATH"] = f"{ROOT}/tests/support/system_python:{inherited['PATH']}"
    # Several jobs share the machine, so a JVM can need more than the default 20 s to start.
    variables = {"HOLDFAST_DRIVER_TIMEOUT": "2m", **inherited, **environment}
    with open(log, "w") as output:
        child = subprocess.Popen(command, env=variables, stdin=subprocess.DEVNULL, stdout=output,
                                 stderr=subprocess.STDOUT)

    is_stopped = False
    while not os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
        time.sleep(0.2)
        if command[1] == "test" and not is_stopped and cpu_seconds_so_far(child.pid) > cpu_limit:
            os.kill(child.pid, signal.SIGINT)  # Holdfast then saves the findings so far.
            is_stopped = True
    _, status, usage = os.wait4(child.pid, 0)

    child.returncode = os.waitstatus_to_exitcode(status)
    return child.returncode, is_stopped, usage.ru_utime + usage.ru_stime
