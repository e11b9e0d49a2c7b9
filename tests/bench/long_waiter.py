"""A driver for search_cost.py. Its correct lock polls every 0.1 s, until WAIT_SECONDS have passed."""

import asyncio
import contextlib
import os
from collections.abc import AsyncIterator

import redis.asyncio
import redis.asyncio.lock

TTL_SECONDS = 30
client = redis.asyncio.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=2)


async def renew(lock: redis.asyncio.lock.Lock) -> None:
    while True:
        await asyncio.sleep(TTL_SECONDS / 3)
        try:
            await lock.reacquire()
        except redis.exceptions.LockError:
            return  # The lock is lost.
        except redis.RedisError:
            pass  # The next attempt may still be in time.


@contextlib.asynccontextmanager
async def hold(key: str) -> AsyncIterator[None]:
    async with client.lock(key, timeout=TTL_SECONDS, sleep=0.1, blocking_timeout=float(os.environ["WAIT_SECONDS"])) as lock:
        watchdog = asyncio.create_task(renew(lock))
        try:
            yield
        finally:
            watchdog.cancel()
