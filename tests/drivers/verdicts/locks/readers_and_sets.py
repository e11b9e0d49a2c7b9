"""A correct read-write lock that can take several keys at once. The option "mistake" breaks it."""

import time
import uuid

import redis

from holdfast_driver import Description, Lease

# Each key is a sorted set of its holders, scored by their expiry. An id begins with "r" or "w".
TAKE = """
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
for _, key in ipairs(KEYS) do
  for _, holder in ipairs(redis.call('ZRANGEBYSCORE', key, now, '+inf')) do
    if holder:sub(1, 1) == 'w' or ARGV[1]:sub(1, 1) == 'w' then return 0 end
  end
end
for _, key in ipairs(KEYS) do
  redis.call('ZADD', key, now + ARGV[2], ARGV[1])
  redis.call('PEXPIRE', key, ARGV[2])
end
return 1"""
LEAVE = "for _, key in ipairs(KEYS) do redis.call('ZREM', key, ARGV[1]) end return 1"


def describe(config):
    return Description(wait="limited", read_mode=True, acquire_all=True, options={"mistake": str})


def connect(config):
    client = redis.Redis(config.nodes[0]["host"], config.nodes[0]["port"], socket_timeout=0.25)
    mistake, process_id = config.options["mistake"], uuid.uuid4().hex

    def acquire(request):
        keys = request.keys[:1] if mistake == "locks-first-key" else request.keys
        shares_id = mistake == "readers-share-id" and request.mode == "read"
        holder = request.mode[0] + (process_id if shares_id else uuid.uuid4().hex)

        deadline = time.monotonic() + request.wait
        while not client.eval(TAKE, len(keys), *keys, holder, round(request.ttl * 1000)):
            if time.monotonic() >= deadline:
                return None
            time.sleep(config.retry)
        return Lease(release=lambda: client.eval(LEAVE, len(keys), *keys, holder) == 1)

    return acquire
