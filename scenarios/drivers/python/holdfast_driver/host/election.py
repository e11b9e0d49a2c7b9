"""Presents a leader election as a lock. Each term of a candidate is one lease."""

import threading
import time

from .. import DriverError, Lease
from . import greenlets

# A candidate does not report a failed attempt, so even a wait of 0 must leave time for one. The
# contract gives the only caller of a free lock this share of the TTL.
_SHORTEST_WAIT = 0.5


class _Candidate:
    """Follows the reports of one campaign. Any thread may report, also twice and with arguments."""

    def __init__(self):
        self.stop = None
        self.on_lost = None  # Of the acquire that has returned the current term.
        self._leads = threading.Event()
        self._lock = threading.Lock()

    def on_gain(self, *_):
        self._leads.set()

    def on_loss(self, *_):
        with self._lock:
            self._leads.clear()
            on_lost, self.on_lost = self.on_lost, None
        if on_lost:
            on_lost()

    def wait_for_term(self, seconds, on_lost):
        """Returns whether it leads within `seconds`. If so, the end of the term calls `on_lost`."""
        deadline = time.monotonic() + seconds
        while True:
            with self._lock:
                if self._leads.is_set():
                    self.on_lost = on_lost
                    return True
            if (left := deadline - time.monotonic()) <= 0:
                return False
            greenlets.wait_for(self._leads, left)


class Election:
    """The candidates of one process. `invoke(name, function, *arguments)` calls the driver."""

    def __init__(self, campaign, invoke):
        self._campaign = campaign
        self._invoke = invoke
        self._candidates = {}  # By key. A candidate keeps running after a loss.

    def acquire(self, request):
        """Returns a Lease once the key's candidate leads. After the wait, stops it instead."""
        candidate = self._candidates.get(request.key) or self._start(request.key)
        wait = max(request.wait, _SHORTEST_WAIT * request.ttl)
        if not candidate.wait_for_term(wait, request.on_lost):
            self._stop(request.key)  # This also resigns a term that begins just now.
            return None
        return Lease(
            release=lambda: self._stop(request.key),
            held=lambda: candidate.on_lost is request.on_lost,
        )

    def _start(self, key):
        candidate = _Candidate()
        callbacks = (candidate.on_gain, candidate.on_loss)
        candidate.stop = self._invoke("campaign", self._campaign, key, *callbacks)
        if not callable(candidate.stop):
            raise DriverError(f"campaign must return its stop function, not {candidate.stop!r}")
        self._candidates[key] = candidate
        return candidate

    def _stop(self, key):
        """Ignores the result of stop(), which may be false for a candidate that does not lead."""
        if candidate := self._candidates.pop(key, None):
            self._invoke("stop", candidate.stop)
