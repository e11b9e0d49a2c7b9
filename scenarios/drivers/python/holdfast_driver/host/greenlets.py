"""Lets the host cooperate with gevent or eventlet, if the driver has imported one of them.

Their greenlets share a thread, and run only while all others wait through the library. After
monkey patching, the callers are greenlets too. The thread that reads the channel stays a real one.
"""

import contextlib
import gc
import importlib
import os
import sys
import time
from os import read, write  # eventlet's replacements are not for real threads.

_SELECT_MODULES = {"gevent": "gevent.select", "eventlet": "eventlet.green.select"}


def _patcher():
    """Returns the name of the library that has replaced Python's blocking calls, or None."""
    socket = getattr(sys.modules.get("socket"), "socket", None)
    packages = [str(getattr(one, "__module__", "")).split(".")[0] for one in (socket, time.sleep)]
    return next((name for name in packages if name in _SELECT_MODULES), None)


def is_patched():
    return _patcher() is not None


def library():
    """Returns the module gevent or eventlet, or None."""
    return next(filter(None, map(sys.modules.get, (_patcher(), *_SELECT_MODULES))), None)


def wait_for(event, seconds):
    """Waits for a threading.Event. Without monkey patching, polls it so that greenlets can run."""
    if not library() or is_patched():
        event.wait(seconds)
        return
    deadline = time.monotonic() + seconds
    while not event.is_set() and time.monotonic() < deadline:
        library().sleep(0.01)


class Doorbell:
    """Any thread may ring it. One greenlet waits for that, and lets the others run."""

    def __init__(self):
        self._reading, self._writing = os.pipe()

    def ring(self):
        write(self._writing, b"!")

    def wait(self):
        """Returns once for each ring."""
        select = importlib.import_module(_SELECT_MODULES[library().__name__]).select
        while not select([self._reading], [], [])[0]:
            pass
        read(self._reading, 1)

    def close(self):
        os.close(self._reading)
        os.close(self._writing)


@contextlib.contextmanager
def interruptible(error):
    """Yields a function with which any thread can raise `error` in the current greenlet."""
    green, bell = library(), Doorbell()
    target = green.getcurrent()

    def watch():
        bell.wait()
        green.kill(target, error)

    watcher = green.spawn(watch)
    try:
        yield bell.ring
    finally:
        watcher.kill()
        bell.close()


def suspended_frames():
    """Returns the innermost frame of each greenlet that waits."""
    if not library():
        return []
    gc.unfreeze()  # Only the collector knows all greenlets, and it does not list frozen objects.
    kind = sys.modules["greenlet"].greenlet
    return [
        one.gr_frame for one in gc.get_objects() if issubclass(type(one), kind) and one.gr_frame
    ]


def is_in_library(frame):
    return str(frame.f_globals.get("__name__")).split(".")[0] in _SELECT_MODULES
