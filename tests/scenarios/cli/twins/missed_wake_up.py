"""A lock whose waiters sleep until the holder publishes its release, or until the key expires.

The mistake ("broken": true): a waiter tries, subscribes, and sleeps. If the holder releases between the try and the
subscription, the waiter misses the message. It then sleeps for the rest of the TTL although the lock is free.
The correct twin tries again after it has subscribed.
"""

import contextlib
import time
import uuid

import redis

from holdfast_driver import Description, Lease

TIMEOUT = 0.25  # Seconds for one reply: a twentieth of the TTL.
VALID_FRACTION = 0.99  # The rest of the TTL allows for clock drift.

# Returns nil if the caller has the key, and otherwise the milliseconds until the key expires.
LOCK = """
local owner = redis.call('GET', KEYS[1])
if owner and owner ~= ARGV[1] then return redis.call('PTTL', KEYS[1]) end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
"""

# Publishes even if the key is gone, because a waiter may still be sleeping on its old TTL.
UNLOCK = """
if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end
redis.call('PUBLISH', ARGV[2], 'released')
"""


class Lock:
    def __init__(self, client, key, ttl, retry, broken):
        self.client, self.key, self.ttl, self.retry, self.broken = client, key, ttl, retry, broken
        self.channel = f"{key}:released"
        self.token = uuid.uuid4().hex
        self.valid_until = self.rival_expires = 0

    def remaining(self):
        return max(0, self.valid_until - time.monotonic())

    def try_lock(self):
        start = time.monotonic()
        rival_ms = self.client.eval(LOCK, 1, self.key, self.token, round(self.ttl * 1000))
        if rival_ms is None:
            self.valid_until = start + self.ttl * VALID_FRACTION
        self.rival_expires = start + (rival_ms or 0) / 1000
        return self.remaining() > 0

    def wait_for_release(self, deadline):
        """Sleep until the lock may be free. Return True if the caller got the lock instead."""
        with self.client.pubsub() as subscription:
            subscription.subscribe(self.channel)
            if subscription.get_message(timeout=TIMEOUT) is None:
                raise redis.TimeoutError("the server did not confirm the subscription")
            if not self.broken and self.try_lock():
                return True
            subscription.get_message(timeout=max(0, min(self.rival_expires, deadline) - time.monotonic()))
            return False

    def acquire(self, wait):
        deadline = time.monotonic() + wait
        while True:
            try:
                if self.try_lock():
                    return True
                if time.monotonic() >= deadline:
                    return False
                if self.wait_for_release(deadline):
                    return True
            except redis.RedisError:
                if time.monotonic() >= deadline:
                    raise
                time.sleep(self.retry)

    def release(self):
        """Delete the caller's key. Try twice, so that a reset connection does not leave the key to expire."""
        for _ in range(2):
            with contextlib.suppress(redis.RedisError):
                self.client.eval(UNLOCK, 1, self.key, self.token, self.channel)
                return


def connect(config):
    node = config.nodes[0]
    client = redis.Redis(node["host"], node["port"], socket_timeout=TIMEOUT, retry=None)

    def acquire(request):
        lock = Lock(client, request.key, request.ttl, config.retry, config.options.get("broken", False))
        try:
            acquired = lock.acquire(request.wait)
        except BaseException:  # The server may have executed a try that failed or was cancelled.
            lock.release()
            raise
        return Lease(release=lock.release, remaining=lock.remaining) if acquired else None

    return acquire


def describe(config):
    return Description(claim="deadline", wait="limited", options={"broken": bool})
