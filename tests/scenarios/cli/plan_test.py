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
        for permits, keys in ((10, {}), (10, {"clients": staggered(11)}), (15, {})):
            self.setUp()
            lock = {"protocol": "semaphore-count-then-add", "permits": permits}
            self.assertIn("BUG", test(self, lock, "--fail-fast", status=1, **keys))

    def test_lock_beyond_a_limit_is_an_error(self):
        self.assertIn("at most 15", test(self, {"protocol": "semaphore-count-then-add", "permits": 16}, status=2))
        self.assertIn("at least 10ms", test(self, {"protocol": "set-nx-px", "ttl": "9ms"}, status=2))

    def test_client_with_another_driver_does_not_reduce_the_plan(self):
        clients = staggered(2)
        clients["w1"] = {"lock": {"driver": "redis-py"}, "steps": clients["w1"]}
        self.assertIn("BUG", test(self, {"protocol": "get-then-del"}, "--fail-fast", status=1, clients=clients))


if __name__ == "__main__":
    unittest.main()
