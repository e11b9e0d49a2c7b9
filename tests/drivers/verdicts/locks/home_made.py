"""A correct lock in the style of home-made ones. The option "mistakes" lists what it does wrong."""

import threading
import time
import uuid

import redis

from holdfast_driver import Description, Lease

IF_OWNER = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call(%s) or 0"


class Lock:
    def __init__(self, client, busy, config, request):
        self.client, self.busy, self.config, self.request = client, busy, config, request
        self.key, self.ttl_ms = request.key, round(request.ttl * 1000)
        self.token = str(round(time.time())) if self.has("token-from-clock") else uuid.uuid4().hex
        self.done, self.is_lost = threading.Event(), False

    def has(self, mistake):
        return mistake in self.config.options["mistakes"].split()

    def attempt(self):
        if self.has("setnx-then-expire"):
            return self.client.setnx(self.key, self.token) and self.client.pexpire(self.key, self.ttl_ms)
        try:
            return self.client.set(self.key, self.token, nx=True, px=self.ttl_ms)
        except redis.RedisError:
            return self.has("error-is-success")

    def acquire(self):
        if self.request.caller in self.busy:
            return None
        if self.has("early-watchdog"):
            threading.Thread(target=self.renew_blindly, daemon=True).start()
        end = time.monotonic() + self.request.wait
        while not self.attempt():
            if time.monotonic() >= end:
                return self.done.set()
            time.sleep(self.config.retry)
        if self.has("ignores-failed-renewals"):
            threading.Thread(target=self.renew_or_take_again, daemon=True).start()
        self.busy.add(self.request.caller)
        return Lease(release=self.release, extend=self.extend)

    def renew_blindly(self):
        while not self.done.wait(0.5):
            self.client.pexpire(self.key, self.ttl_ms)

    def renew_or_take_again(self):
        while not self.done.wait(0.5):
            try:
                if not self.extend() and not self.attempt():
                    return self.request.on_lost()
            except redis.RedisError:
                pass

    def extend(self, _=None):
        self.is_lost = not self.client.eval(IF_OWNER % "'PEXPIRE', KEYS[1], ARGV[2]", 1, self.key, self.token, self.ttl_ms)
        return not self.is_lost

    def delete(self):
        if self.has("get-then-del"):
            return self.client.get(self.key) == self.token and self.client.delete(self.key)
        if self.has("get-then-unlink"):
            return self.client.get(self.key) == self.token and self.client.unlink(self.key)
        if self.has("bare-del"):
            return self.client.delete(self.key)
        return self.client.eval(IF_OWNER % "'DEL', KEYS[1]", 1, self.key, self.token)

    def release(self):
        self.done.set()
        if not (self.is_lost and self.has("busy-after-failed-extend")):
            self.busy.discard(self.request.caller)
        if self.is_lost:
            return False
        deleted = bool(self.delete())
        if not deleted and self.has("busy-after-failed-release"):
            self.busy.add(self.request.caller)
        return deleted


def describe(config):
    reports_loss = "ignores-failed-renewals" in config.options["mistakes"]
    return Description(extend=True, claim="until_lost" if reports_loss else "none", options={"mistakes": str, "timeout": float})


def connect(config):
    node, busy = config.nodes[0], set()
    client = redis.Redis(node["host"], node["port"], socket_timeout=config.options.get("timeout", 0.25), retry=None,
                         decode_responses=True)
    return lambda request: Lock(client, busy, config, request).acquire()
