"""Runs simulated threads, one at a time, as greenlets."""

import itertools
import math
import random

from greenlet import getcurrent, greenlet

from .. import Cancelled, DriverError

MAIN_THREAD = 1


def current_ident():
    """Returns the running thread's identifier. Imports before a run belong to the main thread."""
    return getattr(getcurrent(), "ident", MAIN_THREAD)


class Scheduler:
    """Switches threads only when one blocks. The seed chooses among the runnable threads."""

    def __init__(self, clock):
        self._clock = clock
        self._root = getcurrent()
        self._choices = random.Random(0)
        self.reset(0)

    def reset(self, seed):
        """Discards all threads."""
        self._choices.seed(f"scheduler {seed}")
        self._idents = itertools.count(MAIN_THREAD + 1)
        # Maps each waiting thread to its wake-up condition and its deadline, if any.
        self._waiting = {}
        self._interrupted = set()

    def spawn(self, function, ident=None):
        """Creates a runnable thread and returns its identifier. Its errors propagate from run()."""
        thread = greenlet(function, self._root)
        thread.ident = ident or next(self._idents)
        self._waiting[thread] = (lambda: True, None)
        return thread.ident

    def interrupt(self, ident):
        """Raises Cancelled in a thread when its wait ends. That of the main thread ends at once."""
        self._interrupted.add(ident)

    def can_block(self):
        """Returns whether the caller is a simulated thread."""
        return getcurrent() is not self._root

    def wait(self, condition, timeout=None):
        """Blocks until `condition()` is true or `timeout` seconds pass. Returns its last result."""
        result = condition()
        if result or (timeout is not None and timeout <= 0):
            return result
        if not self.can_block():
            raise DriverError("a module blocks while it is imported; move that code into connect()")
        deadline = None if timeout is None else self._clock.now + math.ceil(timeout * 1e6)
        self._waiting[getcurrent()] = (condition, deadline)
        self._root.switch()
        if current_ident() in self._interrupted:
            self._interrupted.remove(current_ident())
            raise Cancelled
        return condition()

    def sleep(self, seconds):
        """Blocks the thread. sleep(0) takes 1 ms, so that a loop around it ends in few steps."""
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        self.wait(lambda: False, seconds or 1e-3)

    def run(self, expire):
        """Runs threads until all are blocked. Returns the earliest deadline, or None.

        Waits time out only if `expire` is set. Otherwise, the first step after a pause would
        time out a read whose reply has arrived and is delivered by the next step.
        """
        while runnable := [
            thread
            for thread, (condition, deadline) in self._waiting.items()
            if condition()
            or (expire and deadline is not None and deadline <= self._clock.now)
            or (thread.ident == MAIN_THREAD and MAIN_THREAD in self._interrupted)
        ]:
            thread = runnable[int(self._choices.random() * len(runnable))]
            del self._waiting[thread]
            thread.switch()
        return min((end for _, end in self._waiting.values() if end is not None), default=None)
