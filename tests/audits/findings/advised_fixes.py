#!/usr/bin/env python3
"""Applies each fix that a report says "prevents it". The harm must be gone, and a late rival must get the lock."""

import copy
import json
import random
import re
from pathlib import Path

from scenario_runs import duration, first_key, load, main, run, seconds

PROTOCOLS = Path(__file__).resolve().parents[3] / "scenarios/protocols"


def protocol_of(lock):
    if isinstance(lock["protocol"], str):
        lock["protocol"] = load((PROTOCOLS / lock["protocol"]).with_suffix(".json")) | {"name": "fixed"}
        del lock["protocol"]["faults"]
    return lock["protocol"]


def apply(fix, scenario):
    """Makes the change that the report prints, as a user would."""
    if "built-in lock" in fix.get("detail", ""):
        scenario["lock"] = json.loads(re.search(r"lock=(\{.*?\})'", fix["command"])[1])
    lock, change = scenario.setdefault("lock", {}), fix["change"]
    settings = dict(re.findall(r"(\w+): ([\w.]+)", change))
    if fix["name"].endswith("fencing"):
        settings["fencing"] = "true"
        for resource in scenario["guarded"].values():
            resource["fencing"] = True
    elif protection := settings.pop("protection", None):
        for resource in scenario["guarded"].values():
            resource.update(protection=protection, fencing=False)
    elif fix["name"] == "AOF always":
        for part in [*scenario["servers"].values(), *(fault for fault in scenario["faults"] if "persistence" in fault)]:
            part["persistence"] = "aof_always"
    elif fix["name"] == "Redlock":
        first = next(iter(scenario["servers"]))
        scenario["servers"] |= {"second": {}, "third": {}}
        lock["nodes"] = [first, "second", "third"]
        lock.pop("replicas", None)
        if "protocol" in lock:
            protocol_of(lock).update(quorum=True, cleanup_tries=1)
        else:
            lock.update(algorithm="redlock", durable_nodes=True)
    elif wait := re.match(r"WAIT (\d+)", change):
        protocol_of(lock)["acquire"].append({"send": ["WAIT", wait[1], "50"], "expect": int(wait[1])})
    else:
        assert settings, f"the audit does not know the fix {fix['name']}"

    for key, text in settings.items():
        value = json.loads(text) if re.fullmatch(r"true|false|\d+", text) else text
        if key == "abort_on_loss":
            for part in [scenario, *(client for client in scenario["clients"].values() if isinstance(client, dict))]:
                part[key] = value
        else:
            (protocol_of(lock) if key == "renew_after_error" else lock)[key] = value


def shifted(scenario, draw):
    """Lets the timed faults come up to a fifth earlier or later, in the same order, on a slower network."""
    factor = draw.uniform(0.8, 1.2)
    faults = [fault | {key: duration(seconds(fault[key]) * factor) for key in ("at", "after") if isinstance(fault.get(key), str)}
              for fault in scenario["faults"]]
    return {"network": {"latency": {"median": "300us", "p99": "2ms"}}} | scenario | {"faults": faults}


def prolonged(scenario):
    """Triples the jobs and the waits, and lets crashed servers return soon. A fix that only refuses the lock then fails."""
    text = re.sub(r'"(work|wait)": "(.*?)"', lambda step: f'"{step[1]}": "{duration(3 * seconds(step[2]))}"', json.dumps(scenario))
    faults = [{"restart_after": "3s"} | fault if fault.get("crash") in scenario["servers"] else fault for fault in scenario["faults"]]
    return json.loads(text) | {"faults": faults}


def healed(scenario, until):
    """Ends every fault by twice `until`, and adds a rival that comes after that."""
    promoted = [fault["promote"] for fault in scenario["faults"] if "promote" in fault]
    faults = []
    for fault in scenario["faults"]:
        if promoted and "replica_of" in fault:  # With the fix, the promotion that it follows may never happen.
            continue
        if {"pause", "partition", "delay", "error", "slow_fsync", "rate_ppm", "freeze"} & set(fault):
            fault = {"for": duration(until)} | fault
        if "crash" in fault and fault["crash"] in scenario["servers"] and not promoted:
            fault = {"restart_after": duration(until)} | fault
        faults.append(fault)
    for master in promoted[-1:]:  # An operator makes the others its replicas.
        old = scenario["servers"][master].get("replica_of")
        group = [name for name, server in scenario["servers"].items() if old in (name, server.get("replica_of"))]
        promotion = next(fault for fault in reversed(faults) if "promote" in fault)
        when = {"on": promotion["on"], "after": duration(until)} if "on" in promotion else {"at": duration(until)}
        faults += [{"restart": name, "replica_of": master, **when} for name in group if name != master]

    key = first_key(scenario)
    rival = [{"sleep": duration(2 * until)}, {"acquire": key, "wait": duration(until + 60)}, {"release": key}]
    return scenario | {"faults": faults, "clients": scenario["clients"] | {"rival": rival}, "until": duration(3 * until + 61),
                       "requires": ["rival acquired"]}


def attack(program, scenario, harm, fix, draw):
    """Yields scenarios with the fix, each with a complaint or "". `harm` is the check that it should satisfy."""
    fixed = copy.deepcopy({key: value for key, value in scenario.items() if key not in ("expect", "requires")})
    apply(fix, fixed)
    seed = f"--seed={draw.randrange(10_000, 1_000_000)}"
    until = seconds(fixed.get("until", "60s"))

    variants = [shifted(fixed, draw) | {"until": duration(3 * until)}]
    text = json.dumps(fixed)
    if re.search('"watchdog": true|"renew"', text) and '"sentinels"' in text and '"restart"' not in text:
        variants.append(prolonged(variants[0]))
    for variant in variants:
        result = run(program, variant, seed, "--seeds=30")
        runs = next(one["violated"] for one in result["checks"] if one["check"] == harm)
        yield variant, f"with {fix['name']}, {runs} runs from {seed} on violate {harm}" if runs else ""

    late = healed(fixed, until)
    is_blocked = "missed_facts" in run(program, late, seed, "--seeds=3")
    yield late, f"with {fix['name']}, the rival does not get the lock ({seed})" if is_blocked else ""


def audit(program, file, seed=1):
    scenario, draw = load(file), random.Random(f"{file.name} {seed}")
    for witness in run(program, scenario | {"seeds": 100}, "--seeds=5", "--explain")["violations"]:
        for fix in witness.get("fixes", []):
            if fix["outcome"] == "prevents it":
                yield from attack(program, scenario, witness["explanation"]["check"], fix, draw)


if __name__ == "__main__":
    main(audit, __doc__)
