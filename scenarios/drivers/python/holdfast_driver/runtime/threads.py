"""Puts `threading` on the scheduler.

Only locks and the life cycle of threads are replaced. The standard library builds conditions,
events, semaphores, queues, timers and thread pools from those.
"""

import _thread
import _threading_local
import queue
import signal
import sys
import threading
import time

from .builtin import Builtin
from .scheduler import MAIN_THREAD, current_ident


class Lock:
    """Implements threading.Lock."""

    scheduler = None

    def __init__(self):
        self._locked = False

    def acquire(self, blocking=True, timeout=-1):
        if self._locked:
            limit = None if timeout < 0 else timeout
            if not (blocking and self.scheduler.wait(lambda: not self._locked, limit)):
                return False
        self._locked = True
        return True

    def release(self):
        if not self._locked:
            raise RuntimeError("release unlocked lock")
        self._locked = False

    def locked(self):
        return self._locked

    def __exit__(self, *error):
        self.release()

    __enter__ = acquire
    _at_fork_reinit = __init__


def install(scheduler, on_start, crash):
    """Calls `on_start()` for each new thread, and `crash(error)` for an unhandled interrupt."""
    main = threading.main_thread()
    main._ident = main._native_id = MAIN_THREAD
    threading._active.clear()
    threading._active[MAIN_THREAD] = main

    Lock.scheduler = scheduler
    threading.Lock = threading._allocate_lock = _thread.allocate_lock = Lock
    threading._CRLock = None
    threading.get_ident = threading.get_native_id = _thread.get_ident = Builtin(current_ident)
    threading.local = _threading_local.local
    threading._time = queue.time = time.monotonic
    queue.SimpleQueue = queue._PySimpleQueue
    time.sleep = scheduler.sleep
    _install_life_cycle(scheduler, on_start)
    _install_interrupt(crash)


def _install_life_cycle(scheduler, on_start):
    def run(thread):
        thread._started.set()
        try:
            thread.run()
        except BaseException:
            threading.excepthook(threading.ExceptHookArgs((*sys.exc_info(), thread)))
        del threading._active[thread.ident]

    def start(thread):
        if thread.ident is not None:
            raise RuntimeError("threads can only be started once")
        on_start()
        thread._ident = thread._native_id = scheduler.spawn(lambda: run(thread))
        threading._active[thread.ident] = thread
        if scheduler.can_block():
            thread._started.wait()

    def is_alive(thread):
        return threading._active.get(thread.ident) is thread

    def join(thread, timeout=None):
        if thread.ident is None:
            raise RuntimeError("cannot join thread before it is started")
        if thread is threading.current_thread():
            raise RuntimeError("cannot join current thread")
        scheduler.wait(lambda: not is_alive(thread), timeout)

    threading.Thread.start = start
    threading.Thread.is_alive = is_alive
    threading.Thread.join = join


def _install_interrupt(crash):
    def interrupt_main(number=signal.SIGINT):
        handler = signal.getsignal(number)
        try:
            if callable(handler):
                handler(number, None)
        except BaseException as error:
            crash(error)

    signal.signal(signal.SIGINT, signal.default_int_handler)
    _thread.interrupt_main = interrupt_main
