"""A read-write lock in one set, in which a member starts with its mode. It reports no token."""

import time
import uuid

import redis
from holdfast_driver import Description, Lease

ACQUIRE = """
for _, member in ipairs(redis.call('SMEMBERS', KEYS[1])) do
  if member:find('^write') or ARGV[1]:find('^write') then return 0 end
end
redis.call('SADD', KEYS[1], ARGV[1])
return redis.call('PEXPIRE', KEYS[1], ARGV[2])
"""


def describe(config):
    return Description(claim="none", read_mode=True, wait="limited")


def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"])

    def acquire(request):
        member = f"{request.mode}:{uuid.uuid4().hex}"
        give_up = time.monotonic() + request.wait
        while not client.eval(ACQUIRE, 1, request.key, member, int(request.ttl * 1000)):
            if time.monotonic() >= give_up:
                return None
            time.sleep(config.retry)
        return Lease(release=lambda: client.srem(request.key, member))

    return acquire
