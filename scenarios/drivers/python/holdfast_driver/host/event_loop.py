"""Runs the awaitables of a driver on one asyncio event loop, which has its own thread."""

import functools
import threading

_starting = threading.Lock()


def _run(loop):
    """Passes an exit or interrupt in a task to the caller that waits for it, and goes on."""
    while True:
        try:
            loop.run_forever()
        except (SystemExit, KeyboardInterrupt):
            pass


@functools.cache
def _loop():
    import asyncio

    loop = asyncio.new_event_loop()
    threading.Thread(target=_run, args=(loop,), daemon=True).start()
    return loop


def wait_for(awaitable):
    """Returns the result of `awaitable`. An interrupt of the calling thread cancels it."""
    # The Python runtime must patch the standard library before this import.
    import asyncio

    async def task():
        return await awaitable

    with _starting:
        loop = _loop()
    future = asyncio.run_coroutine_threadsafe(task(), loop)
    try:
        return future.result()
    finally:
        future.cancel()
