"""Passes the messages of Holdfast to the threads of the callers, in both worlds."""

import collections
import threading
import time

from .. import Cancelled


class Inbox:
    """`interrupt(ident)` must raise Cancelled in the thread with that identifier."""

    def __init__(self, new_queue, interrupt):
        # A queue for each caller's number.
        self.calls = collections.defaultdict(new_queue, {0: new_queue()})
        self._interrupt = interrupt
        self._lock = threading.Lock()
        self._threads = {}  # The thread of each cancellable call in progress.
        self._cancelled = set()

    def deliver(self, message):
        """Queues a call, or carries out a `cancel`. Does not block."""
        if message["type"] != "cancel":
            self.calls[message.get("caller", 0)].put(message)
            return
        with self._lock:
            self._cancelled.add(message["id"])
            if message["id"] in self._threads:
                self._interrupt(self._threads[message["id"]])

    def run_cancellable(self, call_id, function):
        """Returns `function()`, or None if the call is cancelled before that has returned."""
        result = None
        try:
            try:
                with self._lock:
                    self._threads[call_id] = threading.get_ident()
                    too_late = call_id in self._cancelled
                result = None if too_late else function()
            finally:
                with self._lock:
                    del self._threads[call_id]
                if call_id in self._cancelled:
                    time.sleep(0.001)  # Takes an interrupt that is still on its way.
        except Cancelled:
            pass
        return result
