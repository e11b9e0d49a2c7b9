"""Runs a driver with real time, sockets and threads."""

import ctypes
import os
import queue
import random
import signal
import threading

from .. import Cancelled
from .channel import error_text
from .driver_file import DriverFile
from .inbox import Inbox
from .session import Session, report_thread_failures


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

    # _thread.interrupt_main() does not wake a blocked main thread, but it writes to this pipe.
    def wake_main_thread():
        while os.read(signals, 1):
            inbox.calls[0].put(None)

    def next_call(calls):
        while not (call := calls.get()):
            pass
        return call

    def crash(error):
        channel.send("crash", message=error_text(error))
        os._exit(1)

    signals, wakeup = os.pipe()
    os.set_blocking(wakeup, False)
    signal.set_wakeup_fd(wakeup)
    for task in (read_messages, wake_main_thread):
        threading.Thread(target=task, daemon=True).start()
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGUSR1, _raise_cancelled)
    report_thread_failures(channel.fail)
    driver = DriverFile(path, hello)
    module = driver.load()
    driver.handshake(module, channel.send)
    try:
        start = next_call(inbox.calls[0])
        random.seed()  # This process may be a copy of a snapshot.
        Session(driver, module, start, inbox, channel.send, crash).serve(next_call)
    except (SystemExit, KeyboardInterrupt) as error:
        crash(error)
