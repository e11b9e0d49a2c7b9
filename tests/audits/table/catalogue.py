#!/usr/bin/env python3
"""Checks that no scenario of the catalogue contradicts the table of its own lock.

The lock file has the scenario's servers, network, lock, resources and abort_on_loss, and its longest hold as `work`. The faults give
the row and the size. They are one incident if they begin together and belong to the same row. Blocked times are not compared in a
failover, a split brain or a slot migration, whose pace the scenario chooses, nor if a caller wants several locks at once.

  REFUTED    The scenario contradicts a cell.
  NO CLAIM   The row promises nothing for an incident of this size.
  EXCEPTION  The scenario belongs to no row, mostly because it has several incidents. REASONS says why.
  ERROR      The scenario has neither a row nor a reason, or the table of its lock lacks that row.
"""

import argparse
import json
import math
import re
import sys
from collections import Counter
from pathlib import Path

from audit import Audit, AuditError, claims_of, measurement_of, refutations, size_text
from lock_files import Lock, master_of_key, parse_duration

CATALOGUE = Path(__file__).resolve().parents[3] / "scenarios/catalogue"
PATHS = {path.stem: path for path in sorted(CATALOGUE.glob("*/*.json"))}
SEEDS = 10  # The scenarios aim their faults, so nearly every seed has the same result.
TAKEOVERS = {"promote", "failover"}

# The scenarios that belong to no row, by reason.
REASONS = {
    "a server has a fault while a client is cut off from some servers": [
        "redlock-amnesia", "redlock-clock-step", "redlock-clock-step-holds-four", "redlock-dead-and-frozen-node",
        "redlock-delayed-restart", "redlock-failover-holds-three", "redlock-longer-lease-elsewhere",
        "redlock-power-loss-everysec", "redlock-restart-aof-always", "redlock-restart-grace-period",
        "redlock-uptime-rounds-up", "restart-awaited"],
    "a failover, while a client is cut off from the Sentinels or from the new master": [
        "renewal-confirmed-by-replica", "renewal-not-replicated", "sentinel-message-lost", "sentinel-stale-address",
        "sentinel-zombie-master", "sentinel-zombie-refuses"],
    "a failover, and a slot migration or a clock step": [
        "cluster-failover-during-migration", "tokens-need-close-clocks"],
    "a client's pause, and another incident": [
        "gc-pause-fence-restarts", "min-hold-outlasts-faults", "no-starvation", "redlock-fenced", "redlock-wall-clock",
        "sentinel-failover-fenced", "setnx-expire-server-restart", "wait-on-pooled-connection"],
    "several incidents, one after the other": [
        "flushed-twice", "holder-survives-server-errors", "redlock-orphan-vote", "redlock-refusing-nodes",
        "redlock-repair-in-gap", "redlock-rolling-restart"],
    "the application uses the data outside the lock, or under different locks": [
        "commit-after-release", "lock-too-fine", "read-before-lock"],
    "the harm needs a reader of a read-write lock, and the table's job has none": ["read-write-check-then-set"],
    "the harm needs a write without a read, and the table's job reads first": ["store-token-blind-write", "version-blind-write"],
}
EXCEPTIONS = {name: reason for reason, names in REASONS.items() for name in names}


def read_scenario(name):
    text = re.sub(r'("(?:\\.|[^"\\])*")|//[^\n]*', lambda match: match[1] or "", PATHS[name].read_text())
    return json.loads(text)


def longest_hold(steps, ttl):
    """Returns the longest time in seconds that these steps spend between an acquire and its release."""
    longest = hold = depth = 0
    for step in steps:
        if "repeat" in step:
            longest = max(longest, longest_hold(step["steps"], ttl))
            inner = sum(parse_duration(one.get("work", one.get("sleep", "0s")), ttl) for one in step["steps"])
            hold += inner * step["repeat"] if depth else 0
        elif depth:
            hold += parse_duration(step.get("work", step.get("sleep", "0s")), ttl)
        depth += ("acquire" in step or "acquire_all" in step) - ("release" in step or "release_all" in step)
        longest = max(longest, hold)
        hold = hold if depth else 0
    return longest


def servers_of(scenario):
    """Returns the servers. In a Cluster, the master of the scenario's key gets the slot of the table's key."""
    servers = scenario["servers"]
    if "cluster" not in scenario:
        return servers
    masters = [name for name in servers if "replica_of" not in servers[name]]
    owner = master_of_key(masters, re.search(r'"acquire(?:_all)?": \[?"(.*?)"', json.dumps(scenario["clients"]))[1])
    while master_of_key(masters) != owner:
        masters.append(masters.pop(0))
    return {name: servers[name] for name in masters} | servers


def lock_file_of(scenario):
    """Returns the lock file of a scenario. Its callers stop at a lost lease only if all of the scenario's do."""
    ttl = Lock(scenario, 0).ttl
    clients = [one if isinstance(one, dict) else {"steps": one} for one in scenario["clients"].values()]
    work = max(0.001, *(longest_hold(client["steps"], ttl) for client in clients))
    aborts = all(client.get("abort_on_loss", scenario.get("abort_on_loss", False)) for client in clients)
    file = {key: scenario[key] for key in ("cluster", "network", "lock", "guarded") if key in scenario}
    return file | {"servers": servers_of(scenario), "work": f"{work:g}s", "abort_on_loss": aborts}


class Incident:
    """The row and the size of a scenario's faults. `row` is None unless they are one incident."""

    def __init__(self, scenario):
        self.lock, self.clients = Lock(lock_file_of(scenario), 0), scenario["clients"]
        self.servers, self.faults = scenario["servers"], scenario.get("faults", [])

        # Faults are one incident if they begin together and have the same row. A split includes any other cut link.
        parts = [(self.classify(fault), [fault.get(key) for key in ("at", "on", "after")])
                 for fault in self.faults if not self.is_part_of_failover(fault)]
        kinds = [kind for kind, _ in parts] or [("no fault", 0)]
        if ("split brain", 0) in kinds:
            kinds = [kind for kind in kinds if kind[0] != "outage"]
        is_one = len(set(kinds)) == 1 and all(start == parts[0][1] for _, start in parts)
        self.row, self.size = kinds[0] if is_one else (None, 0)
        if self.row == "minority outage":
            self.size = len(parts)

        # The blocked time covers neither a failover at the scenario's own pace, nor the wait for a second lock.
        self.only_waiters = self.row not in ("failover", "split brain", "slot migration") and "acquire_all" not in str(self.clients)

    def is_part_of_failover(self, fault):
        """Returns whether a fault is the lag, the death or the repair that goes with a promotion."""
        kind, target = next(iter(fault.items()))
        if not any(TAKEOVERS & set(other) for other in self.faults):
            return False
        if kind == "partition":
            return all(isinstance(host, str) and host in self.servers for host in target)
        if kind == "crash" and target in self.clients:  # A client restarts so that it looks up the name again.
            return "restart_after" in fault and any("name_moves_after" in other for other in self.faults)
        return "replica_of" in fault or (kind == "crash" and target in self.lock.masters)

    def seconds(self, fault, key):
        return parse_duration(fault[key].lstrip("+-"), self.lock.ttl) if key in fault else math.inf

    def classify(self, fault):
        """Returns the row and the size of one fault. The row is None if the table has none for it."""
        kind, target = next(iter(fault.items()))
        if isinstance(target, list):
            return self.classify_on_link(kind, target, fault)
        if target in self.clients:
            return self.classify_on_client(kind, fault)
        return self.classify_on_server(kind, fault) if target in self.lock.hosts else (None, 0)

    def classify_on_link(self, kind, hosts, fault):
        if isinstance(hosts[0], list) or hosts[0] not in self.clients:
            return "split brain" if kind == "partition" else None, 0
        if kind == "delay":
            return "network delay", self.seconds(fault, "by") * (1 if "direction" in fault else 2)
        if kind == "partition":
            return "partition" if "guarded" in hosts else "outage", self.seconds(fault, "for")
        return "dropped reply", 0

    def classify_on_client(self, kind, fault):
        if kind == "pause" or "freeze" in fault:
            return "pause", self.seconds(fault, "for")
        if "step" in fault:
            return "client clock", self.seconds(fault, "step")
        return {"crash": "client crash", "cancel": "cancel"}.get(kind), 0

    def classify_on_server(self, kind, fault):
        length = self.seconds(fault, "restart_after" if kind == "crash" else "for")
        if kind == "migrate_to":
            return "slot migration", 0
        if kind in TAKEOVERS:
            has_died = any(other.get("crash") in self.lock.masters for other in self.faults)
            stays_writable = "name_moves_after" in fault and "old_master_demoted_after" not in fault and not has_died
            return "split brain" if stays_writable else "failover", 0
        if kind == "clock":
            return "server clock", self.seconds(fault, "step" if "step" in fault else "slew")
        if kind in ("evict", "flush"):
            return "eviction", 0
        if kind == "restart" or "restart_after" in fault:
            return "power loss" if fault.get("power_loss") else "restart", 0 if kind == "restart" else length
        if kind not in ("crash", "pause", "error"):
            return None, 0
        if self.lock.minority and length == math.inf:
            return "minority outage", 1
        causes_failover = kind == "crash" or (kind == "pause" and self.lock.fails_over and length > self.lock.detection)
        return ("failover", 0) if causes_failover else ("outage", length)


def audit_scenario(program, name, folder, doctor=None):
    """Compares a scenario with its row, after the changes in `doctor`. Writes the lock file into `folder`.

    Returns a line for each refuted cell, and whether the row promises anything at the size of the incident.
    """
    scenario = read_scenario(name)
    incident = Incident(scenario)
    if not incident.row:
        raise AuditError("its faults are not one incident of a row; extend Incident, or add it to REASONS")

    lock_file = folder / f"{name}.lock.json"
    lock_file.write_text(json.dumps(lock_file_of(scenario), indent=1))
    audit = Audit(program, lock_file, folder)
    incident.lock, table = audit.record_table([incident.row])
    row = next(row for row in table if row["row"] == incident.row) | (doctor or {})

    tally, = audit.run([scenario | {"negative_controls": [], "seeds": SEEDS}])
    size = f" at {size_text(row, incident.size)}" if incident.size else ""
    lines = [f"{incident.row} | {column} | claim: {claim} | observed: {observed}{size}"
             for column, (claim, observed) in refutations(row, incident, measurement_of(tally)).items()]
    return lines, any(incident.size <= limit for limit in claims_of(incident.lock, row).values())


def main(words):
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast", help="the program")
    parser.add_argument("names", nargs="*", default=list(PATHS), help="only these scenarios, such as gc-pause")
    parser.add_argument("--keep", type=Path, default=Path("reports-out/table-audit"), help="folder for the lock files")
    arguments = parser.parse_args(words)
    arguments.keep.mkdir(parents=True, exist_ok=True)

    totals = Counter()
    for name in arguments.names:
        verdict, lines = "EXCEPTION", [EXCEPTIONS.get(name)]
        if name not in EXCEPTIONS:
            try:
                lines, has_claim = audit_scenario(arguments.holdfast, name, arguments.keep)
                verdict = "REFUTED" if lines else "AGREES"
                if not has_claim:
                    verdict, lines = "NO CLAIM", ["the row promises nothing at this size"]
            except AuditError as error:
                verdict, lines = "ERROR", [error]
        totals[verdict] += 1
        for line in lines:
            print(f"{verdict} {name} | {line}", flush=True)

    print(", ".join(f"{verdict.lower()}: {count}" for verdict, count in sorted(totals.items())))
    if totals["ERROR"]:
        return 2
    return 1 if totals["REFUTED"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
