"""Runs a driver with real time, sockets and threads."""

import contextlib
import os
import queue
import signal
import threading

from .channel import error_text
from .driver_file import DriverFile
from .session import Session, report_thread_failures

# _thread.interrupt_main() does not wake a blocked main thread, so that thread polls.
_INTERRUPT_POLL_SECONDS = 0.005


def serve(channel, path, hello):
    """Serves one client on the main thread. Does not return."""
    messages = queue.SimpleQueue()

    # A separate reader ends the process when Holdfast exits, even if a call hangs.
    def read_messages():
        while True:
            messages.put(channel.receive())

    def next_message():
        while True:
            with contextlib.suppress(queue.Empty):
                return messages.get(timeout=_INTERRUPT_POLL_SECONDS)

    threading.Thread(target=read_messages, daemon=True).start()
    signal.signal(signal.SIGINT, signal.default_int_handler)
    report_thread_failures(channel.fail)
    driver = DriverFile(path, hello)
    module = driver.load()
    driver.handshake(module, channel.send)
    try:
        Session(driver, module, messages.get(), channel.send).serve(next_message)
    except (SystemExit, KeyboardInterrupt) as error:
        channel.send("crash", message=error_text(error))
        os._exit(1)
