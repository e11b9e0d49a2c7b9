"""Draws lock files, and reads from a lock file what the attacks need to know."""

import binascii
import random
import re
from pathlib import Path

WATCHDOG_DRIVER = Path(__file__).resolve().parent / "watchdog/driver.py"

# The last digit of a file's number selects its kind, so any ten files in a row cover all kinds.
KINDS = ["one server", "replicas", "sentinel", "cluster", "redlock",
         "semaphore", "replicas", "sentinel", "protocol", "driver"]
PROTOCOLS = ["set-nx-px", "set-nx-px", "bare-del", "get-then-del", "get-then-expire", "setnx-expire",
             "constant-value", "one-token-for-retries", "pxat-client-clock"]
QUORUM_PROTOCOLS = ["redlock-unchecked", "redlock-wall-clock"]
PROTOCOLS_WITH_STEPS = ["get-then-del", "get-then-expire", "setnx-expire", "semaphore-count-then-add"]
# The tests name files by their numbers, so a file must keep its content. New settings begin at a new number.
# From the first number on, files also have other numbers of Sentinels and replicas, and other quorums. From the second
# on, a timeout can be a fraction of the TTL.
FIRST_VARIED, FIRST_WITH_SHORT_TIMEOUTS = 6000, 9000
UNITS = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600, "d": 86400}


def duration(seconds):
    return f"{round(seconds * 1e6)}us"


def parse_duration(text, ttl=None):
    number, unit = re.fullmatch(r"([\d.]+)([a-z]+)", text).groups()
    return float(number) * (ttl if unit == "ttl" else UNITS[unit])


def draw_servers(rng, topology):
    """Returns the keys `servers` and `cluster` of a lock file."""
    count = {"cluster": 3, "redlock": rng.choice([3, 3, 5])}.get(topology, 1)
    disk = {"persistence": rng.choice(["none", "rdb", "aof_no", "aof_everysec", "aof_always", "aof_always"])}
    servers = {f"n{i + 1}": dict(disk) for i in range(count)}
    if topology in ("one server", "redlock"):
        return {"servers": servers}

    master = master_of_key(list(servers))
    for i in range(rng.choice([1, 2])):
        servers[f"r{i + 1}"] = disk | {"replica_of": master}
    if rng.random() < 0.25:
        servers[master] |= {"min_replicas_to_write": 1, "min_replicas_max_lag": rng.choice(["2s", "10s"])}

    timeout = rng.choice(["1s", "2s", "5s"])
    if topology == "cluster":
        return {"servers": servers, "cluster": {"node_timeout": timeout}}
    if topology == "sentinel":
        servers[master] |= {"sentinels": 3, "down_after": timeout}
    return {"servers": servers}


def draw_built_in(rng, topology, servers):
    lock = {"watchdog": rng.random() < 0.6, "fencing": rng.random() < 0.5}
    if lock["fencing"]:
        lock["fencing_clock"] = rng.random() < 0.6
    if rng.random() < 0.3:
        lock["wake"] = "poll"
    if topology == "redlock" or (rng.random() < 0.2 and topology != "cluster"):
        lock["durable_nodes"] = rng.random() < 0.4
    if topology == "redlock":
        lock |= {"algorithm": "redlock", "repair": rng.random() < 0.7}

    replicas = sum("replica_of" in server for server in servers.values())
    if replicas and rng.random() < 0.6:
        lock["replicas"] = rng.randint(1, replicas)
        if lock["watchdog"]:
            lock["confirm_renewals"] = rng.random() < 0.6
    return lock


def vary(rng, file):
    """Adds rarer settings to a lock file: redis-py with replicas, more replicas, and other Sentinels."""
    if file["lock"].get("driver") == "redis-py":
        file |= draw_servers(rng, rng.choice(["one server", "replicas", "sentinel", "sentinel"]))
    servers = file["servers"]
    if "r1" not in servers:
        return

    master = servers["r1"]["replica_of"]
    if "r2" in servers and rng.random() < 0.3:
        servers["r3"] = dict(servers["r1"])
    if "cluster" in file and rng.random() < 0.5:
        others = [name for name in ("n1", "n2", "n3") if name != master]
        servers |= {f"{name}r": servers["r1"] | {"replica_of": name} for name in others}
    if "sentinels" in servers[master]:
        count, quorum = rng.choice([(1, 1), (3, 1), (3, 2), (3, 2), (3, 3), (5, 2), (5, 3)])
        servers[master] |= {"sentinels": count, "quorum": quorum, "failover_timeout": rng.choice(["10s", "180s"])}


def shorten_timeouts(rng, file, ttl):
    """Lets a failover begin, or a request time out, well within one TTL."""
    detection = duration(ttl * rng.choice([0.15, 0.3, 0.5, 0.75]))
    if rng.random() < 0.75:
        if "cluster" in file:
            file["cluster"]["node_timeout"] = detection
        for server in file["servers"].values():
            if "sentinels" in server:
                server["down_after"] = detection
    if "driver" not in file["lock"] and rng.random() < 0.4:
        file["lock"]["request_timeout"] = duration(ttl * rng.choice([0.02, 0.05, 0.1, 0.3]))


def draw_lock_file(number):
    """Returns the lock file with this number. The same number always gives the same file."""
    rng = random.Random(number)
    kind = KINDS[number % len(KINDS)]
    topology = rng.choice({"semaphore": ["one server", "replicas"], "driver": ["one server"],
                           "protocol": ["one server", "replicas", "sentinel", "cluster", "redlock"]}.get(kind, [kind]))
    file = draw_servers(rng, topology)

    ttl = rng.choice([2, 3, 5, 10, 30])
    if kind == "driver":
        renews = number // len(KINDS) % 2 == 1
        lock = {"driver": str(WATCHDOG_DRIVER) if renews else "redis-py", "watchdog": renews}
    elif kind == "semaphore":
        protocol = rng.choice(["semaphore"] * 3 + ["semaphore-count-then-add"])
        lock = {"protocol": protocol, "permits": rng.choice([2, 3])}
    elif kind == "protocol":
        lock = {"protocol": rng.choice(QUORUM_PROTOCOLS if topology == "redlock" else PROTOCOLS)}
        if lock["protocol"] == "get-then-expire":
            ttl, lock["watchdog"] = 30, True  # The protocol prescribes both.
    else:
        lock = draw_built_in(rng, topology, file["servers"])

    # At most 100 attempts per TTL keep the runs cheap.
    retry = rng.choice([retry for retry in (0.05, 0.1, 0.2, 0.3, 0.5, 1) if ttl / 100 <= retry <= ttl / 5])
    work = ttl * rng.choice([0.2, 0.5, 0.9, 1.5, 3] if lock.get("watchdog") else [0.1, 0.3, 0.5, 0.7, 0.9])
    lock |= {"ttl": f"{ttl}s", "retry": f"{retry:g}s"}
    file |= {"lock": lock, "work": f"{work:g}s", "abort_on_loss": rng.random() < 0.5}
    if number >= FIRST_VARIED:
        vary(random.Random(f"vary {number}"), file)
    if number >= FIRST_WITH_SHORT_TIMEOUTS:
        shorten_timeouts(random.Random(f"timeouts {number}"), file, ttl)
    return file


def master_of_key(masters, key="job"):
    """Returns the master of a Cluster that has the slot of a key."""
    slots = 16384
    return masters[binascii.crc_hqx(key.encode(), 0) % slots * len(masters) // slots]


class Lock:
    """The facts about a lock file. All times are in seconds."""

    def __init__(self, file, work):
        settings, servers = file["lock"], file["servers"]
        self.work = work
        self.aborts_on_loss = file.get("abort_on_loss", False)
        self.ttl = parse_duration(settings.get("ttl", "30s"))
        self.retry = parse_duration(settings.get("retry", "200ms"), self.ttl)
        self.is_driver = "driver" in settings
        self.is_built_in = not self.is_driver and "protocol" not in settings
        self.has_steps = settings.get("protocol") in PROTOCOLS_WITH_STEPS
        self.watchdog = settings.get("watchdog", self.is_built_in)
        self.permits = settings.get("permits", 1)
        self.has_tokens = settings.get("fencing", False)
        self.resource = next(iter(file.get("guarded", {}).values()), {"fencing": self.has_tokens})

        masters = [name for name in servers if "replica_of" not in servers[name]]
        self.masters = [master_of_key(masters)] if "cluster" in file else settings.get("nodes", masters)
        self.replicas = [name for name in servers if servers[name].get("replica_of") == self.masters[0]]
        self.other_shards = [name for name in masters if name not in self.masters] if "cluster" in file else []
        self.minority = (len(self.masters) - 1) // 2

        master = servers[self.masters[0]]
        self.saves_data = all(server.get("persistence", "none") != "none" for server in servers.values())
        self.sentinels = master.get("sentinels", [])  # The first runs on the master's machine.
        if isinstance(self.sentinels, int):
            self.sentinels = [f"s{i + 1}" for i in range(self.sentinels)]
        self.hosts = [*servers, *self.sentinels]
        self.fails_over = bool(self.sentinels) or "cluster" in file

        # How long the servers take to notice a dead master, and to repeat an election that has failed.
        self.detection = self.next_election = 0
        if self.sentinels:
            self.detection = parse_duration(master.get("down_after", "30s"), self.ttl)
            self.next_election = 2 * parse_duration(master.get("failover_timeout", "180s"), self.ttl)
        if "cluster" in file:
            self.detection = parse_duration(file["cluster"].get("node_timeout", "15s"), self.ttl)
            self.next_election = max(4 * self.detection, 4)

        # Repairs come after the failover, which takes up to 10 s, and after the hold that the fault has hit.
        self.repair_time = self.detection + 10 + work + self.ttl

        # These only aim the attacks. They are the defaults of format.md, or the constants of WATCHDOG_DRIVER.
        self.renewal_period = self.ttl / 3
        self.timeout = min(self.ttl / 5, 2) if len(self.masters) == 1 else min(self.ttl / 20, 0.25)
        if "request_timeout" in settings:
            self.timeout = parse_duration(settings["request_timeout"], self.ttl)
        if settings.get("driver") == str(WATCHDOG_DRIVER):
            self.renewal_period, self.timeout = self.ttl / 4, 0.25
