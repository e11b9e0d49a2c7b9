"""A correct lock with state that the callers of a process share. The option "mistake" breaks it."""

import threading
import time
import uuid
import zlib

import redis

from holdfast_driver import Description, Lease

IF_OWNER = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end return "
DELETE = IF_OWNER + "redis.call('DEL', KEYS[1])"
RENEW = IF_OWNER + "redis.call('PEXPIRE', KEYS[1], ARGV[2])"


class Locks:
    def __init__(self, config):
        # Since version 6, redis-py retries by default, and a short fault would not reach the lock.
        self.redis = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"], socket_timeout=0.25, retry=None)
        self.config, self.mistake = config, config.options.get("mistake")
        self.tokens = {}  # The latest token of each key.
        self.holders = {}  # The caller that holds each stripe of the keys.

    def acquire(self, request):
        deadline = time.monotonic() + request.wait
        while not (lease := self.try_once(request)) and time.monotonic() < deadline:
            time.sleep(self.config.retry)
        return lease

    def try_once(self, request):
        key, token, ttl_ms = request.key, uuid.uuid4().hex, round(request.ttl * 1000)
        if self.mistake == "cuts-key-at-colon":
            key = key.partition(":")[0]
        stripe = zlib.crc32(key.encode()) % 1024
        if self.mistake == "stripes" and self.holders.get(stripe, (key,))[0] != key:
            return None

        # The first key announces the attempt.
        own_key = f"{self.config.client}-{request.caller}-{key}"
        if self.mistake == "refusal-leaks" and not self.redis.set(own_key, token, nx=True, px=ttl_ms):
            return None
        until = time.monotonic() + request.ttl
        if not self.redis.set(key, token, nx=True, px=ttl_ms):
            return None
        self.tokens[key], self.holders[stripe] = token, (key,)
        released = threading.Event()

        def extend(ttl):
            nonlocal until
            now = time.monotonic()
            if now >= until or not self.redis.eval(RENEW, 1, key, token, round(ttl * 1000)):
                return False
            until = now + ttl
            return True

        def release():
            if self.mistake == "remembers-last-key" and key != list(self.tokens)[-1]:
                return False
            released.set()
            self.holders.pop(stripe, None)
            if self.mistake == "refusal-leaks":
                self.redis.delete(own_key)
            if self.mistake == "token-per-key":
                return self.redis.eval(DELETE, 1, key, self.tokens[key])
            if self.mistake != "forgets-after-reply":
                return self.redis.eval(DELETE, 1, key, token)
            was_held = key in self.tokens and self.redis.eval(DELETE, 1, key, token)
            if was_held:
                self.tokens.pop(key, None)  # By now, that may be the next holder's entry.
            return was_held

        if self.config.watchdog:
            threading.Thread(target=self.renew, args=(key, token, request.ttl, released), daemon=True).start()
        return Lease(release=release, extend=extend, token=token)

    def renew(self, key, token, ttl, released):
        while not released.wait(ttl / (1.6 if self.mistake == "renews-rarely" else 4)):
            try:
                if not self.redis.eval(RENEW, 1, key, token, round(ttl * 1000)):
                    return
            except redis.RedisError:
                if self.mistake == "error-escapes-watchdog":
                    raise
                if self.mistake == "error-ends-watchdog":
                    return


def connect(config):
    return Locks(config).acquire


def describe(config):
    return Description(wait="limited", extend=True, watchdog=True, options={"mistake": str})
