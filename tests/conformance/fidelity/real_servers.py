"""Turns a generated scenario into an application, in which real Redis servers run in simulated time.

Each client becomes a process of client.cc, which has the same lock core as the scenario's clients.
"""

from generate import KEY, milliseconds

# The servers get this long to start. Their first sync waits for repl-diskless-sync-delay, which is 5 s.
WARM_UP_MS = 8000
SLOTS = 16384
# The files survive a restart, as on a real host.
START = 'cd $DATA; [ -f conf ] || { echo "$CONF" >conf; echo "$NODES" >nodes.conf; }; exec "$0" ./conf "$@"'


def can_translate(scenario):
    """Holdfast cannot administer a service, and client.cc has only the built-in lock."""
    commands = {"promote", "failover", "migrate_to", "orderly", "restart", "drop_reply"}
    return "protocol" not in scenario["lock"] and not any(commands & fault.keys() for fault in scenario["faults"])


def after_warm_up(time):
    return f"{milliseconds(time) + WARM_UP_MS}ms"


class Translation:
    def __init__(self, scenario):
        self.scenario, self.servers = scenario, scenario["servers"]
        self.masters = [name for name, server in self.servers.items() if "replica_of" not in server]
        self.sentinels = self.servers["n1"].get("sentinels", [])
        self.hosts = [*self.servers, *self.sentinels]

    def address(self, host):
        """The runtime numbers the services in order, after its name server and the unused simulated server."""
        return f"198.18.0.{self.hosts.index(host) + 3}"

    def id(self, host):
        return f"{self.hosts.index(host) + 1:040x}"

    def server_settings(self, server):
        persistence = server["persistence"]
        if persistence != "rdb":
            yield 'save ""'
        if persistence == "none":  # Otherwise a full sync would leave a file, which a restart loads.
            yield "rdb-del-sync-files yes"
        if persistence.startswith("aof_"):
            yield from ("appendonly yes", "appendfsync " + persistence.removeprefix("aof_"))
        if "min_replicas_to_write" in server:
            yield f"min-replicas-to-write {server['min_replicas_to_write']}"
            yield f"min-replicas-max-lag {milliseconds(server['min_replicas_max_lag']) // 1000}"

        if cluster := self.scenario.get("cluster"):
            yield from ("cluster-enabled yes", "cluster-allow-replica-migration no")
            yield f"cluster-node-timeout {milliseconds(cluster['node_timeout'])}"
        elif "replica_of" in server:
            yield f"replicaof {self.address(server['replica_of'])} 6379"

    def sentinel_settings(self):
        yield f"sentinel monitor n1 {self.address('n1')} 6379 {len(self.sentinels) // 2 + 1}"
        yield f"sentinel down-after-milliseconds n1 {milliseconds(self.servers['n1']['down_after'])}"
        for name in self.servers:
            if name not in self.masters:
                yield f"sentinel known-replica n1 {self.address(name)} 6379"

    def cluster_nodes(self, myself):
        """Yields the lines of nodes.conf, as a node of a running Cluster would have saved them."""
        for name, server in self.servers.items():
            master = server.get("replica_of")
            shard, shards = self.masters.index(master or name), len(self.masters)
            role = f"slave {self.id(master)}" if master else "master -"
            slots = "" if master else f" {SLOTS * shard // shards}-{SLOTS * (shard + 1) // shards - 1}"
            flags = "myself," if name == myself else ""
            yield f"{self.id(name)} {self.address(name)}:6379@16379 {flags}{role} 0 0 {shard + 1} connected{slots}"
        yield f"vars currentEpoch {len(self.servers)} lastVoteEpoch 0"

    def service(self, host, program):
        is_sentinel = host in self.sentinels
        settings = self.sentinel_settings() if is_sentinel else self.server_settings(self.servers[host])
        nodes = self.cluster_nodes(host) if "cluster" in self.scenario else []
        return {"command": ["sh", "-c", START, program, *(["--sentinel"] if is_sentinel else [])],
                "env": {"CONF": "\n".join(["protected-mode no", *settings]), "NODES": "\n".join(nodes)}}

    def lock_nodes(self):
        if self.sentinels:
            return [f"sentinel://{','.join(map(self.address, self.sentinels))}/n1"]
        if "cluster" in self.scenario:
            return [f"cluster://{','.join(map(self.address, self.servers))}"]
        return [self.address(master) for master in self.masters]

    def client(self, steps, program):
        lock = self.scenario["lock"]
        sleep, _, work, _ = steps
        times = map(milliseconds, (after_warm_up(sleep["sleep"]), work["work"], lock["ttl"], lock["request_timeout"]))
        numbers = [*times, int(lock["watchdog"]), lock.get("replicas", 0)]
        return {"command": [program, KEY, *map(str, numbers), *self.lock_nodes()]}

    def application(self, server_program, client_program):
        return {
            "servers": {"unused": {}},
            "services": {host: self.service(host, server_program) for host in self.hosts},
            "clients": {name: self.client(steps, client_program) for name, steps in self.scenario["clients"].items()},
            "app": {"begin": "^acquired", "end": "^left"},
            "faults": [fault | {"at": after_warm_up(fault["at"])} for fault in self.scenario["faults"]],
            "until": after_warm_up(self.scenario["until"]),
        }
