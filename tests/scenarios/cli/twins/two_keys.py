"""A lock with two keys. A caller takes the gate KEY:gate, then takes KEY, and then gives the gate back.

An operator can set the gate to keep new callers out while the current holder finishes.

The mistake ("broken": true): a try that finds KEY taken returns early, and keeps the gate. After the holder's release,
nobody gets the lock until the gate expires. One holder and one waiter are enough, without any fault.
The correct twin gives the gate back after every try.
"""

import contextlib
import random
import time
import uuid

import redis

from holdfast_driver import Description, Lease

TIMEOUT = 0.25  # Seconds for one reply: a twentieth of the TTL.
VALID_FRACTION = 0.99  # The rest of the TTL allows for clock drift.

DELETE_IF_OWN = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"


class Attempt:
    """One try to get the lock. Each has its own token, so a late clean-up cannot delete a later try's keys."""

    def __init__(self, client, key, ttl, broken):
        self.client, self.key, self.gate, self.ttl, self.broken = client, key, f"{key}:gate", ttl, broken
        self.token = uuid.uuid4().hex
        self.valid_until = time.monotonic() + ttl * VALID_FRACTION

    def remaining(self):
        return max(0, self.valid_until - time.monotonic())

    def take(self, key):
        return self.client.set(key, self.token, nx=True, px=round(self.ttl * 1000))

    def give_back(self, key):
        """Delete the caller's key. Try twice, so that a reset connection does not leave the key to expire."""
        for _ in range(2):
            with contextlib.suppress(redis.RedisError):
                self.client.eval(DELETE_IF_OWN, 1, key, self.token)
                return

    def run(self):
        if not self.take(self.gate):
            return False
        if not self.take(self.key):
            if not self.broken:
                self.give_back(self.gate)
            return False

        self.give_back(self.gate)
        if self.remaining() > 0:
            return True
        self.release()
        return False

    def release(self):
        self.give_back(self.key)


def connect(config):
    node = config.nodes[0]
    client = redis.Redis(node["host"], node["port"], socket_timeout=TIMEOUT, retry=None)

    def acquire(request):
        deadline = time.monotonic() + request.wait
        while True:
            attempt = Attempt(client, request.key, request.ttl, config.options.get("broken", False))
            try:
                if attempt.run():
                    return Lease(release=attempt.release, remaining=attempt.remaining)
            except BaseException as error:  # The server may have executed a SET that failed or was cancelled.
                attempt.give_back(attempt.key)
                attempt.give_back(attempt.gate)
                if not isinstance(error, redis.RedisError):
                    raise
            if time.monotonic() >= deadline:
                return None
            time.sleep(config.retry * random.uniform(0.5, 1.5))  # Callers that met at the gate must not meet again.

    return acquire


def describe(config):
    return Description(claim="deadline", wait="limited", options={"broken": bool})
