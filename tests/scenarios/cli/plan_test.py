"""Every lock gets the whole plan of `holdfast test`, or an error. Usage: plan_test.py HOLDFAST"""

import json
import unittest

from project import Project


def test(project, lock, *options, status=0, **keys):
    project.write("lock.json", {"servers": {"n1": {}}, "lock": {"ttl": "2s"} | lock} | keys)
    return project.holdfast("test lock.json", *options, status=status)


def staggered(count):
    """Returns clients that never race, and so hide a bug."""
    turn = [{"acquire": "job", "wait": "5s"}, {"work": "100ms"}, {"release": "job"}]
    return {f"w{i}": [{"sleep": f"{20 * i}ms"}, *turn] for i in range(count)}


class FullPlan(Project):
    def test_servers_may_have_the_names_of_clients(self):
        runs = []
        for names in (["n1", "n2", "n3"], ["A", "B", "C"]):
            output = test(self, {"algorithm": "redlock", "nodes": names}, servers=dict.fromkeys(names, {}))
            runs.append(json.loads(self.read("reports-out/test/findings.json"))["searches"][0]["runs"])
        self.assertIn("renames A to server-A", output)
        self.assertEqual(runs[0], runs[1])

    def test_bug_is_found_and_replayed_on_renamed_hosts(self):
        servers = {"A": {"sentinels": ["B", "N", "Z"]}, "A2": {"replica_of": "A"}}
        test(self, {"protocol": "get-then-del"}, "--fail-fast", status=1, servers=servers, clients=staggered(2))
        self.holdfast("run lock.findings", status=1)

    def test_race_of_a_large_semaphore_is_found(self):
        for permits, keys in ((10, {}), (10, {"clients": staggered(11)}), (9, {})):
            self.setUp()
            lock = {"protocol": "semaphore-count-then-add", "permits": permits}
            self.assertIn("BUG", test(self, lock, "--fail-fast", status=1, **keys))

    def test_lock_beyond_a_limit_is_an_error(self):
        self.assertIn("at most 10", test(self, {"protocol": "semaphore-count-then-add", "permits": 11}, status=2))
        self.assertIn("from 10ms", test(self, {"protocol": "set-nx-px", "ttl": "9ms"}, status=2))

    def test_client_with_another_driver_does_not_reduce_the_plan(self):
        clients = staggered(2)
        clients["w1"] = {"lock": {"driver": "redis-py"}, "steps": clients["w1"]}
        self.assertIn("BUG", test(self, {"protocol": "get-then-del"}, "--fail-fast", status=1, clients=clients))


class LeakedPermits(Project):
    def semaphore(self, script, remove, permits, status):
        protocol = {"holdfast-protocol": 1, "name": "semaphore", "claim": "deadline",
                    "acquire": [{"script": script, "args": ["$token", "$permits", "$lease_ms"], "expect": 1}],
                    "release": [{"send": [remove, "$key", "$token"]}]}
        return test(self, {"protocol": protocol, "permits": permits}, "--faults=crash", status=status)

    def test_waiter_that_renews_dead_permits_is_blamed(self):
        for count, add, remove, permits in (("SCARD", "'SADD', KEYS[1], ARGV[1]", "SREM", 4),
                                            ("HLEN", "'HSET', KEYS[1], ARGV[1], 1", "HDEL", 10)):
            self.setUp()
            output = self.semaphore(f"""
                local got = redis.call('{count}', KEYS[1]) < tonumber(ARGV[2]) and redis.call({add})
                redis.call('PEXPIRE', KEYS[1], ARGV[3])
                return got""", remove, permits, status=1)
            self.assertIn("extended-by-non-owner-in-acquire", output)
            self.assertIn("PEXPIRE", output)

    def test_waiter_may_renew_the_key_if_each_permit_expires(self):
        self.semaphore("""
            local time = redis.call('TIME')
            local now = time[1] * 1000 + math.floor(time[2] / 1000)
            redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now)
            local got = redis.call('ZCARD', KEYS[1]) < tonumber(ARGV[2])
                and redis.call('ZADD', KEYS[1], now + ARGV[3], ARGV[1])
            redis.call('PEXPIRE', KEYS[1], ARGV[3])
            return got""", "ZREM", 10, status=0)


if __name__ == "__main__":
    unittest.main()
