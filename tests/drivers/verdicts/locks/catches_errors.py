"""A correct `with` lock that catches the errors of the protected code, instead of using `finally`."""

import contextlib

import redis

from holdfast_driver import Description, Lease


@contextlib.contextmanager
def locked(lock, wait):
    if not lock.acquire(blocking_timeout=wait):
        raise TimeoutError
    try:
        yield
    except Exception:
        lock.release()
        raise
    lock.release()


def describe(config):
    return Description(wait="limited")


def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"], socket_timeout=0.25, retry=None)

    def acquire(request):
        stack = contextlib.ExitStack()
        with contextlib.suppress(TimeoutError):
            stack.enter_context(locked(client.lock(request.key, request.ttl, config.retry), request.wait))
            return Lease(release=stack.close)

    return acquire
