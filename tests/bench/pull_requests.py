"""Measures how soon `holdfast test` answers a pull request to a service of realistic size, in CPU seconds.

The services are python, node, go and spring. Each has these measurements, named as in python-ttl:

  passing               a harmless pull request, which must pass
  ttl, wrapper, config  a harmful one, with --fail-fast, which must fail
  bare                  the same lock with no project around it
  shipped               the shipped driver of the same library, for python and spring

Exits with 1 if a verdict is wrong or a ratio misses its goal. A ratio needs both of its measurements.
A second program is measured for comparison, and has no goals. Both need the packages of their
drivers/install.sh. Each measurement has a folder below build/bench-services/, which keeps its output.
"""

import argparse
import dataclasses
import os
import re
import shutil
import sys
from pathlib import Path

import process_cost
from bench_services import HARMFUL, SERVICES, Service, digest, has_text, prepare
from process_cost import Cost

RED_LINE = re.compile(r"^(?:BUG|WORSE|MISSED|failed:|\[\d+:\d\d\].*(?:BUG|WORSE|MISSED))", re.M)
BASELINE = "lock.baseline.json"
HARMFUL_GOAL = 1 / 8  # The time to the first red line, as a multiple of the passing test.
SHIPPED_GOAL = 1.2  # The bare twin, as a multiple of the shipped driver.


class Failure(Exception):
    """A command has not given the expected answer, so its time means nothing."""


@dataclasses.dataclass
class Program:
    path: str
    log_prefix: str = ""
    keeps_baseline: bool = False

    def run(self, folder: Path, log_name: str, arguments: list[str], statuses: tuple[int, ...]) -> Cost:
        """Runs a command in a prepared folder. Raises Failure unless it exits with one of the statuses."""
        # A finding from an earlier measurement would be replayed first.
        for leftover in "lock.findings", "reports-out":
            shutil.rmtree(folder / leftover, ignore_errors=True)

        log = folder / f"{self.log_prefix}{log_name}.log"
        cost = process_cost.measure([self.path, *arguments, "--jobs=1"], log, RED_LINE)
        if cost.status not in statuses:
            raise Failure(f"exited with {cost.status}, not {statuses[0]}, after {cost.seconds:.2f} CPU s; see {log}")
        return cost

    def start(self, folder: Path) -> Cost:
        """Takes the lock once in a simulation. The first time, that also compiles the project."""
        return self.run(folder, "start", ["run", "start.json", "--allow-exec"], statuses=(0, 1))

    def baseline(self, service: Service) -> Path:
        """Returns this program's baseline of a service. Records it unless this build of the program already has."""
        base = service.folder / "base"
        saved = base / ".baselines" / digest(self.path.encode())
        stamp, build = saved.with_suffix(".build"), digest(Path(self.path).read_bytes())
        if saved.exists() and (self.keeps_baseline or has_text(stamp, build)):
            return saved

        (base / BASELINE).unlink(missing_ok=True)
        self.start(base)
        cost = self.run(base, "update", ["test", "lock.json", "--update"], statuses=(0,))
        print_cost(f"{self.log_prefix}{service.name}-baseline", cost)
        saved.parent.mkdir(exist_ok=True)
        shutil.copyfile(base / BASELINE, saved)
        stamp.write_text(build)
        return saved

    def measure(self, service: Service, copy: str) -> Cost:
        """Measures the test of one prepared folder, after a warm-up. Raises Failure for a wrong verdict."""
        folder = service.folder / copy
        if copy in service.pull_requests:
            shutil.copyfile(self.baseline(service), folder / BASELINE)
        self.start(folder)
        if copy not in HARMFUL:
            return self.run(folder, "test", ["test", "lock.json"], statuses=(0,))

        cost = self.run(folder, "test", ["test", "lock.json", "--fail-fast"], statuses=(1,))
        if cost.seconds_to_line is None:
            raise Failure(f"exited with 1, but printed no red line; see the log in {folder}")
        return cost


def print_cost(name: str, cost: Cost) -> None:
    red = "" if cost.seconds_to_line is None else f"red at {cost.seconds_to_line:.2f}"
    print(f"{name:<22} {cost.seconds:7.2f} CPU s  {red:<14}{cost.details()}", flush=True)


def print_ratio(ratio: float, meaning: str, goal: float | None = None) -> bool:
    """Prints a ratio. Returns False if it exceeds its goal."""
    is_met = goal is None or ratio <= goal
    verdict = "" if goal is None else f" (goal: {goal:g}{'' if is_met else ', missed'})"
    print(f"{'  ratio':<22} {ratio:7.3f} {meaning}{verdict}", flush=True)
    return is_met


def meets_goal(program: Program, service: Service, copy: str, costs: dict[str, Cost]) -> bool:
    """Prints the ratios that the measurement of `copy` completes. Returns False if one misses its goal."""
    cost, passing = costs[copy], f"{service.name}-passing"
    if cost.seconds_to_line is not None and copy in HARMFUL and "passing" in costs:
        whole = costs["passing"].seconds
        print_ratio(cost.seconds / whole, f"of {passing}, to the end")
        return print_ratio(cost.seconds_to_line / whole, f"of {passing}, to the first red line", HARMFUL_GOAL)

    if copy == "bare" and "passing" in costs:
        start = program.start(service.folder / "passing")
        print_cost(f"{service.name}-start", start)
        ratio = (costs["passing"].seconds - start.seconds) / cost.seconds
        return print_ratio(ratio, f"for {passing} less one start, against {service.name}-bare", service.twin_goal)

    if copy == "shipped" and "bare" in costs:
        ratio = costs["bare"].seconds / cost.seconds
        return print_ratio(ratio, f"for {service.name}-bare, against {service.name}-shipped", SHIPPED_GOAL)
    return True


def compare(other: Program, service: Service, copy: str, cost: Cost) -> None:
    """Measures the other program, and prints the ratios against it."""
    other_cost = other.measure(service, copy)
    print_cost("  other", other_cost)
    print_ratio(cost.seconds / other_cost.seconds, "of the other, to the end")
    if cost.seconds_to_line and other_cost.seconds_to_line:
        print_ratio(cost.seconds_to_line / other_cost.seconds_to_line, "of the other, to the first red line")


def measure_service(service: Service, copies: list[str], program: Program, other: Program | None) -> bool:
    """Measures the named folders of a service. Returns True if all verdicts are right and all goals are met."""
    costs: dict[str, Cost] = {}
    is_met = True
    try:
        if any(copy in service.pull_requests for copy in copies):
            program.baseline(service)
    except Failure as failure:
        print(f"{service.name + '-baseline':<22} {failure}", flush=True)
        copies, is_met = [copy for copy in copies if copy not in service.pull_requests], False

    for copy in copies:
        try:
            costs[copy] = program.measure(service, copy)
            print_cost(f"{service.name}-{copy}", costs[copy])
            is_met &= meets_goal(program, service, copy, costs)
        except Failure as failure:
            print(f"{service.name + '-' + copy:<22} {failure}", flush=True)
            is_met = False
            continue

        try:
            if other:
                compare(other, service, copy, costs[copy])
        except Failure as failure:
            print(f"{'  other':<22} {failure}; it is skipped for the rest of this service", flush=True)
            other = None
    return is_met


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("holdfast", type=os.path.abspath, nargs="?")
    parser.add_argument("other", type=os.path.abspath, nargs="?")
    parser.add_argument("--only", default="", metavar="REGEX", help="make only the measurements whose name matches")
    parser.add_argument("--prepare", action="store_true", help="only install the packages and write the folders")
    parser.add_argument("--keep-baselines", action="store_true", help="reuse the baselines of an earlier build at the same path")
    options = parser.parse_args()
    if not options.holdfast and not options.prepare:
        parser.error("name the program to measure, or pass --prepare")

    selected = [(service, [copy for copy in service.copies
                           if copy != "base" and re.search(options.only, f"{service.name}-{copy}")]) for service in SERVICES]
    selected = [(service, copies) for service, copies in selected if copies]
    if not selected:
        parser.error(f"--only {options.only} matches no measurement; use a name such as python-ttl")

    for variable in "VIRTUAL_ENV", "HOLDFAST_PYTHON", "CLASSPATH":  # They would replace a service's own packages.
        os.environ.pop(variable, None)
    program = Program(options.holdfast, keeps_baseline=options.keep_baselines)
    other = Program(options.other, "other-", options.keep_baselines) if options.other else None
    is_met = True
    for service, copies in selected:
        prepare(service)
        if options.prepare:
            print(service.folder, flush=True)
        else:
            is_met &= measure_service(service, copies, program, other)
    return int(not is_met)


if __name__ == "__main__":
    sys.exit(main())
