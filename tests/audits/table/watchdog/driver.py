"""A lock with a watchdog, a deadline and held()."""

import redis
from lock import Lock

from holdfast_driver import Description, Lease


def describe(config):
    return Description(claim="deadline", wait="limited")


def connect(config):
    node = config.nodes[0]
    client = redis.Redis(node["host"], node["port"], socket_timeout=0.25, retry=None)

    def acquire(request):
        lock = Lock(client, request.key, request.ttl, request.on_renewed, request.on_lost)
        if not lock.acquire(request.wait, config.retry):
            return None
        return Lease(release=lock.release, held=lock.held, remaining=lock.remaining)

    return acquire
