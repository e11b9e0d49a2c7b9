"""redis.lock.Lock of redis-py under faults of the served nodes."""

import os
import time
import unittest

import redis
from redis.exceptions import LockNotOwnedError, ReadOnlyError, ResponseError
from redis.exceptions import ConnectionError as Disconnected
from redis.exceptions import TimeoutError as TimedOut

control = redis.Redis(unix_socket_path=os.environ["CONTROL"], decode_responses=True)


def inject(command):
    control.execute_command(*command.split())


class LockUnderFaultsTest(unittest.TestCase):
    def setUp(self):
        self.first = redis.Redis(socket_timeout=0.3)
        self.second = redis.Redis()
        self.addCleanup(self.first.close)
        self.addCleanup(self.second.close)
        self.name = "jobs/" + self._testMethodName

    def held_by_first(self):
        lock = self.first.lock(self.name, timeout=60)
        self.assertTrue(lock.acquire(blocking=False))
        return lock

    def assert_second_owner(self, lock):
        rival = self.second.lock(self.name, timeout=60)
        self.assertTrue(rival.acquire(blocking=False))
        self.assertFalse(lock.owned())
        with self.assertRaises(LockNotOwnedError):
            lock.extend(1)
        with self.assertRaises(LockNotOwnedError):
            lock.release()
        rival.release()

    def test_has_two_owners_when_the_servers_clock_jumps(self):
        lock = self.held_by_first()
        inject("clock n1 +61s")
        self.assert_second_owner(lock)

    def test_has_two_owners_when_its_key_is_evicted(self):
        lock = self.held_by_first()
        inject("evict n1 " + self.name)
        self.assert_second_owner(lock)

    def test_has_two_owners_when_the_server_restarts_empty(self):
        lock = self.held_by_first()
        inject("restart n1")
        self.second.ping()
        self.assert_second_owner(lock)

    def test_has_two_owners_after_a_failover_that_lost_its_key(self):
        inject("hold n1r")
        lock = self.held_by_first()
        inject("failover n1 n1r")
        self.assert_second_owner(lock)
        inject("failover n1r n1")

    def test_has_one_owner_without_faults(self):
        lock = self.held_by_first()
        self.assertFalse(self.second.lock(self.name, timeout=60).acquire(blocking=False))
        self.assertTrue(lock.owned())
        lock.release()

    def test_acquire_times_out_on_a_paused_server(self):
        inject("pause n1 600ms")
        with self.assertRaises(TimedOut):
            self.first.lock(self.name, timeout=60).acquire(blocking=False)
        self.assertIsNotNone(self.second.get(self.name))  # The SET was still executed.

    def test_acquire_fails_on_a_crashed_server(self):
        inject("crash n1 restart-after 200ms")
        with self.assertRaises(Disconnected):
            self.first.lock(self.name, timeout=60).acquire(blocking=False)
        time.sleep(0.5)
        self.held_by_first().release()

    def test_is_refused_with_the_servers_error(self):
        self.addCleanup(inject, "heal n1")
        control.execute_command("error", "n1", "OOM command not allowed")
        with self.assertRaisesRegex(ResponseError, "OOM command not allowed"):
            self.held_by_first()
        replica = redis.Redis(port=6380)
        self.addCleanup(replica.close)
        with self.assertRaises(ReadOnlyError):
            replica.lock(self.name, timeout=60).acquire(blocking=False)


if __name__ == "__main__":
    unittest.main()
