"""A Redlock that asks the masters in order, and stops when a majority is out of reach.

The mistake ("broken": true): a failed attempt counts its votes, and cleans up that many masters from the start of the
list. After a split vote or a lost reply, its keys are on other masters, and they stay. Once a majority of the masters
has such a key, nobody gets the lock until one expires. The correct twin cleans up all masters.
"""

import contextlib
import random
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

    def run(self):
        granted = 0
        for asked, master in enumerate(self.masters, start=1):
            granted += self.lock_on(master)
            not_asked = len(self.masters) - asked
            if granted + not_asked < self.quorum:
                break
        if granted >= self.quorum and self.remaining() > 0:
            return True

        for master in self.masters[:granted] if self.broken else self.masters:
            self.unlock_on(master)
        return False

    def release(self):
        for master in self.masters:
            self.unlock_on(master)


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
