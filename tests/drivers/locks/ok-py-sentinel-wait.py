"""A lock behind Sentinel that counts only once the replica has acknowledged it."""

import time
import uuid

import redis
from redis.sentinel import Sentinel

from holdfast_driver import Description, Lease

RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"
REPLICAS = 1


def undo(master, key, token):
    try:
        master.eval(RELEASE, 1, key, token)
    except redis.RedisError:
        pass


def lock(master, key, ttl, wait, retry):
    deadline = time.monotonic() + wait
    while True:
        token, valid_until = uuid.uuid4().hex, time.monotonic() + ttl * 0.99
        try:
            # The pipeline keeps SET and WAIT on one connection.
            pipe = master.pipeline(transaction=False)
            pipe.set(key, token, nx=True, px=round(ttl * 1000))
            pipe.wait(REPLICAS, 100)
            granted, acks = pipe.execute()
            if granted and acks >= REPLICAS and time.monotonic() < valid_until:
                return token, valid_until
            if granted:
                undo(master, key, token)
        except redis.RedisError:
            undo(master, key, token)
        if time.monotonic() >= deadline:
            return None
        time.sleep(retry)


def describe(config):
    return Description(claim="deadline", wait="limited", sentinel=True)


def connect(config):
    node = config.nodes[0]
    settings = dict(socket_timeout=0.25, socket_connect_timeout=0.25, retry=None)
    sentinel = Sentinel([(s["host"], s["port"]) for s in node["sentinels"]], sentinel_kwargs=settings, **settings)
    master = sentinel.master_for(node["master"])

    def acquire(request):
        result = lock(master, request.key, request.ttl, request.wait, config.retry)
        if not result:
            return None
        token, valid_until = result
        return Lease(
            token=token,
            release=lambda: master.eval(RELEASE, 1, request.key, token),
            remaining=lambda: valid_until - time.monotonic(),
        )

    return acquire
