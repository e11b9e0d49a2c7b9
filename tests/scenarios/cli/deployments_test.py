#!/usr/bin/env python3
"""Server versions, the network and host names, in simulated and in live runs."""

import json
import re
import signal
import time
import unittest
from pathlib import Path

from project import Project

SCENARIOS = Path(__file__).resolve().parents[1]
REPLICATED = {"servers": {"n1": {}, "r1": {"replica_of": "n1"}}}
LONG_LEASE = {"lock": {"ttl": "60s", "watchdog": False, "request_timeout": "300ms"}}


def turn(start, work):
    return [{"sleep": start}, {"acquire": "job"}, {"work": work}, {"release": "job"}]


# It never uses a server that was down at its start. With `stays`, it also keeps the first address of the host name.
DRIVER = """
import socket, redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from holdfast_driver import Lease

def connect(config):
    node = config.nodes[0]
    host = socket.gethostbyname(node["host"]) if config.options.get("stays") else node["host"]
    client = redis.Redis(host, node["port"], retry=Retry(NoBackoff(), 0))
    try:
        usable = client.ping()
    except redis.RedisError:
        usable = False

    def acquire(request):
        client.connection_pool.disconnect()
        lock = client.lock(request.key, timeout=request.ttl)
        return Lease(release=lock.release) if usable and lock.acquire(blocking=False) else None

    return acquire
"""


class Scenarios(Project):
    def run_file(self, scenario, *options, status=0):
        self.write("lock.py", DRIVER)
        self.write("case.json", scenario)
        return self.holdfast("run case.json --allow-exec", *options, status=status)

    def overlaps(self, file, *options):
        """Returns in how many of 100 seeds a scenario has two holders. It must have them in fewer than all."""
        output = self.holdfast("run --seeds 100 --set expect={} --set requires=[]", file, *options, status=1)
        return int(re.search(r"mutual-exclusion.*? in (\d+) of 100", output)[1])


class Simulated(Scenarios):
    def test_replica_usually_reads_what_arrived_before_a_reset(self):
        # Redis 7.0.15 lost the key in 2 of 14 runs: if it first tries to send an ACK, it closes the link unread.
        self.write("case.json", REPLICATED | LONG_LEASE | {
            "clients": {"A": turn("1s", "4s"), "B": turn("4s", "100ms")},
            "faults": [{"pause": "r1", "at": "500ms", "for": "2s"},
                       {"partition": ["n1", "r1"], "mode": "refuse", "at": "1700ms"},
                       {"promote": "r1", "at": "3300ms"}]})
        self.assertLess(self.overlaps("case.json"), 30)

    def test_buffered_link_needs_no_retransmission(self):
        file = SCENARIOS / "regressions/links/healed-link-waits-for-retransmission.json"
        self.assertGreater(self.overlaps(file), 50)
        self.holdfast("run --seeds 100 --set expect={} --set faults.0.mode=buffer", file)

    def test_explanation_names_the_retransmission(self):
        output = self.holdfast("run --seeds 1 --explain", SCENARIOS / "regressions/links/healed-link-waits-for-retransmission.json")
        self.assertIn("the link healed at 9.000 s, but TCP's next retransmission", " ".join(output.split()))

    def test_redis_7_0_has_its_own_rules(self):
        for file in "redis-server/wait-ignores-reads.json", "valkey-server/replica-keeps-open-slot.json":
            self.holdfast("run --seeds 20 --set expect={} --set servers.n1.version=7.0", SCENARIOS / "servers" / file)

    def test_default_version_has_the_newer_rule_for_wait(self):
        scenario = json.loads((SCENARIOS / "servers/redis-server/wait-ignores-reads.json").read_text().split("\n", 1)[1])
        del scenario["servers"]["n1"]["version"]
        self.run_file(scenario, "--seeds", "20")

    def test_driver_looks_up_the_moved_name(self):
        scenario = REPLICATED | {
            "lock": {"driver": "lock.py", "ttl": "10s"}, "seeds": 2,
            "clients": {"A": turn("3s", "3s"), "B": turn("2s", "100ms")},
            "faults": [{"promote": "r1", "at": "1s", "name_moves_after": "500ms"},
                       {"crash": "B", "at": "1s", "restart_after": "1s"}]}
        self.run_file(scenario | {"requires": ["A acquired", "B never acquired"]})
        scenario["lock"]["options"] = {"stays": True}
        self.run_file(scenario | {"expect": "two holders"})


class Live(Scenarios):
    def test_fault_at_the_start_precedes_connect(self):
        self.run_file({
            "servers": {"n1": {}}, "lock": {"driver": "lock.py", "ttl": "2s"}, "seeds": 1,
            "clients": {"A": turn("1500ms", "1ms"), "B": turn("0s", "1ms")},
            "faults": [{"partition": ["A", "n1"], "mode": "refuse", "at": "0s", "for": "1s"}],
            "requires": ["A never acquired", "B acquired"]}, "--world", "both")

    def test_replay_names_the_installed_version(self):
        output = self.run_file({
            "servers": {"n1": {}}, "lock": {"ttl": "1s", "watchdog": False}, "seeds": 1,
            "clients": {"A": turn("0s", "2s"), "B": turn("1300ms", "100ms")}}, "--world", "both", status=1)
        self.assertRegex(output, r"replay: .*--set servers\.n1\.version=")

    def test_late_run_is_marked(self):
        self.write("case.json", LONG_LEASE | {
            "servers": {"n1": {}}, "clients": {"A": turn("0s", "3s")},
            "faults": [{"evict": "n1", "key": "other", "every": "50ms"}]})
        with self.start("run", "case.json", "--world", "live") as run:
            while run.poll() is None:  # The runner gets a processor for only half of the time.
                for number in signal.SIGSTOP, signal.SIGCONT:
                    run.send_signal(number)
                    time.sleep(0.4)
            self.assertIn("(machine too busy)", run.stdout.read())


unittest.main()
