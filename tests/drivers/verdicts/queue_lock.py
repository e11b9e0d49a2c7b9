"""A first-come, first-served lock. Each poll of a waiter is also its heartbeat."""

import contextlib
import time
import uuid

import redis

from holdfast_driver import Description, Lease

# KEYS: the lock, the list of tickets, and the time at which each ticket lapses.
PRUNE = """
local clock = redis.call('time')
local now = clock[1] * 1000 + math.floor(clock[2] / 1000)
local function prune()
  for _, ticket in ipairs(redis.call('zrangebyscore', KEYS[3], '-inf', now)) do
    redis.call('lrem', KEYS[2], 0, ticket)
    redis.call('zrem', KEYS[3], ticket)
  end
end
"""
# ARGV: the ticket, the lease and the life of a heartbeat in milliseconds.
POLL = PRUNE + """
prune()
if redis.call('get', KEYS[1]) == ARGV[1] then
  return redis.call('pexpire', KEYS[1], ARGV[2])  -- The reply to an earlier poll was lost.
end
if not redis.call('zscore', KEYS[3], ARGV[1]) then redis.call('rpush', KEYS[2], ARGV[1]) end
redis.call('zadd', KEYS[3], now + ARGV[3], ARGV[1])
redis.call('pexpire', KEYS[2], 2 * ARGV[3])
redis.call('pexpire', KEYS[3], 2 * ARGV[3])
if redis.call('lindex', KEYS[2], 0) ~= ARGV[1] then return 0 end
if not redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return 0 end
redis.call('lpop', KEYS[2])
redis.call('zrem', KEYS[3], ARGV[1])
return 1
"""
LEAVE = PRUNE + """
prune()
redis.call('lrem', KEYS[2], 0, ARGV[1])
redis.call('zrem', KEYS[3], ARGV[1])
if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('del', KEYS[1])
"""


class FairLock:
    def __init__(self, client, poll_interval, heartbeat_ms):
        self.client = client
        self.poll_interval = poll_interval
        self.heartbeat_ms = heartbeat_ms

    def acquire(self, request):
        keys = (request.key, f"waiters:{request.key}", f"heartbeats:{request.key}")
        ticket, ttl_ms = uuid.uuid4().hex, round(request.ttl * 1000)
        give_up_at = time.monotonic() + request.wait
        while True:
            sent_at = time.monotonic()
            with contextlib.suppress(redis.RedisError):
                granted = self.client.eval(POLL, 3, *keys, ticket, ttl_ms, self.heartbeat_ms)
                if granted and time.monotonic() - sent_at < request.ttl / 2:
                    return Lease(token=ticket, release=lambda: self._leave(keys, ticket))
            left = give_up_at - time.monotonic()
            if left <= 0:
                with contextlib.suppress(redis.RedisError):
                    self._leave(keys, ticket)
                return None
            time.sleep(min(self.poll_interval, left))

    def _leave(self, keys, ticket):
        return self.client.eval(LEAVE, 3, *keys, ticket) == 1


def describe(config):
    return Description(claim="none", key="$key", packages=["redis"], options={"heartbeat_ms": int})


def connect(config):
    node = config.nodes[0]
    client = redis.Redis(node["host"], node["port"], socket_timeout=0.25, socket_connect_timeout=0.25, retry=None)
    return FairLock(client, config.retry, config.options["heartbeat_ms"]).acquire
