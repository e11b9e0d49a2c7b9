"""Calls the project's lock without Django."""

import os
from contextlib import AbstractContextManager

from shop.locks import Locks

locks = Locks(os.environ["REDIS_URL"], ttl=10, wait=10)


def hold(key: str) -> AbstractContextManager[None]:
    return locks.exclusive(key)
