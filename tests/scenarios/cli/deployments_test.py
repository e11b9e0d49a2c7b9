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
import socket, time, redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from holdfast_driver import Description, Lease

def describe(config):
    return Description(options={"stays": bool})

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
        try:
            return Lease(release=lock.release) if usable and lock.acquire(blocking=False) else None
        except redis.ReadOnlyError:
            time.sleep(request.wait)
            return None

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
        run = "run --seeds 20 --set servers.n1.version=7.0"
        self.holdfast(run, "--set=expect={}", "--set=min_checked=0", SCENARIOS / "servers/redis-server/wait-ignores-reads.json")
        self.holdfast(run, '--set=expect="a lease without its key"', SCENARIOS / "servers/valkey-server/replica-keeps-open-slot.json")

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
        self.assertIn("Stop or demote it", self.run_file(scenario, status=1))

        # The client that stays is refused for ever, and the other one is not affected.
        scenario["faults"][0]["old_master_demoted_after"] = "0s"
        scenario["clients"]["A"] = [{"sleep": "8s"}, {"acquire": "job", "wait": "60s"}]
        self.assertRegex(self.run_file(scenario, status=1), r"(?s)a stuck lock.*looks the name up again")

    def test_repair_does_not_take_the_result_of_its_renewal(self):
        output = self.run_file({
            "servers": {"n1": {}, "n2": {}, "n3": {}}, "seeds": 50,
            "lock": {"algorithm": "redlock", "ttl": "2s", "watchdog": False},
            "clients": {"A": [{"acquire": "job"}, {"work": "500ms"}, {"extend": "job"}, {"release": "job"}]},
            "faults": [{"flush": "n1", "at": "100ms"},
                       {"flush": "n3", "on": {"client": "A", "point": "before_renew"}, "after": "400us"}]}, status=1)
        self.assertNotIn("false-renewal", output)

    def test_demoted_master_explains_no_later_loss(self):
        output = self.run_file(REPLICATED | LONG_LEASE | {
            "clients": {"A": turn("60s", "5s"), "B": turn("62s", "1s")}, "seeds": 2,
            "faults": [{"promote": "r1", "at": "1s", "name_moves_after": "0s", "old_master_demoted_after": "0s"},
                       {"evict": "r1", "key": "job", "at": "61s"}]}, status=1)
        self.assertIn("design limit (eviction)", output)

    def test_later_promotion_keeps_the_name(self):
        self.run_file(LONG_LEASE | {
            "servers": REPLICATED["servers"] | {"r2": {"replica_of": "n1"}}, "seeds": 2,
            "clients": {"A": turn("30s", "1s")}, "requires": ["A acquired"],
            "faults": [{"promote": "r1", "at": "1s", "name_moves_after": "10s", "old_master_demoted_after": "0s"},
                       {"promote": "r2", "at": "3s", "name_moves_after": "1s", "old_master_demoted_after": "0s"}]})

    def test_holder_with_an_idle_connection_is_told(self):
        self.run_file(REPLICATED | {
            "lock": {"ttl": "300s", "watchdog": False}, "abort_on_loss": True, "seeds": 2, "until": "400s",
            "clients": {"A": turn("2s", "200s"), "B": turn("100s", "1s")},
            "faults": [{"flush": "n1", "at": "69s"}, {"crash": "n1", "at": "70s"},
                       {"promote": "r1", "at": "71s", "name_moves_after": "1s"}],
            "requires": ["A lost", "B acquired"], "expect": {"key-lost": "violated"}})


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
