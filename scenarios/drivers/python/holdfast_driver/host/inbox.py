"""Passes the calls of Holdfast to the threads of the callers, and cancels them."""

import collections
import contextlib
import ctypes
import queue
import signal
import threading
import time

from .. import Cancelled
from . import greenlets


def _raise_cancelled(number, frame):
    raise Cancelled


def _interrupt(thread):
    """Only a signal ends a blocking call, and Python handles signals only in the main thread."""
    if thread is threading.main_thread():
        signal.pthread_kill(thread.ident, signal.SIGUSR1)
    else:
        exception = ctypes.py_object(Cancelled)
        ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread.ident), exception)


def _interruptible():
    """Returns a context with the function that raises Cancelled in this thread or greenlet."""
    if greenlets.is_patched():
        return greenlets.interruptible(Cancelled)
    thread = threading.current_thread()
    return contextlib.nullcontext(lambda: _interrupt(thread))


class Inbox:
    def __init__(self):
        signal.signal(signal.SIGUSR1, _raise_cancelled)
        self._calls = collections.defaultdict(queue.SimpleQueue)  # By the caller's number.
        self._doorbells = {}  # Of the callers that share their thread with greenlets.
        self._lock = threading.Lock()
        self._cancellers = {}  # By the id of a call in progress.
        self._cancelled = set()

    def deliver(self, message):
        """Queues a call, or carries out a `cancel`. Does not block."""
        if message["type"] != "cancel":
            self._put(message.get("caller", 0), message)
            return
        with self._lock:
            self._cancelled.add(message["id"])
            self._cancellers.pop(message["id"], lambda: None)()

    def wake(self, caller):
        """Lets a caller that waits in next_call() handle its signals."""
        self._put(caller, None)

    def _put(self, caller, call):
        self._calls[caller].put(call)
        if caller in self._doorbells:
            self._doorbells[caller].ring()

    def _get(self, caller):
        if greenlets.library():
            if caller not in self._doorbells:
                self._doorbells[caller] = greenlets.Doorbell()
            while self._calls[caller].empty():
                self._doorbells[caller].wait()
        return self._calls[caller].get()

    def next_call(self, caller):
        while not (call := self._get(caller)):
            pass
        return call

    def on_cancel(self, call_id, cancel):
        """Calls `cancel()` when the call is cancelled, which may be now."""
        with self._lock:
            if call_id in self._cancelled:
                cancel()
            else:
                self._cancellers[call_id] = cancel

    def run_interruptible(self, call_id, function, argument):
        """Returns `function(argument)`, or None if a `cancel` has made that raise Cancelled."""
        results = []
        with contextlib.suppress(Cancelled), _interruptible() as interrupt:
            try:
                self.on_cancel(call_id, interrupt)
                # C code stores the result, so that no interrupt can come between and drop a lease.
                results.extend(map(function, [argument]))
            finally:
                with self._lock:
                    self._cancellers.pop(call_id, None)
                if call_id in self._cancelled:
                    time.sleep(0.001)  # Takes an interrupt that is still on its way.
        return results[0] if results else None
