"""Generates failure scenarios for the built-in lock. A scenario is a function of its number.

The client A holds the lock for the whole run. Time is divided into rounds. A acquires and renews at the start of a
round, faults begin and end one margin later, and after another margin a new client tries the lock once. The margins keep
the scheduling delays of a live run from changing the order of these events. Redis's own timers ignore the rounds.
"""

import random

MARGIN_MS = 700
ROUND_MS = 3 * MARGIN_MS
PROBES = [f"P{number}" for number in range(1, 7)]
TOPOLOGIES = ["promote", "sentinel", "cluster", "redlock", "promote", "sentinel", "cluster", "single"]
KEY = "b"  # In a Cluster of three masters, its slot belongs to n1.
FAILURE_TIMEOUT = "1500ms"  # For Sentinel and Cluster.

# Some scenarios insert idle rounds here, so that their faults outlast a timeout of Redis. 6 rounds exceed
# min-replicas-max-lag, 13 the downtime after which a replica is unfit for promotion, and 30 repl-timeout.
IDLE_BEFORE_ROUND = 3
IDLE_ROUNDS = {0: 16, 6: 2, 13: 1, 30: 1}  # With their weights.
FAULTS = {"split": 4, "partition": 3, "one-way": 2, "delay": 1, "crash": 4, "pause": 2, "clock": 2}
MAY_BE_IDLE = {"probability": 1, "within": "1ms"}  # Otherwise a fault without effect would repeat the live run.


def milliseconds(duration):
    return int(duration.removesuffix("ms"))


class Generator:
    def __init__(self, number):
        self.random = random.Random(number)
        self.pick = self.random.choice
        self.topology = TOPOLOGIES[number % len(TOPOLOGIES)]
        self.name = f"{self.topology}-{number}"
        self.masters = ["n1", "n2", "n3"] if self.topology in ("cluster", "redlock") else ["n1"]
        self.replicas = [] if self.topology in ("single", "redlock") else self.pick([["r1"], ["r1", "r2"]])
        self.sentinels = self.pick([["s1"], ["s1", "s2", "s3"]]) if self.topology == "sentinel" else []
        self.nodes = self.masters + self.replicas + self.sentinels

        # Live servers start with the run, so a fixed start would always meet the same phase of their timers.
        self.start_ms = self.random.randrange(1, 2000)
        self.idle_rounds = self.weighted(IDLE_ROUNDS) if self.replicas else 0

    def chance(self, probability):
        return self.random.random() < probability

    def weighted(self, weights):
        return self.random.choices(list(weights), list(weights.values()))[0]

    def time(self, round_number, margins=0):
        idle = self.idle_rounds if round_number >= IDLE_BEFORE_ROUND else 0
        return f"{self.start_ms + (round_number + idle) * ROUND_MS + margins * MARGIN_MS}ms"

    def span(self, first_round, last_round):
        return f"{milliseconds(self.time(last_round)) - milliseconds(self.time(first_round))}ms"

    def servers(self):
        common = {"persistence": self.pick(["none", "none", "rdb", "aof_no", "aof_everysec", "aof_always"])}
        servers = {name: dict(common) for name in self.masters}
        servers |= {name: common | {"replica_of": "n1"} for name in self.replicas}
        if self.replicas and self.chance(0.4):
            limit = {"min_replicas_to_write": 1, "min_replicas_max_lag": self.pick(["2000ms", "10000ms"])}
            for name in self.pick([["n1"], ["n1", *self.replicas]]):
                servers[name] |= limit
        if self.sentinels:
            servers["n1"] |= {"sentinels": self.sentinels, "down_after": FAILURE_TIMEOUT}
        return servers

    def lock(self):
        lock = {"ttl": f"{self.pick([3, 3, 15]) * ROUND_MS}ms", "request_timeout": "300ms", "watchdog": self.chance(0.7)}
        if self.topology == "redlock":
            lock |= {"algorithm": "redlock", "durable_nodes": True}
        if self.replicas and self.chance(0.35):
            lock["replicas"] = 1
        return lock

    def clients(self):
        def turn(start, work):
            return [{"sleep": start}, {"acquire": KEY}, {"work": work}, {"release": KEY}]

        first = self.pick([0, 1])
        probes = {name: turn(self.time(number, 2), "100ms") for number, name in enumerate(PROBES, 1)}
        return {"A": turn(self.time(first), self.span(first, len(PROBES) + 1))} | probes

    def groups(self):
        """Returns a split in which n1 is on the smaller side, usually with A."""
        hosts = ["A", *self.nodes, *PROBES]
        side = [one for one in hosts[:-1] if one == "n1" or self.chance(0.7 if one == "A" else 0.25)]
        return [side, [one for one in hosts if one not in side]]

    def fault(self, kind):
        first = self.pick([2, 4]) if kind == "promote" else self.pick([0, 1, 1, 2, 3])
        start, length = {"at": self.time(first, 1)}, self.span(first, first + self.pick([1, 2, 3]))
        on_link = start | MAY_BE_IDLE | ({"for": length} if self.chance(0.7) else {})
        node = self.pick(["n1", self.pick(self.nodes)])
        peers = [one for one in self.nodes if one != node] if self.replicas else []
        link = [self.pick(["A", *peers]), node]
        mode = self.pick(["hold", "hold", "refuse"])

        match kind:
            case "split":
                return {"partition": self.groups(), "mode": mode} | on_link
            case "partition":
                return {"partition": link, "mode": mode} | on_link
            case "one-way":
                return {"partition": link, "direction": self.pick(["to_server", "to_client"])} | on_link
            case "delay":
                return {"delay": link, "by": self.pick(["20ms", f"{ROUND_MS}ms"])} | on_link
            case "crash":
                return {"crash": node} | start | self.pick([{}, {"restart_after": "10ms"}, {"restart_after": length}])
            case "pause":
                return {"pause": self.pick([node, node, "A"]), "for": length} | start | MAY_BE_IDLE
            case "clock":
                return {"clock": node, "step": f"{self.pick('++-')}{self.pick([2, 5, 40]) * ROUND_MS}ms"} | start
            case "failover":
                return {"failover": self.pick(self.sentinels or self.replicas)} | start | MAY_BE_IDLE
            case "promote":
                returns = {"old_master_returns_after": length} if self.chance(0.3) else {}
                return {"promote": self.pick(self.replicas)} | start | returns

    def scenario(self):
        kinds = [self.weighted(FAULTS) for _ in range(self.pick([1, 2, 2, 3, 3]))]
        if self.topology == "promote":
            kinds[-1] = "promote"
        elif self.replicas and self.chance(0.15):
            kinds[-1] = "failover"
        cluster = {"cluster": {"node_timeout": FAILURE_TIMEOUT}} if self.topology == "cluster" else {}
        return {
            "name": self.name,
            "worlds": ["sim", "live"],
            "servers": self.servers(),
            **cluster,
            "lock": self.lock(),
            "abort_on_loss": True,
            "clients": self.clients(),
            "faults": [self.fault(kind) for kind in kinds],
            "until": self.time(len(PROBES) + 1, 2),
        }
