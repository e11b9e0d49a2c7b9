"""A correct semaphore whose permit is an item in a list. A second key, which belongs to nobody, only
records that the list was created."""

import redis

from holdfast_driver import Description, Lease

CREATE = """
if redis.call('setnx', KEYS[2], 1) == 1 then redis.call('rpush', KEYS[1], 1) end
"""


def describe(config):
    return Description(claim="none", wait="limited")


def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"])

    def acquire(request):
        permits, marker = request.key, request.key + "-exists"

        def prolong():
            return [client.expire(key, int(request.ttl)) for key in (permits, marker)]

        client.eval(CREATE, 2, permits, marker)
        if not client.blpop(permits, request.wait or 0.1):
            return None
        prolong()
        return Lease(release=lambda: (client.lpush(permits, 1), prolong()))

    return acquire
