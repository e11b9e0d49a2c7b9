"""A Holdfast driver. Replace try_lock() and unlock() with your own code, or import it.

scenarios/drivers/python/README.md describes this file. All durations are in seconds.
"""

import time
import uuid

import redis

from holdfast_driver import Description, Lease


def try_lock(client, key, ttl):
    token = uuid.uuid4().hex
    return token if client.set(key, token, nx=True, px=round(ttl * 1000)) else None


# This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
def unlock(client, key, token):
    return client.get(key) == token.encode() and client.delete(key) == 1


def describe(config):
    # "none" means that the lock does not report how long it is valid.
    return Description(claim="none", wait="limited")


def connect(config):
    """Called once for each client. Returns its acquire function."""
    node = config.nodes[0]
    client = redis.Redis(node["host"], node["port"], socket_timeout=0.25, retry=None)

    # For a lock that is used as `with my_lock(...):`, the whole function is:
    #     stack = contextlib.ExitStack()
    #     stack.enter_context(my_lock(client, request.key, request.ttl, request.wait))
    #     return Lease(release=stack.close)
    def acquire(request):
        deadline = time.monotonic() + request.wait
        while not (token := try_lock(client, request.key, request.ttl)):
            if time.monotonic() >= deadline:
                return None
            time.sleep(config.retry)
        return Lease(token=token, release=lambda: unlock(client, request.key, token))

    return acquire
