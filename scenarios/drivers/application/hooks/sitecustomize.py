"""On SIGURG, prints the stacks of the signalled thread and of its asyncio tasks."""

import _signal  # The module `signal` would slow down every start.
import faulthandler
import os
import sys


def print_tasks(*_):
    asyncio = sys.modules.get("asyncio")
    loop = asyncio and asyncio._get_running_loop()
    for task in asyncio.all_tasks(loop) if loop else ():
        stack, step = "", task.get_coro()
        while frame := getattr(step, "cr_frame", None):
            stack = f'  File "{frame.f_code.co_filename}", line {frame.f_lineno}\n{stack}'
            step = step.cr_await
        os.write(2, f"Stack\n{stack}".encode())


_signal.signal(_signal.SIGURG, print_tasks)
faulthandler.register(_signal.SIGURG, 2, all_threads=False, chain=True)  # It works in C code, too.

# Load the module that this one hides. Python ignores the error if there is none.
sys.path.remove(os.path.dirname(__file__))
del sys.modules["sitecustomize"]
import sitecustomize
