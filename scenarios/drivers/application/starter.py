"""Stands in for your program. Two copies of it send a report once in each second."""

import os
import time

import redis

client = redis.Redis.from_url(os.environ["REDIS_URL"])
while True:
    time.sleep(1.01 - time.time() % 1)
    second = int(time.time())
    # This has a bug for `holdfast test` to find: the other copy can come between GET and SET.
    if not client.get(f"sent:{second}"):
        client.set(f"sent:{second}", 1, ex=60)
        print("sending report", second)
