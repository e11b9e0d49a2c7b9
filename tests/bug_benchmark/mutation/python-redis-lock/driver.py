"""The Lock of python-redis-lock, which waits in BLPOP and renews in a thread. It reports no loss."""

import redis
from lock import Lock

from holdfast_driver import Description, Lease


def describe(config):
    # The library's timeout starts again with each wake-up, so it is no limit for the wait.
    return Description(wait="unlimited", extend=True)


def connect(config):
    node = config.nodes[0]
    # BLPOP blocks for up to a TTL.
    client = redis.Redis(node["host"], node["port"], socket_timeout=config.ttl + 0.25, retry=None)

    def acquire(request):
        lock = Lock(client, request.key, expire=request.ttl, auto_renewal=True)
        if not lock.acquire(blocking=request.wait > 0):
            return None
        return Lease(release=lock.release, held=lambda: lock.get_owner_id() == lock.id, extend=lock.extend)

    return acquire
