"""A Holdfast driver. Replace MyLock with your own lock, or import it.

If that renews itself, set "watchdog": true in the lock file.
scenarios/drivers/python/README.md describes this file. All durations are in seconds.
"""

import functools
import time
import uuid

import redis

from holdfast_driver import Description, Lease


class MyLock:
    def __init__(self, client, key):
        self.client, self.key = client, key

    def try_lock(self, ttl):
        self.token = uuid.uuid4().hex.encode()
        return self.client.set(self.key, self.token, nx=True, px=round(ttl * 1000))

    # This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
    def unlock(self):
        return self.client.get(self.key) == self.token and self.client.delete(self.key) == 1


def connect(config):
    """Called once for each process. Returns its acquire function."""
    node = config.nodes[0]
    client = redis.Redis(node["host"], node["port"], socket_timeout=0.25, retry=None)
    # One for each caller and key, so that state between acquires is tested.
    lock_of = functools.cache(lambda caller, key: MyLock(client, key))

    # For a lock that is used as `with my_lock(...):`, the whole function is:
    #     stack = contextlib.ExitStack()
    #     stack.enter_context(my_lock(client, request.key, request.ttl, request.wait))
    #     return Lease(release=stack.close)
    def acquire(request):
        lock = lock_of(request.caller, request.key)
        deadline = time.monotonic() + request.wait
        while not lock.try_lock(request.ttl):
            if time.monotonic() >= deadline:
                return None
            time.sleep(config.retry)
        return Lease(release=lock.unlock)

    return acquire


# "limited" means that acquire retries until its wait has passed. Write "once" if it makes a
# fixed number of attempts, or "unlimited" if it blocks until it has the lock.
def describe(config):
    return Description(wait="limited")
