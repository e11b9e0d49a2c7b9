"""A wrapper for functions that replace built-in ones."""

import functools


class Builtin(functools.partial):
    """Does not become a method when a class stores it, as in `clock = time.monotonic`."""

    def __get__(self, instance, owner=None):
        return self
