"""A lock whose acquire goes on after it was cancelled, and whose release returns 200 ms after its DEL."""

import asyncio
import uuid

import redis.asyncio

from holdfast_driver import Lease

DELETE = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0"


def connect(config):
    client = redis.asyncio.Redis(host=config.nodes[0]["host"], port=config.nodes[0]["port"])

    async def take(request):
        token = uuid.uuid4().hex
        while not await client.set(request.key, token, nx=True, px=round(request.ttl * 1000)):
            await asyncio.sleep(0.05)

        async def release():
            deleted = await client.eval(DELETE, 1, request.key, token)
            await asyncio.sleep(0.2)
            return deleted == 1

        return Lease(release=release)

    async def acquire(request):
        return await asyncio.shield(take(request))

    return acquire
