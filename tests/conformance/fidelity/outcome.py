"""Reduces the events of a run to what the simulator and real Redis must agree on."""

import dataclasses
import math
import re

from generate import PROBES

# A live client may leave its critical section this late. The program's own retries use the same limit.
SHORTEST_OVERLAP_NS = 50_000_000


@dataclasses.dataclass(frozen=True)
class Outcome:
    acquired: tuple  # The clients whose acquire succeeded.
    overlaps: tuple  # Those that entered while another was inside.
    masters: tuple  # The running masters, when the last client's acquire returned.
    # When Sentinel or Cluster first promoted a replica, in seconds. No two runs have the same, so it is not part of equality.
    failover: float | None = dataclasses.field(default=None, compare=False)

    def __str__(self):
        return "; ".join(f"{name} {' '.join(getattr(self, name)) or 'none'}" for name in ("acquired", "overlaps", "masters"))


def from_program(event):
    """Returns the events that correspond to one of a real server or of client.cc."""
    common = {"at": event["at"], "actor": event["actor"], "node": event["actor"]}
    if event["kind"] == "process_crashed":
        return [common | {"kind": "node_crashed"}]
    text = event.get("text", "")
    if text in ("acquired", "failed"):
        return [common | {"kind": "acquire_returned", "a": int(text == "failed")}]
    if text == "left":
        return [common | {"kind": "section_left"}]
    if role := re.match(r"\d+:([MS]) ", text):  # Redis logs each change of its role, and starts every line with that.
        return [common | {"kind": "node_started"}, common | {"kind": {"M": "node_promoted", "S": "node_demoted"}[role[1]]}]
    return []


def outcome_of(scenario, events):
    masters = {name for name, server in scenario["servers"].items() if "replica_of" not in server}
    is_automatic = "cluster" in scenario or "sentinels" in scenario["servers"]["n1"]
    final_masters, crashed, entered, left, failover = set(), set(), {}, {}, None
    for event in sorted(events, key=lambda one: one.get("at", 0)):
        client, node = event.get("actor"), event.get("node")
        match event.get("kind"):
            case "acquire_returned":
                entered.pop(client, None)  # Only a client's last turn counts.
                if event.get("a", 0) == 0:
                    entered[client] = event["at"]
                if client == PROBES[-1]:
                    final_masters = masters - crashed
            case "section_left":
                left[client] = event["at"]
            case "node_promoted":
                if is_automatic and failover is None and node not in masters:
                    failover = event["at"] / 1e9
                masters.add(node)
            case "node_demoted":
                masters.discard(node)
            case "node_crashed":
                crashed.add(node)
            case "node_started":
                crashed.discard(node)

    overlaps = {second for first in entered for second in entered
                if entered[first] < entered[second] < left.get(first, math.inf) - SHORTEST_OVERLAP_NS}
    return Outcome(*(tuple(sorted(names)) for names in (entered, overlaps, final_masters)), failover)
