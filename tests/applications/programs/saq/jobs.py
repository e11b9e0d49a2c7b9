"""A job of three seconds that may be retried. As a program, this enqueues one."""

import asyncio
import os

from saq import Queue

queue = Queue.from_url(os.environ["REDIS_URL"])


async def charge(context):
    await asyncio.sleep(3)


async def fill():
    await queue.enqueue("charge", key="order1", retries=3)


settings = {"queue": queue, "functions": [charge], "concurrency": 1}

if __name__ == "__main__":
    asyncio.run(fill())
