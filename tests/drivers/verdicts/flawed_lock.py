"""A correct lock on one or more masters. The option "mistake" adds one mistake, each of which a
published library has made. verdicts_test.py and fixes_test.py use it."""

import threading
import time
import uuid

import redis

from holdfast_driver import Description, Lease

IF_OWNER = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call(%s) end return 0"
DELETE = IF_OWNER % "'del', KEYS[1]"
RENEW = IF_OWNER % "'pexpireat', KEYS[1], ARGV[2]"
POOL_SIZE = 8


class Lock:
    # The callers of a process share these.
    callers = set()  # The ids of the requests that are acquiring.
    failed_calls = 0
    holders = 0
    release_hangs = False

    def __init__(self, servers, options, request):
        self.servers, self.options, self.request = servers, options, request
        self.token = "constant" if options.get("constant_token") else uuid.uuid4().hex
        self.ttl = request.ttl + options.get("margin", 0)
        self.expires_at = 0
        self.released = threading.Event()
        count = options.get("keys", 1)
        self.keys = [request.key] if count == 1 else [f"{request.key}:{i}" for i in range(count)]

    def makes(self, mistake):
        return self.options.get("mistake") == mistake

    def ask_all(self, command):
        """Calls command(server, key) for each key on each server. An error becomes None."""
        replies = []
        for server in self.servers:
            for key in self.keys:
                try:
                    replies.append(bool(command(server, key)))
                except redis.RedisError:
                    replies.append(None)
        return replies

    def set_key(self, server, key):
        was_set = server.set(key, self.token, nx=True, px=round(self.ttl * 1000))
        if self.makes("reenters-by-token") and not was_set and self.is_owner(server, key):
            return server.set(key, self.token, px=round(self.ttl * 1000))
        return was_set and (not self.options.get("replicas") or server.wait(self.options["replicas"], 100))

    def attempt(self):
        self.expires_at = time.time() + self.ttl
        votes = self.ask_all(self.set_key)
        if self.makes("error-is-success") and None in votes:
            return True
        if is_majority(votes) and not (self.makes("error-fails-attempt") and None in votes):
            return True
        if self.makes("cleans-up-by-get-then-del") and None in votes:
            self.ask_all(lambda server, key: self.is_owner(server, key) and server.delete(key))
        elif not self.makes("no-cleanup") and not self.options.get("constant_token"):
            self.delete()
        return False

    def is_owner(self, server, key):
        return server.get(key) == self.token.encode()

    def renew(self, server, key):
        if self.makes("pexpire") or self.makes("get-then-pexpire"):
            return (self.makes("pexpire") or self.is_owner(server, key)) and server.pexpire(key, round(self.ttl * 1000))
        return server.eval(RENEW, 1, key, self.token, round(self.expires_at * 1000))

    def delete(self):
        if self.makes("get-then-del"):
            return is_majority(self.ask_all(lambda server, key: self.is_owner(server, key) and server.delete(key)))
        return is_majority(self.ask_all(lambda server, key: server.eval(DELETE, 1, key, self.token)))

    def extend(self, ttl):
        if self.makes("extend-does-nothing"):
            return True
        if self.makes("extend-recreates-key") and self.attempt():
            return True

        self.expires_at = self.expires_at + ttl / 3 if self.makes("delays-add-up") else time.time() + ttl
        votes = self.ask_all(self.renew)
        if self.makes("extend-deletes-after-error") and None in votes:
            self.delete()
        if self.makes("renewal-stops") and None in votes:
            self.released.set()
            self.servers[0].eval(DELETE, 1, self.keys[0], self.token)  # It gives up the one key.
        return is_majority(votes)

    def watch(self):
        interval = 0 if self.makes("renewal-spins") else self.ttl / 3
        while not self.released.wait(interval):
            self.extend(self.ttl)

    def release(self):
        self.released.set()
        Lock.holders -= 1
        if Lock.release_hangs:
            threading.Event().wait()
        return self.makes("release-does-nothing") or self.delete()


def is_majority(votes):
    return votes.count(True) > len(votes) / 2


def describe(config):
    options = {"mistake": str, "margin": float, "keys": int, "replicas": int, "cool_down": float,
               "constant_token": bool, "once": bool, "hide_token": bool}
    keys = [f"$key:{i}" for i in range(config.options.get("keys", 0))]
    wait = "once" if config.options.get("once") else "limited"
    return Description(claim="none", wait=wait, key=",".join(keys) or "$key", options=options,
                       extend=True, watchdog=True, multiple_nodes=True)


def connect(config):
    servers = [redis.Redis(node["host"], node["port"], socket_timeout=0.4, socket_connect_timeout=0.4, retry=None)
               for node in config.nodes]
    script = servers[0].script_load("return 1") if config.options.get("mistake") == "loads-script-once" else None
    breaker_open_until = 0

    def is_ready():
        """Models what a library does before each attempt: a cached script or a circuit breaker."""
        nonlocal breaker_open_until
        if time.monotonic() < breaker_open_until:
            return False
        if config.options.get("mistake") == "failure-leaks-connection" and Lock.failed_calls >= POOL_SIZE:
            return False
        try:
            if script:
                servers[0].evalsha(script, 1, "job")
            if "cool_down" in config.options:
                servers[0].set("health", 1)
            return True
        except redis.RedisError:
            breaker_open_until = time.monotonic() + config.options.get("cool_down", 0)
            return False

    def acquire(request):
        Lock.callers.add(id(request))
        lease = wait_for_lock(request)
        Lock.callers.remove(id(request))
        Lock.holders += lease is not None
        Lock.failed_calls += lease is None
        if config.options.get("mistake") == "quitter-drops-state" and lease is None:
            Lock.release_hangs |= Lock.holders > 0 and not Lock.callers
        return lease

    def wait_for_lock(request):
        give_up_at = time.monotonic() + request.wait
        while True:
            lock = Lock(servers, config.options, request)
            if is_ready() and lock.attempt():
                if config.watchdog:
                    threading.Thread(target=lock.watch, daemon=True).start()
                token = None if config.options.get("hide_token") else lock.token
                return Lease(token=token, release=lock.release, extend=lock.extend)
            if config.options.get("once") or time.monotonic() + config.retry > give_up_at:
                return None
            if lock.makes("waiter-oversleeps"):
                time.sleep(1000 * config.retry)
            time.sleep(0 if lock.makes("waiter-spins") else config.retry)

    return acquire
