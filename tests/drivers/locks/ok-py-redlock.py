"""Redlock that contacts its nodes one after the other."""

import random
import time
import uuid

import redis

from holdfast_driver import Description, Lease

RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"
clock = time.monotonic


def unlock(nodes, key, token):
    released = 0
    for node in nodes:
        try:
            released += node.eval(RELEASE, 1, key, token)
        except redis.RedisError:
            pass
    return released > len(nodes) // 2


def lock(nodes, key, ttl, wait, retry):
    """Returns the token and the end of its validity, or None."""
    deadline = time.monotonic() + wait
    drift = ttl * 0.01 + 0.002
    while True:
        token, started, votes = uuid.uuid4().hex, clock(), 0
        for node in nodes:
            try:
                if node.set(key, token, nx=True, px=round(ttl * 1000)):
                    votes += 1
            except redis.RedisError:
                pass
        valid_until = started + ttl - drift
        if votes > len(nodes) // 2 and clock() < valid_until:
            return token, valid_until
        unlock(nodes, key, token)
        if time.monotonic() >= deadline:
            return None
        time.sleep(retry * random.uniform(0.5, 1.5))


def describe(config):
    return Description(claim="deadline", wait="limited", key="lock:$key", multiple_nodes=True)


def connect(config):
    nodes = [
        redis.Redis(node["host"], node["port"], socket_timeout=0.1, socket_connect_timeout=0.1, retry=None)
        for node in config.nodes
    ]

    def acquire(request):
        key = "lock:" + request.key
        result = lock(nodes, key, request.ttl, request.wait, config.retry)
        if not result:
            return None
        token, valid_until = result
        return Lease(
            token=token,
            release=lambda: unlock(nodes, key, token),
            remaining=lambda: valid_until - clock(),
            held=lambda: clock() < valid_until,
        )

    return acquire
