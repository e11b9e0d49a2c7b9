"""Prints redis.lock.Lock's acquire/release pairs per second. Usage: python_lock.py PORT THREADS SECONDS"""
import sys
import threading
import time

import redis

port, count, seconds = int(sys.argv[1]), int(sys.argv[2]), float(sys.argv[3])
client = redis.Redis(port=port)
pairs = [0] * count
end = time.monotonic() + seconds


def work(index):
    lock = client.lock("python/%d" % index, timeout=30, thread_local=False)
    while time.monotonic() < end:
        if lock.acquire(blocking=False):
            lock.release()
            pairs[index] += 1


threads = [threading.Thread(target=work, args=(index,)) for index in range(count)]
begin = time.monotonic()
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
print(sum(pairs) / (time.monotonic() - begin))
