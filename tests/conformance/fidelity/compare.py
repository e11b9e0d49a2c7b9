"""Checks that whatever a real server does in a generated scenario, some simulated seed does too.

Each scenario gets one live run. If its simulated outcome depends on the seed, one run says little, so real servers also
run it in simulated time with several seeds. Each disagreement is saved as a scenario, with the history of its live run.

Exits with 1 if the simulator misses or invents an overlap, a scenario cannot run, or more than 1 % disagree in another
way. With 100 scenarios or more, it also fails if the comparison asks too little: if less than a quarter of the scenarios
have two holders, or if it does not notice one of the errors in deliberate_errors.py.
"""

import argparse
import collections
import concurrent.futures
import dataclasses
import enum
import json
import pathlib
import re
import shutil
import subprocess
import sys

from deliberate_errors import ERRORS, with_error
from generate import Generator
from outcome import from_program, outcome_of
from real_servers import Translation, can_translate

# The first seeds show whether chance matters. An outcome that they lack gets as many as `holdfast run` uses by default.
FIRST_SEEDS, ALL_SEEDS = 30, 1000
TOLERATED_SHARE, SHARE_WITH_OVERLAP, FULL_SIZE = 0.01, 0.25, 100
LIVE_ATTEMPTS = 3  # For a run on a machine that was too busy, and for an overlap that only the simulator has.
# How far a real failover may lie outside the simulated ones, in seconds. Both the servers' timers and the runner's poll
# can be one tick late.
FAILOVER_TOLERANCE = 0.15


class Verdict(enum.Enum):
    AGREES = "agree"
    MISSED_OVERLAP = "have an overlap that no seed has"
    FALSE_OVERLAP = "have an overlap in every seed but in no real run"
    DIFFERS = "disagree in another way"
    NOT_RUN = "could not run"


class NotRun(Exception):
    pass


def is_on_time(run, simulated):
    times = [seed.failover for seed in simulated if seed.failover is not None]
    if run.failover is None:
        return True
    return bool(times) and min(times) - FAILOVER_TOLERANCE <= run.failover <= max(times) + FAILOVER_TOLERANCE


def judge(real, simulated):
    """Returns the verdict for two collections of outcomes."""
    if all(run in simulated and is_on_time(run, simulated) for run in real):
        return Verdict.AGREES
    if not all(any(set(run.overlaps) <= set(seed.overlaps) for seed in simulated) for run in real):
        return Verdict.MISSED_OVERLAP
    if all(seed.overlaps for seed in simulated) and not any(run.overlaps for run in real):
        return Verdict.FALSE_OVERLAP
    return Verdict.DIFFERS


def installed_server():
    return shutil.which("redis-server") or shutil.which("redis-check-rdb")


def version_of(server):
    """Returns the "version" of a scenario for this program."""
    output = subprocess.run(["redis-server", "--version"], executable=server, capture_output=True, text=True).stdout
    major, minor = re.search(r" v=(\d+)\.(\d+)", output).groups()
    return f"valkey-{major}" if output.startswith("Valkey") else f"{major}.{minor}"


def execute(*command):
    """Runs a command. SIGINT lets Holdfast stop its servers after the time limit."""
    return subprocess.run(["timeout", "-s", "INT", "-k", "30", "600", *map(str, command)], capture_output=True, text=True)


class Comparison:
    def __init__(self, options, server, scenario, folder):
        self.options, self.server, self.scenario, self.folder = options, server, scenario, folder
        self.file = folder / "scenario.json"
        self.file.write_text(json.dumps(scenario))
        self.used_simulated_time = False
        self.real = {}  # For each outcome, the first run that had it.

    def events(self, file, seeds):
        # The live runs of other scenarios must not wait for a processor.
        done = execute("nice", "-n", 19, self.options.build / "holdfast_fidelity_events", file, seeds)
        if done.returncode != 0:
            raise NotRun(done.stderr)
        return map(json.loads, done.stdout.splitlines())

    def simulate(self, seeds, variant=None):
        """Returns the outcome of each seed of the scenario, or of a variant of it."""
        file = self.folder / "variant.json" if variant else self.file
        if variant:
            file.write_text(json.dumps(variant))
        return [outcome_of(self.scenario, events) for events in self.events(file, seeds)]

    def run_live(self):
        for _ in range(LIVE_ATTEMPTS):
            done = execute(self.options.build / "holdfast", "run", self.file, "--world", "live", "--trace", "--allow-exec",
                           "--redis-server", self.server, "--out", self.folder)
            if done.returncode not in (0, 1):
                raise NotRun(done.stderr + done.stdout)
            if "late_ms" not in json.loads((self.folder / "report.json").read_text())["scenarios"][0]:
                break
        else:
            raise NotRun("the machine was too busy; use fewer --jobs")
        (history,) = self.folder.glob("*.trace.history.jsonl")
        self.real[outcome_of(self.scenario, map(json.loads, history.read_text().splitlines()[1:]))] = "live"

    def run_in_simulated_time(self):
        self.used_simulated_time = True
        server = self.folder / "redis-server"  # Its name decides what Debian's program does.
        server.symlink_to(self.server)
        client = self.options.build / "holdfast_fidelity_client"
        file = self.folder / "real-servers.json"
        file.write_text(json.dumps(Translation(self.scenario).application(str(server), str(client))))
        for seed, events in enumerate(self.events(file, self.options.real_seeds), 1):
            outcome = outcome_of(self.scenario, [one for event in events for one in from_program(event)])
            self.real.setdefault(dataclasses.replace(outcome, failover=None), f"real servers, seed {seed}")

    def run(self):
        """Returns the verdict, and the lines that explain it."""
        try:
            simulated = self.simulate(FIRST_SEEDS)
            self.run_live()
            if len(set(simulated)) > 1 and self.options.real_seeds > 0 and can_translate(self.scenario):
                self.run_in_simulated_time()
            if judge(self.real, simulated) != Verdict.AGREES:
                simulated = self.simulate(ALL_SEEDS)
            for _ in range(LIVE_ATTEMPTS - 1):
                if judge(self.real, simulated) == Verdict.FALSE_OVERLAP:
                    self.run_live()
        except NotRun as error:
            return Verdict.NOT_RUN, str(error).strip().splitlines()

        lines = [f"{source}: {one}" for one, source in self.real.items() if one not in simulated]
        times = sorted(seed.failover for seed in simulated if seed.failover is not None)
        lines += [f"failover at {one.failover:.2f} s; simulated: {times[:1]} to {times[-1:]}"
                  for one in self.real if not is_on_time(one, simulated)]
        lines += [f"{count} simulated seeds: {one}" for one, count in collections.Counter(simulated).most_common()]
        return judge(self.real, simulated), lines

    def notices(self, error):
        """Returns true if the real runs disagree with a simulator that has the error."""
        variant = with_error(self.scenario, error)
        return variant is not None and all(judge(self.real, self.simulate(seeds, variant)) != Verdict.AGREES
                                           for seeds in (FIRST_SEEDS, ALL_SEEDS))


def compare(options, server, number):
    scenario = Generator(number, version_of(server)).scenario()
    folder = options.out / scenario["name"]
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    comparison = Comparison(options, server, scenario, folder)
    verdict, lines = comparison.run()

    if verdict == Verdict.AGREES:
        for error in ERRORS:
            if error not in options.noticed and comparison.notices(error):
                options.noticed[error] = scenario["name"]
        shutil.rmtree(folder)
    else:
        comparison.file.write_text("".join(f"// {line}\n" for line in lines) + json.dumps(scenario, indent=2) + "\n")
        print("\n  ".join([f"{verdict.name}: {comparison.file}", *lines]), flush=True)
    return verdict, comparison


def summarize(server, results):
    """Prints the results of one server, and returns true if they pass."""
    verdicts, comparisons = zip(*results)
    counts = collections.Counter(verdicts)
    overlaps = sum(any(run.overlaps for run in one.real) for one in comparisons)
    print(f"{version_of(server)}: Of {len(verdicts)} scenarios, " + ", ".join(f"{counts[one]} {one.value}" for one in Verdict) + ".")
    print(f"  Real servers had two holders in {overlaps},",
          f"and also ran {sum(one.used_simulated_time for one in comparisons)} in simulated time.", flush=True)

    asks_enough = len(verdicts) < FULL_SIZE or overlaps >= SHARE_WITH_OVERLAP * len(verdicts)
    differences = counts.pop(Verdict.DIFFERS, 0)
    return asks_enough and differences <= TOLERATED_SHARE * len(verdicts) and set(counts) <= {Verdict.AGREES}


def main():
    def path(text):
        return pathlib.Path(text).absolute()

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=path, help="the build folder")
    parser.add_argument("numbers", type=int, nargs="+", help="the scenarios to generate")
    parser.add_argument("--real-seeds", type=int, default=3, help="runs of real servers in simulated time")
    parser.add_argument("--jobs", type=int, default=8, help="scenarios at a time; a live run mostly waits")
    parser.add_argument("--server", type=path, action="append", help="a server program; may be repeated")
    parser.add_argument("--out", type=path, default="build/fidelity", help="the folder for the disagreements")
    options = parser.parse_args()
    options.noticed = {}  # For each deliberate error, the first scenario that showed it.

    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        pending = {server: [pool.submit(compare, options, server, number) for number in options.numbers]
                   for server in options.server or [installed_server()]}
        passed = [summarize(server, [one.result() for one in futures]) for server, futures in pending.items()]

    for error in ERRORS:
        print(f"Deliberate error, {error.__name__.replace('_', ' ')}:",
              f"noticed in {options.noticed[error]}" if error in options.noticed else "NOT NOTICED")
    has_noticed_all = len(options.numbers) < FULL_SIZE or len(options.noticed) == len(ERRORS)
    return not (all(passed) and has_noticed_all)


if __name__ == "__main__":
    sys.exit(main())
