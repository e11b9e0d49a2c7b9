"""Runs routine maintenance on real servers, with the C++ lock, Redisson and redis-py in their default settings.

One client tries a free key ten times a second, and the longest time without a grant is the pause. Two clients take turns of 20 s
at a second key, and two take turns of 0.2 s at a third. A lease is lost if its library says so, or if its key has another
owner. The count in brackets is that of the other releases that have not succeeded, which leave a loss open.

Exits with 1 if the C++ lock has a double grant, or if it pauses over a second longer than a Redisson that has none.
"""

import argparse
import itertools
import sys
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from harness.histories import default_lock, double_grants, is_grant, jobs, run_live  # noqa: E402

Json = dict[str, Any]

LOCKS: dict[str, Json] = {
    "Holdfast": default_lock(),
    "Redisson": {"driver": "redisson", "ttl": "30s", "watchdog": True},
    "redis-py": {"driver": "redis-py", "ttl": "30s", "watchdog": True},
}
START = 8  # Seconds until the event begins.
RECOVERY = 35  # Seconds after its last step. A key that was left behind expires within that time.
ALLOWANCE = 1.0  # Seconds.
EXPIRED, NOT_OWNER, UNKNOWN = 1, 2, 3  # The field "a" of release_returned.

SAVES = {"persistence": "rdb", "repl_diskless_sync_delay": "5s"}  # As in the stock redis.conf.
WATCHED = {"sentinels": 3, "down_after": "5s", "failover_timeout": "60s"}  # The timers of Redis's guide to Sentinel.


def sentinel(replicas: int) -> Json:
    return {"servers": {"n1": SAVES | WATCHED} | {f"r{i + 1}": SAVES | {"replica_of": "n1"} for i in range(replicas)}}


def restart(name: str, at: int) -> Json:
    orderly = {} if name.startswith("s") else {"orderly": True}
    return {"crash": name, "restart_after": "1s", "at": at} | orderly


CLUSTER = {"cluster": {"node_timeout": "15s"},
           "servers": {f"n{i}": SAVES for i in (1, 2, 3)} | {f"r{i}": SAVES | {"replica_of": f"n{i}"} for i in (1, 2, 3)}}

# A live run denies CONFIG to its clients, so the C++ lock cannot read appendfsync, and is told with durable_nodes.
DURABLE = "clean restart, appendfsync always"

# Each event has its servers, and its steps with their times from START. The other clients' locks are the writes of a failover.
EVENTS: dict[str, tuple[Json, list[Json]]] = {
    "planned failover": (sentinel(2), [{"failover": "s1", "at": 0}]),
    "rolling restart of Sentinel": (sentinel(2), [
        restart("s1", 0), restart("s2", 4), restart("s3", 8), restart("r1", 12), restart("r2", 22),
        {"failover": "s1", "at": 34}, restart("n1", 44)]),
    "rolling restart of a Cluster": (CLUSTER, [
        *(restart(f"r{i}", 2 * i) for i in (1, 2, 3)), *({"failover": f"r{i}", "at": 14 + 3 * i} for i in (1, 2, 3)),
        *(restart(f"n{i}", 26 + 2 * i) for i in (1, 2, 3))]),
    DURABLE: ({"servers": {"n1": {"persistence": "aof_always"}}}, [restart("n1", 0)]),
    "clean restart, snapshot": ({"servers": {"n1": {"persistence": "rdb"}}}, [restart("n1", 0)]),
    "only replica crashes": (sentinel(1), [{"crash": "r1", "at": 0}]),
    "only replica hangs": (sentinel(1), [{"pause": "r1", "at": 0}]),
}


class Result(NamedTuple):
    pause: float
    lost: int
    in_doubt: int
    doubles: int

    def __str__(self) -> str:
        return f"{self.pause:.1f} s, {self.lost} ({self.in_doubt}), {self.doubles}"


def measure(holdfast: Path, event: str, lock: str) -> Result:
    servers, steps = EVENTS[event]
    end = START + steps[-1]["at"] + RECOVERY
    clients = {"probe": jobs("{b}free", "1ms", "100ms"),  # The tag {b} has a slot of n1.
               "long": {"count": 2, "steps": jobs("{b}long", "20s", "300ms", wait="1s")},
               "short": {"count": 2, "steps": jobs("{b}short", "200ms", "50ms", wait="1s")}}
    settings = LOCKS[lock] | ({"durable_nodes": True} if (event, lock) == (DURABLE, "Holdfast") else {})
    events = run_live(holdfast, servers | {"lock": settings, "clients": clients, "until": f"{end}s",
                                           "faults": [step | {"at": f"{START + step['at']}s"} for step in steps]})

    grants = [one["at"] for one in events if is_grant(one) and one["actor"] == "probe" and one["at"] > START - 1]
    pause = max(later - earlier for earlier, later in itertools.pairwise([START - 1, *grants, end]))
    outcomes = {one["grant"]: one.get("a") for one in events if one["kind"] == "release_returned" and one["at"] < end}
    lost = {one["grant"] for one in events if one["kind"] == "loss_notified"}
    lost |= {grant for grant, outcome in outcomes.items() if outcome in (EXPIRED, NOT_OWNER)}
    in_doubt = {grant for grant, outcome in outcomes.items() if outcome == UNKNOWN} - lost
    return Result(pause, len(lost), len(in_doubt), len(double_grants(events)))


def misses_goal(results: dict[str, Result]) -> bool:
    ours, redisson = results["Holdfast"], results.get("Redisson")
    return ours.doubles > 0 or (redisson is not None and redisson.doubles == 0 and ours.pause > redisson.pause + ALLOWANCE)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast", type=Path, help="the program")
    parser.add_argument("--event", action="append", choices=EVENTS, help="run only these events")
    parser.add_argument("--alone", action="store_true", help="leave the other libraries out")
    arguments = parser.parse_args()

    locks = ["Holdfast"] if arguments.alone else list(LOCKS)
    print("Each cell has the longest pause, the lost leases, and the double grants.\n")
    print("| Event | " + " | ".join(locks) + " |\n" + "|---" * (1 + len(locks)) + "|")
    missed = []
    for event in arguments.event or EVENTS:
        results = {lock: measure(arguments.holdfast.resolve(), event, lock) for lock in locks}
        print(f"| {event} | " + " | ".join(map(str, results.values())) + " |", flush=True)
        missed += [event] if misses_goal(results) else []
    for event in missed:
        print("MISS", event)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
