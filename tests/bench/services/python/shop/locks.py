"""Locks that all workers of the shop share."""

import contextlib
import logging
from collections.abc import Iterator

import redis

logger = logging.getLogger(__name__)


class Busy(Exception):
    """Another worker kept the lock for the whole wait."""


class Locks:
    def __init__(self, url: str, ttl: float, wait: float) -> None:
        self.client = redis.Redis.from_url(url, socket_timeout=2)
        self.ttl = ttl
        self.wait = wait

    @contextlib.contextmanager
    def exclusive(self, name: str) -> Iterator[None]:
        """Runs the block under the lock. Raises Busy if the lock stays taken."""
        lock = self.client.lock(f"lock:{name}", timeout=self.ttl, blocking_timeout=self.wait)
        if not lock.acquire():
            raise Busy(name)
        try:
            yield
        finally:
            try:
                lock.release()
            except redis.RedisError:
                logger.warning("could not release the lock %s", name)
