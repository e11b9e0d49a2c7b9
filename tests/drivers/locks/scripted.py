"""A lock that runs the scripts in its options, as a protocol does. Other options add mistakes."""

import os
import threading
import time

import redis

from holdfast_driver import Description, Lease

OPTIONS = {
    "key": str,  # "$key" stands for the lock's name.
    "database": int,
    "acquire": str,
    "release": str,
    "renew": str,
    "token": str,  # "shown", "hidden" or "binary".
    "claim": str,
    "wait": str,
    "keyless": bool,
    "keeps_renewing": bool,  # The release does not stop the watchdog.
    "remembers_lock": bool,  # After a release, the library still takes the lock for its own.
}


def describe(config):
    options = config.options
    return Description(
        claim=options.get("claim", "deadline"),
        wait=options.get("wait", "limited"),
        key=False if options.get("keyless") else None,
        watchdog=True,
        options=OPTIONS,
    )


def connect(config):
    node, options = config.nodes[0], config.options
    client = redis.Redis(
        node["host"], node["port"], options.get("database", 0), socket_timeout=0.25, retry=None
    )
    held = set()

    def acquire(request):
        key = options.get("key", "$key").replace("$key", request.key)
        token = b"\xff\n" + os.urandom(14) if options.get("token") == "binary" else os.urandom(16).hex()
        if key in held and options.get("remembers_lock"):
            return None

        def run(script):
            try:
                return client.eval(options[script], 1, key, token, round(request.ttl * 1000))
            except redis.RedisError:
                return None

        give_up = time.monotonic() + request.wait
        while True:
            sent = time.monotonic()
            if run("acquire"):
                break
            if time.monotonic() >= give_up:
                return None
            time.sleep(config.retry)
        held.add(key)

        stop = threading.Event()

        def renew():
            while not stop.wait(request.ttl / 3):
                if run("renew") == 0:
                    return request.on_lost()

        def release():
            if not options.get("keeps_renewing"):
                stop.set()
            return bool(run("release"))

        if config.watchdog:
            threading.Thread(target=renew, daemon=True).start()
        return Lease(
            token=None if options.get("token") == "hidden" else token,
            release=release,
            remaining=lambda: sent + request.ttl - time.monotonic(),
        )

    return acquire
