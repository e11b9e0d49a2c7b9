"""One process of the contention benchmark. The first argument names the library, and run.py describes the rest."""

import sys
import threading
from time import monotonic, sleep

import redis
import redis_lock

library, port, count = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
work, rest, start, end = map(float, sys.argv[4:])
client = redis.Redis("127.0.0.1", port)
grants = []


def compete(thread):
    lock = client.lock("job", timeout=30) if library == "redis-py" else redis_lock.Lock(client, "job", expire=30)
    sleep(max(0, start - monotonic()))
    while (asked := monotonic()) < end:
        with lock:
            granted = monotonic()
            if granted < end:
                sleep(work)
            done = monotonic()
        grants.append((thread, asked, granted, done))
        sleep(rest)


threads = [threading.Thread(target=compete, args=(number,)) for number in range(count)]
for one in threads:
    one.start()
for one in threads:
    one.join()
for grant in grants:
    print(*grant)
