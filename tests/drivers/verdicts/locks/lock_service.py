"""A correct lock service for any number of keys, with an optional watchdog.

The option "variant" gives it one mistake that only some callers meet, or another shape.
"""

import threading
import time
import uuid

import redis
from holdfast_driver import Description, Lease
from redis.backoff import ConstantBackoff
from redis.retry import Retry

IF_OWNER = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call(%s) or 0"
RENEW, DELETE = IF_OWNER % "'PEXPIRE', KEYS[1], ARGV[2]", IF_OWNER % "'DEL', KEYS[1]"


class Service:
    def __init__(self, config):
        node, self.config, self.variant = config.nodes[0], config, config.options.get("variant")
        # With these retries, only an error reply makes a call fail.
        retry = Retry(ConstantBackoff(0.3), 20) if self.variant == "renews-until-gone" else None
        self.client = redis.Redis(node["host"], node["port"], retry=retry)
        self.ttl_ms = round(config.ttl * 1000)
        self.process_token = uuid.uuid4().hex
        self.first_keys, self.last_key, self.has_failed = {}, None, False
        self.busy = set()  # The callers and keys that have not been released.

    def key_of(self, request):
        if self.variant == "keeps-first-key":
            return self.first_keys.setdefault(request.caller, request.key)
        return "job" if self.variant == "fixed-key" else request.key

    def take(self, key, token):
        if self.variant == "process-is-owner" and self.client.eval(RENEW, 1, key, token, self.ttl_ms):
            return True
        if self.variant == "adopts-own-key" and self.client.get(key) == token.encode():
            return True
        return self.client.set(key, token, nx=True, px=None if self.variant == "no-ttl" else self.ttl_ms)

    def acquire(self, request):
        key, end = self.key_of(request), time.monotonic() + request.wait
        token = self.process_token if self.variant in ("process-is-owner", "adopts-own-key") else uuid.uuid4().hex
        if self.variant in ("needs-release", "busy-after-loss") and (request.caller, key) in self.busy:
            return None
        if self.variant == "one-key-at-a-time" and any(caller == request.caller for caller, _ in self.busy):
            return None
        while not self.take(key, token):
            if time.monotonic() >= end:
                return None
            time.sleep(self.config.retry)

        self.last_key = key
        hold = Hold(self, request.caller, key, token)
        return Lease(release=hold.release, extend=hold.extend, held=hold.held)


class Hold:
    def __init__(self, service, caller, key, token):
        self.service, self.caller, self.key, self.token = service, caller, key, token
        self.client, self.variant = service.client, service.variant
        self.released, self.is_lost = threading.Event(), False
        service.busy.add((caller, key))
        if service.config.watchdog and not (self.variant == "error-ends-all-watchdogs" and service.has_failed):
            threading.Thread(target=self.watch, daemon=True).start()

    def watch(self):
        period = self.service.config.ttl / 4
        while not self.released.wait(period):
            key = self.service.last_key if self.variant == "renews-last-key" else self.key
            try:
                if not self.client.eval(RENEW, 1, key, self.token, self.service.ttl_ms):
                    return
            except redis.RedisError:
                self.service.has_failed = True
                if self.variant == "renews-until-gone":
                    return

    def extend(self, _ttl):
        self.is_lost = not self.client.eval(RENEW, 1, self.key, self.token, self.service.ttl_ms)
        return not self.is_lost

    def held(self):
        return self.variant == "held-is-a-flag" or self.client.get(self.key) == self.token.encode()

    def release(self):
        if self.variant != "renews-until-gone":
            self.released.set()
        if self.variant == "busy-after-loss" and self.is_lost:
            return False
        self.service.busy.discard((self.caller, self.key))
        return self.variant == "left-to-expire" or self.client.eval(DELETE, 1, self.key, self.token)


def describe(config):
    return Description(wait="limited", extend=True, options={"variant": str})


def connect(config):
    return Service(config).acquire
