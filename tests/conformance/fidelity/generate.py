"""Generates failure scenarios. A scenario is a function of its number and the server's version.

The client A holds the lock for the whole run. Time is divided into rounds. A acquires and renews at the start of a
round, faults begin and end one margin later, and after another margin a new client tries the lock once. The margins keep
the scheduling delays of a live run from changing the order of these events. The timers of Redis and TCP ignore the rounds.

Independent random faults rarely cost a lock. So most scenarios begin with a plot: a few faults that can lose A's key.
"""

import random

MARGIN_MS = 700
ROUND_MS = 3 * MARGIN_MS
STAGGER_MS = 40  # Between the faults of one round, because a real fault takes some milliseconds.
PROBES = [f"P{number}" for number in range(1, 7)]
TOPOLOGIES = ["promote", "sentinel", "cluster", "redlock", "name", "sentinel", "cluster", "single", "name", "cluster"]
KEY = "b"  # In a Cluster of three masters, its slot belongs to n1.
FAILURE_TIMEOUT = "1500ms"  # For Sentinel and Cluster.

# Some scenarios insert idle rounds here, so that their faults outlast a timeout of Redis. 6 rounds exceed
# min-replicas-max-lag, 13 the downtime after which a replica is unfit for promotion, and 30 repl-timeout.
IDLE_BEFORE_ROUND = 3
IDLE_ROUNDS = {0: 26, 6: 2, 13: 1, 30: 1}  # With their weights.
FAULTS = {"split": 4, "partition": 3, "one-way": 2, "delay": 1, "crash": 4, "pause": 2, "clock": 2, "lost reply": 2}
MAY_BE_IDLE = {"probability": 1, "within": "1ms"}  # Otherwise a fault without effect would repeat the live run.

# A retry finds the key of the attempt whose reply was lost, and then sends WAIT without having written.
WAIT_PROTOCOL = {
    "holdfast-protocol": 1, "name": "retry-finds-own-key", "claim": "deadline", "token": "per_call",
    "acquire": [{"script": "if redis.call('get', KEYS[1]) == ARGV[1] or "
                           "redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return 1 end return 0",
                 "args": ["$token", "$lease_ms"], "expect": 1},
                {"send": ["WAIT", "1", "100"], "expect": 1}],
    "release": [{"script": "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"}],
}


def milliseconds(duration):
    return int(duration.removesuffix("ms"))


class Generator:
    def __init__(self, number, version):
        self.random = random.Random(f"{version} {number}")
        self.pick = self.random.choice
        self.version = version
        self.topology = TOPOLOGIES[number % len(TOPOLOGIES)]
        self.name = f"{self.topology}-{number}-on-{version.replace('.', '_')}"
        self.is_manual = self.topology in ("promote", "name")

        self.masters = ["n1", "n2", "n3"] if self.topology in ("cluster", "redlock") else ["n1"]
        self.replicas = [] if self.topology in ("single", "redlock") else ["r1", "r2", "r3"][:self.pick([1, 1, 2, 2, 3])]
        self.sentinels = self.pick([["s1"], ["s1", "s2", "s3"]]) if self.topology == "sentinel" else []
        self.nodes = self.masters + self.replicas + self.sentinels
        self.plot = self.weighted(self.plots())
        # The master that has the replicas. A migration may also lose its target.
        self.master = self.pick(["n1", "n1", "n2"]) if self.plot == self.fail_during_migration else "n1"
        self.persistence = self.pick(["none", "none", "none", "rdb", "rdb", "aof_no", "aof_everysec", "aof_always"])

        # Live servers start with the run, so a fixed start would always meet the same phase of their timers.
        self.start_ms = self.random.randrange(1, 2000)
        self.idle_rounds = self.weighted(IDLE_ROUNDS) if self.replicas else 0
        self.faults = []

    def chance(self, probability):
        return self.random.random() < probability

    def weighted(self, weights):
        return self.random.choices(list(weights), list(weights.values()))[0]

    def time(self, round_number, margins=0):
        idle = self.idle_rounds if round_number >= IDLE_BEFORE_ROUND else 0
        return f"{self.start_ms + (round_number + idle) * ROUND_MS + margins * MARGIN_MS}ms"

    def span(self, first_round, last_round):
        return f"{milliseconds(self.time(last_round)) - milliseconds(self.time(first_round))}ms"

    def add(self, round_number, *parts):
        """Adds the fault that has the keys of all `parts`."""
        start = milliseconds(self.time(round_number, 1)) + (len(self.faults) - 3) * STAGGER_MS
        self.faults.append({key: value for part in (*parts, {"at": f"{start}ms"}) for key, value in part.items()})

    # -- Plots. A acquires in round 1.

    def plots(self):
        """Returns the plots that fit the deployment, with their weights."""
        if not self.replicas:
            return {self.restart_masters: 3, self.no_plot: 1}
        plots = {self.lose_replication: 6, self.isolate_master: 2, self.fail_twice: 2, self.fail_during_resync: 2,
                 self.restart_masters: 1, self.no_plot: 1}
        return plots | ({self.fail_during_migration: 4} if self.topology == "cluster" else {self.wait_after_retry: 2})

    def no_plot(self):
        if self.is_manual:
            self.promote(self.pick([2, 4]))
        elif self.replicas and self.chance(0.5):
            self.add(self.pick([1, 2, 3]), {"failover": self.pick(self.sentinels or self.replicas)}, MAY_BE_IDLE)

    def promote(self, round_number, replica=None):
        """Replaces the master, unless Sentinel or Cluster does so."""
        if not self.is_manual:
            return
        options = {}
        if self.topology == "name":
            options["name_moves_after"] = self.pick(["0ms", "200ms", f"{ROUND_MS}ms"])
            options |= self.pick([{}, {}, {"old_master_demoted_after": self.pick(["0ms", f"{ROUND_MS}ms"])}])
        elif self.chance(0.3):
            options["old_master_returns_after"] = f"{self.pick([1, 2]) * ROUND_MS}ms"
        self.add(round_number, {"promote": replica or self.pick(self.replicas)}, options)

    def fail_master(self, round_number):
        """Crashes or pauses the master. An operator may also replace a healthy one."""
        failures = [{"crash": self.master}, {"crash": self.master},
                    {"pause": self.master, "for": self.span(round_number, round_number + 2)} | MAY_BE_IDLE]
        if failure := self.pick(failures + [None, None] * self.is_manual):
            self.add(round_number, failure)
        self.promote(round_number)

    def cut_replication(self, round_number, rounds):
        mode = self.pick(["hold", "hold", "hold", "refuse"])
        self.add(round_number, {"partition": [[self.master], self.replicas], "mode": mode,
                                "for": self.span(round_number, round_number + rounds)}, MAY_BE_IDLE)

    def lose_replication(self):
        """The master may fail during the partition, or while TCP still waits to retransmit."""
        failure = self.pick([1, 2, 2])
        self.cut_replication(0, self.pick([failure, failure + 1, failure + 2]))
        self.fail_master(failure)

    def wait_after_retry(self):
        self.cut_replication(0, 2)
        self.add(0, {"drop_reply": ["A", "n1"], "reset": True}, MAY_BE_IDLE)
        self.add(1, {"crash": "n1"})
        if self.is_manual:  # The others need a replica for their own WAIT.
            self.add(1, {"promote": "r1"})
            self.add(2, {"restart": "n1", "replica_of": "r1"})

    def isolate_master(self):
        """In the first split, A can reach both sides, and acquires before anybody has noticed."""
        first, groups = self.pick([(0, [["n1"], [*self.nodes[1:], *PROBES]])] * 2 + [(1, self.groups())])
        self.add(first, {"partition": groups, "mode": self.pick(["hold", "refuse"]),
                         "for": self.span(first, first + self.pick([2, 3, 4]))}, MAY_BE_IDLE)
        self.promote(first + 1)

    def fail_twice(self):
        """An automatic failover may have chosen another replica than the one that then crashes."""
        for round_number, failed, promoted in (self.pick([0, 1]), "n1", "r1"), (3, "r1", self.replicas[-1]):
            if failed == promoted:  # The only replica can be replaced by the old master.
                self.add(2, {"restart": "n1"}, {"replica_of": "r1"} if self.is_manual else {})
                round_number, promoted = 5, "n1"
            self.add(round_number, {"crash": failed})
            if self.is_manual:
                self.add(round_number, {"promote": promoted}, {"name_moves_after": "0ms"} if self.topology == "name" else {})

    def fail_during_resync(self):
        for replica in self.replicas:
            self.add(0, {"crash": replica, "restart_after": "10ms"})
        self.fail_master(self.pick([1, 2]))

    def fail_during_migration(self):
        first = self.pick([0, 1, 1])
        self.add(first, {"migrate_to": "n2", "key": KEY, "for": self.span(first, first + self.pick([1, 5, 5]))}, MAY_BE_IDLE)
        if self.chance(0.5):
            self.cut_replication(first, 2)
        self.fail_master(self.pick([1, 2]))

    def restart_masters(self):
        first = self.pick([1, 2])
        for master in self.masters[:2] if self.topology == "redlock" else ["n1"]:
            is_orderly = self.persistence != "none" and self.chance(0.4)
            self.add(first, {"crash": master, "restart_after": "10ms", "orderly": is_orderly})

    # -- The scenario

    def servers(self):
        common = {"persistence": self.persistence}
        servers = {name: dict(common) for name in self.masters}
        servers |= {name: common | {"replica_of": self.master} for name in self.replicas}
        servers["n1"]["version"] = self.version
        if self.replicas and self.chance(0.15):
            limit = {"min_replicas_to_write": 1, "min_replicas_max_lag": self.pick(["2000ms", "10000ms"])}
            for name in self.pick([[self.master], [self.master, *self.replicas]]):
                servers[name] |= limit
        if self.sentinels:
            servers["n1"] |= {"sentinels": self.sentinels, "down_after": FAILURE_TIMEOUT}
        return servers

    def lock(self):
        lock = {"ttl": f"{self.pick([3, 15, 15, 15]) * ROUND_MS}ms", "request_timeout": "300ms"}
        if self.plot == self.wait_after_retry:
            return lock | {"protocol": WAIT_PROTOCOL, "retry": "100ms", "ttl": f"{15 * ROUND_MS}ms"}

        lock["watchdog"] = self.chance(0.3)
        if self.topology == "redlock":
            lock |= {"algorithm": "redlock", "durable_nodes": True}
        if self.replicas and self.master == "n1" and self.chance(0.12):
            lock["replicas"] = 1
        return lock

    def clients(self):
        def turn(start, work, **acquire):
            return [{"sleep": start}, {"acquire": KEY, **acquire}, {"work": work}, {"release": KEY}]

        first = self.pick([0, 1]) if self.plot == self.no_plot else 1
        retries = {"wait": "250ms"} if self.plot == self.wait_after_retry else {}
        probes = {name: turn(self.time(number, 2), "100ms") for number, name in enumerate(PROBES, 1)}
        if self.topology == "name":  # This probe connects before the name moves.
            probes[PROBES[2]][:0] = [{"acquire": "warm-up"}, {"release": "warm-up"}]
        return {"A": turn(self.time(first), self.span(first, len(PROBES) + 1), **retries)} | probes

    def groups(self):
        """Returns a split in which n1 is on the smaller side, usually with A."""
        hosts = ["A", *self.nodes, *PROBES]
        side = [one for one in hosts[:-1] if one == "n1" or self.chance(0.7 if one == "A" else 0.25)]
        return [side, [one for one in hosts if one not in side]]

    def add_random_fault(self):
        first = self.pick([0, 1, 1, 2, 3])
        length = self.span(first, first + self.pick([1, 2, 3]))
        on_link = MAY_BE_IDLE | ({"for": length} if self.chance(0.7) else {})
        node = self.pick(["n1", self.pick(self.nodes)])
        peers = [one for one in self.nodes if one != node] if self.replicas else []
        link = [self.pick(["A", *peers]), node]
        mode = self.pick(["hold", "hold", "refuse"])

        match self.weighted(FAULTS):
            case "split":
                self.add(first, {"partition": self.groups(), "mode": mode}, on_link)
            case "partition":
                self.add(first, {"partition": link, "mode": mode}, on_link)
            case "one-way":
                self.add(first, {"partition": link, "direction": self.pick(["to_server", "to_client"])}, on_link)
            case "delay":
                self.add(first, {"delay": link, "by": self.pick(["20ms", f"{ROUND_MS}ms"])}, on_link)
            case "crash":
                self.add(first, {"crash": node}, self.pick([{}, {"restart_after": "10ms"}, {"restart_after": length}]))
            case "pause":
                self.add(first, {"pause": self.pick([node, node, "A"]), "for": length}, MAY_BE_IDLE)
            case "clock":
                self.add(first, {"clock": node, "step": f"{self.pick('++-')}{self.pick([2, 5, 40]) * ROUND_MS}ms"})
            case "lost reply":
                self.add(first, {"drop_reply": [self.pick(["A", PROBES[first]]), "n1"], "reset": self.chance(0.5)}, MAY_BE_IDLE)

    def scenario(self):
        self.plot()
        for _ in range(self.pick([1, 2, 3] if self.plot == self.no_plot else [0, 0, 0, 1, 1, 2])):
            self.add_random_fault()

        cluster = {"cluster": {"node_timeout": FAILURE_TIMEOUT}} if self.topology == "cluster" else {}
        return {
            "name": self.name,
            "worlds": ["sim", "live"],
            "servers": self.servers(),
            **cluster,
            "lock": self.lock(),
            "abort_on_loss": True,
            "clients": self.clients(),
            "faults": self.faults,
            "until": self.time(len(PROBES) + 1, 2),
        }
