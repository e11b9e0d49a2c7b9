"""A correct asyncio lock that keeps its token in a ContextVar, and checks who releases it."""

import asyncio
import contextvars
import time
import uuid

import redis.asyncio

from holdfast_driver import Description, Lease

RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"
TOKEN = contextvars.ContextVar("token")


def describe(config):
    return Description(claim="none", wait="limited")


def connect(config):
    client = redis.asyncio.Redis(host=config.nodes[0]["host"], port=config.nodes[0]["port"])

    async def acquire(request):
        owner, deadline = asyncio.current_task(), time.monotonic() + request.wait
        undo = TOKEN.set(uuid.uuid4().hex)
        while not await client.set(request.key, TOKEN.get(), nx=True, px=round(request.ttl * 1000)):
            if time.monotonic() >= deadline:
                return None
            await asyncio.sleep(config.retry)

        async def release(token):
            if asyncio.current_task() is not owner:
                raise RuntimeError("this task does not hold the lock")
            TOKEN.reset(undo)
            return await client.eval(RELEASE, 1, request.key, token) == 1

        return Lease(release=lambda: release(TOKEN.get()))

    return acquire
