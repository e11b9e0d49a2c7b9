"""A lock that stores the option `value`, in which {} is the client, and releases atomically."""

import time

import redis

from holdfast_driver import Description, Lease

RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"


def describe(config):
    return Description(claim="none", options={"value": str, "hide_token": bool})


def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"])
    value = config.options["value"].format(config.client)
    token = None if config.options.get("hide_token") else value

    def acquire(request):
        deadline = time.monotonic() + request.wait
        while not client.set(request.key, value, nx=True, px=round(request.ttl * 1000)):
            if time.monotonic() >= deadline:
                return None
            time.sleep(config.retry)
        return Lease(token=token, release=lambda: client.eval(RELEASE, 1, request.key, value))

    return acquire
