"""A reentrant lock for `with` blocks. Durations are in seconds.

The key is a hash with one field for each level of its owner. Unlike a counter, that lets a command
be repeated or lost.
"""

import contextlib
import threading
import time
import uuid

import redis

# ARGV has the outermost level, this level, and the TTL. Only the outermost level creates the key.
ENTER = """
if redis.call('HEXISTS', KEYS[1], ARGV[1]) == 0 and (ARGV[1] ~= ARGV[2] or redis.call('EXISTS', KEYS[1]) == 1) then
  return 0
end
redis.call('HSET', KEYS[1], ARGV[2], 1)
return redis.call('PEXPIRE', KEYS[1], ARGV[3])"""
LEAVE = """
if ARGV[1] == ARGV[2] and redis.call('HEXISTS', KEYS[1], ARGV[1]) == 1 then return redis.call('DEL', KEYS[1]) end
return redis.call('HDEL', KEYS[1], ARGV[2])"""
EXTEND = """return redis.call('HEXISTS', KEYS[1], ARGV[1]) == 1 and redis.call('PEXPIRE', KEYS[1], ARGV[2])"""


class NotAcquired(Exception):
    pass


class NotOwned(Exception):
    pass


class Locks(threading.local):
    """The locks of a process. Each thread is an owner."""

    def __init__(self, client, retry):
        self.client = client
        self.retry = retry
        self.outermost = {}  # The level that has created each key.

    @contextlib.contextmanager
    def locked(self, key, ttl, wait):
        """Yields the level, for owns() and extend(). Raises NotAcquired after `wait`."""
        level = uuid.uuid4().hex
        outermost = self.outermost.get(key, level)
        self._enter(key, outermost, level, ttl, wait)
        self.outermost[key] = outermost
        try:
            yield level
        finally:
            if level == outermost:
                del self.outermost[key]
            if not self._leave(key, outermost, level):
                raise NotOwned(key)

    def owns(self, key, level):
        return self.client.hexists(key, level)

    def extend(self, key, level, ttl):
        return self.client.eval(EXTEND, 1, key, level, round(ttl * 1000)) == 1

    def _enter(self, key, outermost, level, ttl, wait):
        give_up_at = time.monotonic() + wait
        try:
            while not self.client.eval(ENTER, 1, key, outermost, level, round(ttl * 1000)):
                # A nested level fails only if the lock is lost, and waiting does not bring it back.
                if level != outermost or time.monotonic() >= give_up_at:
                    raise NotAcquired(key)
                time.sleep(self.retry)
        except redis.RedisError:
            self._leave(key, outermost, level)  # Only the reply may have been lost.
            raise

    def _leave(self, key, outermost, level):
        return self.client.eval(LEAVE, 1, key, outermost, level) == 1
