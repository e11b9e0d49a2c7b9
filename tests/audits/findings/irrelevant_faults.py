#!/usr/bin/env python3
"""Adds faults that cannot matter to scenarios, and renames their hosts. No label, cause or exit code may change."""

import json
import random
import re

from scenario_runs import duration, first_key, load, main, run, seconds

IDLE, SPARE = "idle", "spare"  # A client that never asks for a lock, and a replica that is never promoted.
GROUPS = 3  # Each changed scenario gets a third of the faults.


def can_have_spare(scenario):
    """Returns False if one more replica could be promoted, or could count for a WAIT."""
    return not re.search(r'"(cluster|sentinels|min_replicas_to_write)"|"replicas": [1-9]|WAIT', json.dumps(scenario))


def irrelevant_faults(master, key, has_spare, length):
    lasts = {"for": duration(length)}
    faults = []
    for host in [IDLE, SPARE] if has_spare else [IDLE]:
        faults += [{"pause": host, **lasts}, {"crash": host, "restart_after": duration(length)},
                   {"clock": host, "step": "1h"}, {"clock": host, "step": "-20s"},
                   {"clock": host, "rate_ppm": 500_000}, {"clock": host, "freeze": True, **lasts},
                   {"partition": [host, master], **lasts}, {"delay": [host, master], "by": "2s", **lasts}]
    faults += [{"reset": [IDLE, master]}, {"drop_reply": [IDLE, master]},
               {"error": master, "client": IDLE, "text": "OOM", **lasts}]
    if has_spare:
        faults += [{"restart": SPARE}, {"flush": SPARE}, {"evict": SPARE, "key": key},
                   {"error": SPARE, "text": "BUSY", **lasts}, {"slow_fsync": SPARE, "by": "1s", **lasts}]
    return faults


def renamed(scenario):
    """Gives the hosts new names, which sort in the opposite order."""
    hosts = sorted([*scenario["servers"], *scenario["clients"]], reverse=True)
    names = {host: f"h{chr(ord('a') + i)}{host}" for i, host in enumerate(hosts)}
    pattern = "|".join(map(re.escape, hosts))

    def rename(value):  # The number is that of a client in a group.
        return json.loads(re.sub(rf'(?<=[" ])({pattern})(?=\d*[" -])', lambda host: names[host[1]], json.dumps(value)))

    changed = scenario | {key: rename(scenario[key]) for key in ("servers", "clients", "faults", "requires") if key in scenario}
    if "nodes" in scenario.get("lock", {}):
        changed["lock"] = scenario["lock"] | {"nodes": rename(scenario["lock"]["nodes"])}
    return changed


def labels_of(result):
    return sorted({(one["label"], one["name"]) for witness in result["violations"] for one in witness["labels"]})


def audit(program, file, seed=1):
    draw = random.Random(f"{file.name} {seed}")
    base = load(file)
    seeds = f"--seeds={min(base.get('seeds', 1), 10) if 'driver' in base.get('lock', {}) else 1}"
    master = next(name for name, server in base["servers"].items() if "replica_of" not in server)
    has_spare = can_have_spare(base)
    if has_spare:
        base["servers"][SPARE] = {"replica_of": master, "persistence": "aof_always"}
    until = seconds(base.get("until", "60s"))
    base["clients"][IDLE] = [{"sleep": duration(min(until / 2, 10))}]
    before = run(program, base, seeds)

    # A fault can be mistaken for the reason only if it precedes the harm.
    steps = [step["at_ns"] / 1e9 for witness in before["violations"] for step in witness["explanation"]["steps"]]
    end = min(max(steps, default=2), until / 2) + 0.001
    faults = irrelevant_faults(master, first_key(base), has_spare, end)
    draw.shuffle(faults)
    changes = [base | {"faults": base["faults"] + [fault | {"at": duration(draw.uniform(0, end))} for fault in faults[i::GROUPS]]}
               for i in range(GROUPS)]
    for changed in [*changes, renamed(base)]:
        after = run(program, changed, seeds)
        # A fault without any effect rightly fails a scenario.
        is_comparable = after["vacuous_reason"] == before["vacuous_reason"] or after["status"] == 0
        if labels_of(after) != labels_of(before):
            yield changed, f"{labels_of(before)} became {labels_of(after)}"
        else:
            yield changed, "the exit code changed" if is_comparable and after["status"] != before["status"] else ""


if __name__ == "__main__":
    main(audit, __doc__)
