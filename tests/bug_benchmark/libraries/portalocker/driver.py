"""portalocker.RedisLock. A holder is a subscriber of a channel, so there is no key or TTL.

Its thread runs with or without `watchdog`, and reports a loss by interrupting the main thread.
It notices a silent partition only with `self_check_interval`, which the claim therefore needs. That
option is not the default, and is new in 4.2.0.
"""

import inspect
import signal

import portalocker

from holdfast_driver import Description, Lease

FLAGS = {"write": portalocker.LockFlags.EXCLUSIVE, "read": portalocker.LockFlags.SHARED}


def describe(config):
    return Description(
        claim="until_lost",
        wait="limited",
        key=False,
        packages=["portalocker", "redis"],
        watchdog=True,
        read_mode=True,
    )


def connect(config):
    node = config.nodes[0]
    holders = {}  # The request of each lock that is held.

    # An application expects the interrupt only while it holds a lock.
    def on_interrupt(number, frame):
        if not holders:
            raise KeyboardInterrupt
        for request in list(holders.values()):
            request.on_lost()

    signal.signal(signal.SIGINT, on_interrupt)

    def acquire(request):
        options = {"redis_kwargs": {"host": node["host"], "port": node["port"]}, "flags": FLAGS[request.mode]}
        if "self_check_interval" in inspect.signature(portalocker.RedisLock).parameters:
            options["self_check_interval"] = request.ttl / 3
        lock = portalocker.RedisLock(request.key, **options)
        try:
            lock.acquire(timeout=request.wait, check_interval=config.retry)
        except portalocker.AlreadyLocked:
            return None
        holders[lock] = request

        def release():
            try:
                lock.release()
            finally:
                del holders[lock]

        return Lease(release=release)

    return acquire
