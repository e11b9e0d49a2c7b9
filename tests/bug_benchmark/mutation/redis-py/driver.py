"""The Lock of redis-py, which polls. It reports no deadline and no loss."""

import redis
from lock import Lock

from holdfast_driver import Description, Lease


def describe(config):
    return Description(wait="limited", extend=True)


def connect(config):
    node = config.nodes[0]
    client = redis.Redis(node["host"], node["port"], socket_timeout=0.25, retry=None)

    def acquire(request):
        lock = Lock(client, request.key, timeout=request.ttl, sleep=config.retry, blocking_timeout=request.wait)
        if not lock.acquire():
            return None
        return Lease(release=lock.release, held=lock.owned, extend=lambda ttl: lock.extend(ttl, replace_ttl=True))

    return acquire
