"""Runs a driver with real time, sockets and threads."""

import contextlib
import ctypes
import os
import queue
import signal
import threading

from .. import Cancelled
from .channel import error_text
from .driver_file import DriverFile
from .inbox import Inbox
from .session import Session, report_thread_failures

# _thread.interrupt_main() does not wake a blocked main thread, so that thread polls.
_INTERRUPT_POLL_SECONDS = 0.005


def _raise_cancelled(number, frame):
    raise Cancelled


def _interrupt(ident):
    """Only a signal ends a blocking call, and Python handles signals only in the main thread."""
    if ident == threading.main_thread().ident:
        signal.pthread_kill(ident, signal.SIGUSR1)
    else:
        exception = ctypes.py_object(Cancelled)
        ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(ident), exception)


def serve(channel, path, hello):
    """Serves one process, whose first caller is the main thread. Does not return."""
    inbox = Inbox(queue.SimpleQueue, _interrupt)

    # A separate reader ends the process when Holdfast exits, even if a call hangs.
    def read_messages():
        while True:
            inbox.deliver(channel.receive())

    def next_call(calls):
        while True:
            with contextlib.suppress(queue.Empty):
                return calls.get(timeout=_INTERRUPT_POLL_SECONDS)

    def crash(error):
        channel.send("crash", message=error_text(error))
        os._exit(1)

    threading.Thread(target=read_messages, daemon=True).start()
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGUSR1, _raise_cancelled)
    report_thread_failures(channel.fail)
    driver = DriverFile(path, hello)
    module = driver.load()
    driver.handshake(module, channel.send)
    try:
        Session(driver, module, inbox.calls[0].get(), inbox, channel.send, crash).serve(next_call)
    except (SystemExit, KeyboardInterrupt) as error:
        crash(error)
