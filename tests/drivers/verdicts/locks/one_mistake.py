"""A correct lock that reports all that a lock can. The option "mistake" makes it break one rule of the contract."""

import contextlib
import os
import threading
import time
import uuid

import redis
from holdfast_driver import Description, Lease

TAKE = "return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) and redis.call('INCR', KEYS[2])"
IF_OWNER = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call(%s)"
RENEW, DELETE = IF_OWNER % "'PEXPIRE', KEYS[1], ARGV[2]", IF_OWNER % "'DEL', KEYS[1]"


class Lock:
    def __init__(self, client, request, mistake):
        self.client, self.request, self.mistake = client, request, mistake
        self.token, self.released = uuid.uuid4().hex, threading.Event()
        self.extends = 0
        self.ttl_ms = round(request.ttl * (1 if mistake == "seconds-as-milliseconds" else 1000))

    def take(self):
        """Returns a fencing token, or None."""
        self.deadline = time.monotonic() + self.request.ttl
        number = self.client.eval(TAKE, 2, self.request.key, "counter", self.token, self.ttl_ms)
        in_time = time.monotonic() < self.deadline or self.mistake == "accepts-late-reply"
        if self.mistake == "counts-from-first-try":
            self.deadline = vars(self).setdefault("first_deadline", self.deadline)
        return number if in_time else None

    def extend(self, ttl):
        if self.mistake == "extend-throws":
            raise ValueError("no such script")
        self.extends += 1
        if self.mistake == "extends-once" and self.extends > 1:
            return False
        if self.mistake == "renews-by-set":
            return self.client.set(self.request.key, self.token, px=self.ttl_ms)
        arguments = (self.ttl_ms, self.token) if self.mistake == "swaps-arguments" else (self.token, self.ttl_ms)
        sent = time.monotonic()
        renewed = self.client.eval(RENEW, 1, self.request.key, *arguments) or self.mistake == "ignores-refusal"
        if renewed:
            self.deadline = (time.monotonic() if self.mistake == "extends-from-reply" else sent) + ttl
        return renewed

    def watch(self):
        while self.mistake != "never-renews" and not self.released.wait(self.request.ttl / 3):
            try:
                if not self.extend(self.request.ttl):
                    if self.mistake == "exits-on-loss":
                        os._exit(1)
                    return self.request.on_lost()
            except redis.RedisError:
                if self.mistake == "exits-on-error":
                    os._exit(1)

    def release(self):
        self.released.set()
        token = "other" if self.mistake == "releases-other-token" else self.token
        return bool(self.client.eval(DELETE, 1, self.request.key, token))

    @contextlib.contextmanager
    def section(self):
        try:
            yield
        except Exception:
            if self.mistake != "no-finally":
                self.release()
            raise
        self.release()


def describe(config):
    return Description(claim="until_lost" if config.watchdog else "deadline", wait="limited", extend=True,
                       options={"mistake": str, "with_block": bool})


def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"])
    mistake = config.options.get("mistake")

    def acquire(request):
        if mistake == "acquire-throws":
            raise RuntimeError("no configuration")
        lock = Lock(client, request, mistake)
        end = time.monotonic() + {"short-wait": request.wait / 10, "endless-wait": 1e9}.get(mistake, request.wait)
        while not (number := lock.take()):
            if time.monotonic() >= end:
                return None
            sleeps = {"oversleeps": end - time.monotonic(), "sleeps-for-one-ttl": request.ttl}
            time.sleep(sleeps.get(mistake, config.retry))

        if config.watchdog:
            threading.Thread(target=lock.watch, daemon=True).start()
        if mistake == "releases-at-once":
            threading.Thread(target=lock.release).start()
        stack = contextlib.ExitStack()
        stack.enter_context(lock.section())
        return Lease(release=stack.close if config.options.get("with_block") else lock.release, extend=lock.extend,
                     token=lock.token, fencing_token=1 if mistake == "constant-number" else number,
                     remaining=lambda: lock.deadline - time.monotonic())

    return acquire
