"""A Redlock that asks all masters at once.

The mistake ("broken": true): a failed attempt cleans up only the masters that replied OK. A master whose reply was
lost has the key too. If that happens on a majority, nobody gets the lock until those keys expire.
The correct twin cleans up all masters.
"""

import contextlib
import random
import threading
import time
import uuid

import redis

from holdfast_driver import Description, Lease

TIMEOUT = 0.1  # Seconds for one reply. Redlock needs a timeout far below the TTL.
VALID_FRACTION = 0.99  # The rest of the TTL allows for clock drift.

DELETE_IF_OWN = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"


class Attempt:
    """One attempt to get the lock. Each has its own token, so a late clean-up cannot delete a later attempt's key."""

    def __init__(self, masters, key, ttl, broken):
        self.masters, self.key, self.ttl, self.broken = masters, key, ttl, broken
        self.quorum = len(masters) // 2 + 1
        self.token = uuid.uuid4().hex
        self.valid_until = time.monotonic() + ttl * VALID_FRACTION

    def remaining(self):
        return max(0, self.valid_until - time.monotonic())

    def lock_on(self, master):
        try:
            return bool(master.set(self.key, self.token, nx=True, px=round(self.ttl * 1000)))
        except redis.RedisError:
            return False

    def unlock_on(self, master):
        """Delete the attempt's key. Try twice, so that a reset connection does not leave the key to expire."""
        for _ in range(2):
            with contextlib.suppress(redis.RedisError):
                master.eval(DELETE_IF_OWN, 1, self.key, self.token)
                return

    def in_parallel(self, action, masters):
        results = [None] * len(masters)

        def call(index):
            results[index] = action(masters[index])

        threads = [threading.Thread(target=call, args=[index]) for index in range(len(masters))]
        try:
            for thread in threads:
                thread.start()
        finally:
            for thread in threads:
                if thread.ident:
                    thread.join()
        return results

    def run(self):
        votes = self.in_parallel(self.lock_on, self.masters)
        granted = [master for master, vote in zip(self.masters, votes) if vote]
        if len(granted) >= self.quorum and self.remaining() > 0:
            return True
        self.in_parallel(self.unlock_on, granted if self.broken else self.masters)
        return False

    def release(self):
        self.in_parallel(self.unlock_on, self.masters)


def connect(config):
    masters = [redis.Redis(node["host"], node["port"], socket_timeout=TIMEOUT, retry=None) for node in config.nodes]

    def acquire(request):
        deadline = time.monotonic() + request.wait
        while True:
            attempt = Attempt(masters, request.key, request.ttl, config.options.get("broken", False))
            try:
                if attempt.run():
                    return Lease(release=attempt.release, remaining=attempt.remaining)
            except BaseException:  # The caller has cancelled the acquire.
                attempt.release()
                raise
            if time.monotonic() >= deadline:
                return None
            time.sleep(config.retry * random.uniform(0.5, 1.5))  # Callers that split the vote must not meet again.

    return acquire


def describe(config):
    return Description(claim="deadline", wait="limited", multiple_nodes=True, options={"broken": bool})
