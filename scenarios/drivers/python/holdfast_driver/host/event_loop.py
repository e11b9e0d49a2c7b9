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
    import asyncio  # Most drivers do not need it, and it is slow to load.

    loop = asyncio.new_event_loop()
    threading.Thread(target=_run, args=(loop,), daemon=True).start()
    return loop


def tasks():
    """Returns the unfinished tasks. Does not start the loop."""
    if _loop.cache_info().currsize == 0:
        return set()
    import asyncio

    return asyncio.all_tasks(_loop())


def wait_for(awaitable, on_start=None):
    """Runs `awaitable` in a task until that ends, and returns its result.

    Calls `on_start(cancel)` first. Any thread may call `cancel()` to cancel the task. The result
    is then None, unless the task has finished or goes on.
    """
    import asyncio

    async def run():
        if not on_start:
            return await awaitable
        task = asyncio.current_task()
        on_start(lambda: loop.call_soon_threadsafe(task.cancel))
        try:
            return await awaitable
        except asyncio.CancelledError:
            return None

    with _starting:
        loop = _loop()
    return asyncio.run_coroutine_threadsafe(run(), loop).result()
