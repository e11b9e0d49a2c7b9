"""Checks that whatever real Redis does in a generated scenario, some simulated seed does too.

Each scenario gets one live run. If its simulated outcome depends on the seed, one run says little, so real servers also
run it in simulated time with several seeds. Each disagreement is saved as a scenario, with the history of its live run.
Exits with 1 if the simulator misses an overlap, a scenario cannot run, or more than 1 % disagree in another way.
"""

import argparse
import collections
import concurrent.futures
import enum
import json
import pathlib
import shutil
import subprocess
import sys

from generate import Generator
from outcome import from_program, outcome_of
from real_servers import Translation, can_translate

# The first seeds show whether chance matters. An outcome that they lack gets as many as `holdfast run` uses by default.
FIRST_SEEDS, ALL_SEEDS = 30, 1000
TOLERATED_SHARE = 0.01


class Verdict(enum.Enum):
    AGREES = "agree"
    MISSED_OVERLAP = "have an overlap that no seed has"
    DIFFERS = "disagree in another way"
    NOT_RUN = "could not run"


class NotRun(Exception):
    pass


def judge(real, simulated):
    """Returns the verdict for two collections of outcomes."""
    if all(one in simulated for one in real):
        return Verdict.AGREES
    has_every_overlap = all(any(set(one.overlaps) <= set(seed.overlaps) for seed in simulated) for one in real)
    return Verdict.DIFFERS if has_every_overlap else Verdict.MISSED_OVERLAP


def installed_server():
    return shutil.which("redis-server") or shutil.which("redis-check-rdb")


def execute(*command):
    """Runs a command. SIGINT lets Holdfast stop its servers after the time limit."""
    return subprocess.run(["timeout", "-s", "INT", "-k", "30", "600", *map(str, command)], capture_output=True, text=True)


class Comparison:
    def __init__(self, options, scenario, folder):
        self.options, self.scenario, self.folder = options, scenario, folder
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

    def simulate(self, seeds):
        return collections.Counter(outcome_of(self.scenario, events) for events in self.events(self.file, seeds))

    def run_live(self):
        done = execute(self.options.build / "holdfast", "run", self.file, "--world", "live", "--trace",
                       "--redis-server", self.options.server, "--out", self.folder)
        if done.returncode not in (0, 1):
            raise NotRun(done.stderr + done.stdout)
        (history,) = self.folder.glob("*.trace.history.jsonl")
        self.real[outcome_of(self.scenario, map(json.loads, history.read_text().splitlines()[1:]))] = "live"

    def run_in_simulated_time(self):
        self.used_simulated_time = True
        server = self.folder / "redis-server"  # Its name decides what Debian's program does.
        server.symlink_to(self.options.server)
        client = self.options.build / "holdfast_fidelity_client"
        file = self.folder / "real-servers.json"
        file.write_text(json.dumps(Translation(self.scenario).application(str(server), str(client))))
        for seed, events in enumerate(self.events(file, self.options.real_seeds), 1):
            outcome = outcome_of(self.scenario, [one for event in events for one in from_program(event)])
            self.real.setdefault(outcome, f"real servers, seed {seed}")

    def run(self):
        """Returns the verdict, and the lines that explain it."""
        try:
            simulated = self.simulate(FIRST_SEEDS)
            self.run_live()
            if len(simulated) > 1 and self.options.real_seeds > 0 and can_translate(self.scenario):
                self.run_in_simulated_time()
            if judge(self.real, simulated) != Verdict.AGREES:
                simulated = self.simulate(ALL_SEEDS)
        except NotRun as error:
            return Verdict.NOT_RUN, str(error).strip().splitlines()

        lines = [f"{source}: {one}" for one, source in self.real.items() if one not in simulated]
        lines += [f"{count} simulated seeds: {one}" for one, count in simulated.most_common()]
        return judge(self.real, simulated), lines


def compare(options, number):
    scenario = Generator(number).scenario()
    folder = options.out / scenario["name"]
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    comparison = Comparison(options, scenario, folder)
    verdict, lines = comparison.run()

    if verdict == Verdict.AGREES:
        shutil.rmtree(folder)
    else:
        comparison.file.write_text("".join(f"// {line}\n" for line in lines) + json.dumps(scenario, indent=2) + "\n")
        print("\n  ".join([f"{verdict.name}: {comparison.file}", *lines]), flush=True)
    return verdict, comparison


def main():
    def path(text):
        return pathlib.Path(text).absolute()

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=path, help="the build folder")
    parser.add_argument("numbers", type=int, nargs="+", help="the scenarios to generate")
    parser.add_argument("--real-seeds", type=int, default=3, help="runs of real servers in simulated time")
    parser.add_argument("--jobs", type=int, default=8, help="scenarios at a time; a live run mostly waits")
    parser.add_argument("--server", type=path, default=installed_server())
    parser.add_argument("--out", type=path, default="build/fidelity", help="the folder for the disagreements")
    options = parser.parse_args()

    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        verdicts, comparisons = zip(*pool.map(lambda number: compare(options, number), options.numbers))
    counts = collections.Counter(verdicts)
    print(f"Of {len(verdicts)} scenarios, " + ", ".join(f"{counts[one]} {one.value}" for one in Verdict) + ".")
    print(f"Real Redis had two holders in {sum(any(run.overlaps for run in one.real) for one in comparisons)},",
          f"and also ran {sum(one.used_simulated_time for one in comparisons)} in simulated time.")
    return bool(counts[Verdict.MISSED_OVERLAP] or counts[Verdict.NOT_RUN]
                or counts[Verdict.DIFFERS] > TOLERATED_SHARE * len(verdicts))


if __name__ == "__main__":
    sys.exit(main())
