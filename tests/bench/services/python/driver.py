"""Starts the Django project as a worker of its web server does, and calls its lock."""

from contextlib import AbstractContextManager

from django.urls import get_resolver

import shop.wsgi  # noqa: F401
from shop.cache import locks

get_resolver().check()  # Imports every view, as the first request does.


def hold(key: str) -> AbstractContextManager[None]:
    return locks.exclusive(key)
