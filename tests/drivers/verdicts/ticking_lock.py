"""A correct lock whose process has a timer that ticks every 10 ms, as a timer wheel does.

With the option "punctual", its release does nothing once a tick has been late. That is a bug only
if something has delayed the process.
"""

import threading
import time
import uuid

import redis

from holdfast_driver import Description, Lease

RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"


def describe(config):
    return Description(claim="none", wait="once", options={"punctual": bool})


def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"])
    was_late = threading.Event()

    def tick():
        while True:
            start = time.monotonic()
            time.sleep(0.01)
            if time.monotonic() - start > 0.02 and config.options.get("punctual"):
                was_late.set()

    def acquire(request):
        token = uuid.uuid4().hex
        if not client.set(request.key, token, nx=True, px=round(request.ttl * 1000)):
            return None
        return Lease(release=lambda: was_late.is_set() or client.eval(RELEASE, 1, request.key, token) == 1)

    threading.Thread(target=tick, daemon=True).start()
    return acquire
