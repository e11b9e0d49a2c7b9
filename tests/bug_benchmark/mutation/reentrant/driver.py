"""A reentrant lock for `with` blocks. It reports no deadline and no loss."""

import contextlib

import redis
from lock import Locks, NotAcquired

from holdfast_driver import Description, Lease


def describe(config):
    return Description(wait="limited", extend=True, reentrant=True)


def connect(config):
    node = config.nodes[0]
    client = redis.Redis(node["host"], node["port"], socket_timeout=0.25, retry=None)
    locks = Locks(client, config.retry)

    def acquire(request):
        key, stack = request.key, contextlib.ExitStack()
        try:
            level = stack.enter_context(locks.locked(key, request.ttl, request.wait))
        except NotAcquired:
            return None
        return Lease(release=stack.close, held=lambda: locks.owns(key, level),
                     extend=lambda ttl: locks.extend(key, level, ttl))

    return acquire
