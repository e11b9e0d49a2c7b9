"""A lock that renews itself, states its deadline, and reports a loss. Durations are in seconds."""

import threading
import time
import uuid

import redis

RENEW = """return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PEXPIRE', KEYS[1], ARGV[2])"""
DELETE = """return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])"""
TRUSTED_SHARE = 0.9  # Of the TTL. The rest allows for the drift of the clocks.


class Lock:
    def __init__(self, client, key, ttl, on_renewed, on_lost):
        self.client = client
        self.key = key
        self.ttl = ttl
        self.on_renewed = on_renewed
        self.on_lost = on_lost
        self.ended = threading.Event()

    def acquire(self, wait, retry):
        give_up_at = time.monotonic() + wait
        while not self._attempt():
            if time.monotonic() >= give_up_at:
                return False
            time.sleep(retry)
        threading.Thread(target=self._watch, daemon=True).start()
        return True

    def remaining(self):
        return self.confirmed + TRUSTED_SHARE * self.ttl - time.monotonic()

    def held(self):
        return not self.ended.is_set() and self.remaining() > 0

    def release(self):
        self.ended.set()
        return self._delete()

    def _attempt(self):
        self.token = uuid.uuid4().hex
        self.confirmed = time.monotonic()
        try:
            if not self.client.set(self.key, self.token, nx=True, px=round(self.ttl * 1000)):
                return False
        except redis.RedisError:
            self._delete()  # Only the reply may have been lost.
            raise
        if self.remaining() > self.ttl / 2:
            return True
        self._delete()  # The reply came too late for the first renewal.
        return False

    def _watch(self):
        while not self.ended.wait(self.ttl / 4):
            if not self._renew() and not self.ended.is_set():
                self.ended.set()
                self.on_lost()

    def _renew(self):
        """Returns whether the lock is still held. An error counts only once the deadline has passed."""
        sent = time.monotonic()
        try:
            if not self.client.eval(RENEW, 1, self.key, self.token, round(self.ttl * 1000)):
                return False
        except redis.RedisError:
            return self.held()
        if not self.held():
            return False
        self.confirmed = sent
        self.on_renewed()
        return True

    def _delete(self):
        return self.client.eval(DELETE, 1, self.key, self.token) == 1
