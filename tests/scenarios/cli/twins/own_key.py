"""A polling lock on one server, which tries again after an error.

The mistake ("broken": true): each try is a plain SET NX. If the server sets the key but the reply is lost, the next
try finds that key and takes it for a rival's. Nobody gets the lock until the key expires.
The correct twin recognizes its own token, and gives the key a full TTL again.
"""

import contextlib
import time
import uuid

import redis

from holdfast_driver import Description, Lease

TIMEOUT = 0.25  # Seconds for one reply: a twentieth of the TTL.
VALID_FRACTION = 0.99  # The rest of the TTL allows for clock drift.

SET_IF_FREE_OR_OWN = """
local owner = redis.call('GET', KEYS[1])
if owner and owner ~= ARGV[1] then return false end
return redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
"""
DELETE_IF_OWN = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"


class Lock:
    def __init__(self, client, key, ttl, retry, broken):
        self.client, self.key, self.ttl, self.retry, self.broken = client, key, ttl, retry, broken
        self.token = uuid.uuid4().hex
        self.valid_until = 0

    def remaining(self):
        return max(0, self.valid_until - time.monotonic())

    def try_lock(self):
        start, ttl_ms = time.monotonic(), round(self.ttl * 1000)
        if self.broken:
            granted = self.client.set(self.key, self.token, nx=True, px=ttl_ms)
        else:
            granted = self.client.eval(SET_IF_FREE_OR_OWN, 1, self.key, self.token, ttl_ms)
        if granted:
            self.valid_until = start + self.ttl * VALID_FRACTION
        return self.remaining() > 0

    def acquire(self, wait):
        deadline = time.monotonic() + wait
        while True:
            with contextlib.suppress(redis.RedisError):
                if self.try_lock():
                    return True
            if time.monotonic() >= deadline:
                return False
            time.sleep(self.retry)

    def release(self):
        """Delete the caller's key. Try twice, so that a reset connection does not leave the key to expire."""
        for _ in range(2):
            with contextlib.suppress(redis.RedisError):
                self.client.eval(DELETE_IF_OWN, 1, self.key, self.token)
                return


def connect(config):
    node = config.nodes[0]
    client = redis.Redis(node["host"], node["port"], socket_timeout=TIMEOUT, retry=None)

    def acquire(request):
        lock = Lock(client, request.key, request.ttl, config.retry, config.options.get("broken", False))
        acquired = False
        try:
            acquired = lock.acquire(request.wait)
        finally:
            if not acquired:  # The server may have executed a try that failed or was cancelled.
                lock.release()
        return Lease(release=lock.release, remaining=lock.remaining) if acquired else None

    return acquire


def describe(config):
    return Description(claim="deadline", wait="limited", options={"broken": bool})
