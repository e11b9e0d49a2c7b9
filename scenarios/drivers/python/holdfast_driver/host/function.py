"""Presents a driver that is only the function `hold` as an acquire function.

Each form of `hold` becomes a context manager, which a lease keeps open in an exit stack.
"""

import ast
import contextlib
import contextvars
import dis
import functools
import inspect
import linecache
import re
import sys
import threading
from types import CodeType
from typing import Any, AsyncIterator, Awaitable, Callable, Iterator, Optional, Union

from .. import Description, DriverError, Lease, Request
from . import greenlets, records

Hold = Callable[..., Any]

# What every function declares. The project finds its servers itself.
DECLARED = dict.fromkeys(("own_settings", "multiple_nodes", "sentinel", "cluster"), True)
UNDECLARED_CANCELLATION = (
    'the lock has cancelled its job; return Description(claim="until_lost") from describe, and set '
    '"abort_on_loss": true in the lock file'
)
_FLAG_NAME = re.compile(r"_*(is_|lock_)?(acquired|locked|held|owned|obtained|got|ok|success|(has|have|got)_lock)")
_LATE_JOB = "the job was called after hold had ended; hold must wait for its lock and its job"


def takes_job(hold: Hold) -> bool:
    """Returns whether this is hold(key, job), and not hold(key)."""
    for arguments in (["key"], ["key", "job"]):
        with contextlib.suppress(TypeError):
            inspect.signature(hold).bind(*arguments)
            return "job" in arguments
    raise DriverError("hold must be a function that takes (key) or (key, job)")


def has_own_thread(hold: Hold) -> bool:
    """Returns whether `hold` runs in a thread of its own, which no `cancel` fault reaches."""
    return takes_job(hold) and not inspect.iscoroutinefunction(hold)


def find_unkept_promise(hold: Hold, description: Description) -> Optional[str]:
    """Returns why `hold` cannot have this description, or None."""
    features = ("extend", "watchdog", "read_mode", "acquire_all", "store", "election")
    unkept = {name: getattr(description, name) for name in features} | {
        "reentrant": description.reentrant and takes_job(hold),
        "claim": description.claim == "deadline",
        "wait": description.wait == "limited",
        "backend": description.backend != "redis",
    }
    for name in filter(unkept.get, unkept):
        promise = f"{name}={getattr(description, name)!r}"
        return f"hold cannot keep {promise}; remove that from describe, or write connect instead"
    return None


def acquire(
    hold: Hold, description: Description, request: Request
) -> Union[Lease, None, Awaitable[Optional[Lease]]]:
    """Calls `hold`. Returns a lease once the protected code may run, or None if it may not."""
    if not takes_job(hold):
        manager = hold(request.key)
    elif has_own_thread(hold):
        manager = _in_thread(hold, request.key)
    else:
        manager = _in_task(hold, request)

    if hasattr(manager, "__enter__"):
        if description.claim == "until_lost":
            raise DriverError('claim="until_lost" needs an async lock that cancels its holder')
        with contextlib.ExitStack() as stack:
            if _is_acquired(stack.enter_context(manager), manager, "__enter__"):
                return Lease(release=stack.pop_all().close)
        return None
    return _acquire_in_task(manager)


async def _acquire_in_task(manager: Any) -> Optional[Lease]:
    while inspect.isawaitable(manager) and not hasattr(manager, "__aenter__"):
        manager = await manager
    async with contextlib.AsyncExitStack() as stack:
        if hasattr(manager, "__aenter__"):
            value, method = await stack.enter_async_context(manager), "__aenter__"
        elif hasattr(manager, "__enter__"):
            value, method = stack.enter_context(manager), "__enter__"
        else:
            raise DriverError(
                f"hold(key) must return a context manager, not {manager!r}; "
                "for any other lock, write hold(key, job)"
            )
        if _is_acquired(value, manager, method):
            return Lease(release=stack.pop_all().aclose)
    return None


def _is_acquired(value: object, manager: object, method: str) -> bool:
    """Interprets the `value` of `with manager as value`. Raises DriverError if that is a guess.

    None can mean either: it is the value of a bare `yield`, but also the reply to a failed SET NX.
    So can an object whose callers read a flag.
    """
    if value is False:
        return False
    if value and not isinstance(value, tuple) and not _has_cleared_flag(value, method):
        return True
    if value is None and not _has_values(manager, method):
        return True
    raise DriverError(
        f"the context manager of hold(key) gave {value!r}, which does not say whether it has the "
        "lock; write hold(key, job), and call job() in a `with` block if it has, or give True or False"
    )


def _has_cleared_flag(value: object, method: str) -> bool:
    """Returns whether the object has a false attribute that may say whether it has the lock.

    That is one with a telling name, or one that the object's own `method` sets to False.
    """
    code = getattr(getattr(type(value), method, None), "__code__", None)
    set_on_entry = {one.argval for one in dis.get_instructions(code) if one.opname == "STORE_ATTR"} if code else set()
    # A property may ask Redis, so only those about the acquire itself are read.
    names = {*getattr(value, "__dict__", ()), *getattr(value, "__slots__", ()), "acquired", "is_acquired"}
    flags = {name: getattr(value, name, True) for name in sorted(names)}
    return any(
        (flag is False and name in set_on_entry) or (_FLAG_NAME.fullmatch(name) and not flag)
        for name, flag in flags.items()
    )


def _has_values(manager: object, method: str) -> bool:
    """Returns whether the manager's source can give a value to `as`, or cannot be read."""
    generator = getattr(manager, "gen", None)  # Of contextlib's decorators.
    frame = getattr(generator, "gi_frame", None) or getattr(generator, "ag_frame", None)
    if frame:
        linecache.lazycache(frame.f_code.co_filename, frame.f_globals)  # For a module in a ZIP file.
        return _has_operand(frame.f_code, (ast.Yield, ast.YieldFrom))

    function = inspect.unwrap(getattr(type(manager), method))
    if not inspect.isfunction(function):
        return True
    linecache.lazycache(function.__code__.co_filename, function.__globals__)
    return _has_operand(function.__code__, (ast.Return,))


@functools.cache
def _has_operand(code: CodeType, kinds: Any) -> bool:
    """Returns whether a node of these kinds has an operand in the code, or its source is unknown."""
    # inspect.getsource() would resolve the path of every loaded module, and do so in every run.
    lines = linecache.getlines(code.co_filename)[code.co_firstlineno - 1:]
    if not lines or code.co_name == "<lambda>":
        return True
    source = "".join(inspect.getblock(lines))
    try:
        tree = ast.parse(f"if True:\n{source}" if source[0].isspace() else source)
    except SyntaxError:
        return True
    return any(getattr(node, "value") for node in ast.walk(tree) if isinstance(node, kinds))


def _wait(event: threading.Event) -> None:
    while not event.is_set():
        greenlets.wait_for(event, 24 * 3600)  # type: ignore[no-untyped-call]


@contextlib.contextmanager
def _in_thread(hold: Hold, key: str) -> Iterator[bool]:
    """Runs hold(key, job) in a thread. The job lasts as long as the block, and ends like it."""
    decided, left, returned = threading.Event(), threading.Event(), threading.Event()
    calls = 0
    thrown: list[BaseException] = []  # What the job is to raise.
    raised: list[BaseException] = []  # What `hold` has raised.

    def job(*_: object, **__: object) -> None:
        nonlocal calls
        if "asyncio" in sys.modules and sys.modules["asyncio"]._get_running_loop():
            raise DriverError("the job would block an event loop; write async def hold(key, job)")
        if returned.is_set() and not calls:
            raise DriverError(_LATE_JOB)
        calls += 1
        decided.set()
        _wait(left)
        if thrown:
            raise thrown.pop()  # If `hold` tries the job again, that succeeds at once.

    def run(own: Optional[records.Calls]) -> None:
        if own:
            own.run_here()
        try:
            if inspect.isawaitable(hold(key, job)):
                raise DriverError("hold returned an awaitable; write async def hold(key, job)")
        except BaseException as error:
            raised.append(error)
        returned.set()
        decided.set()

    arguments = (run, records.current_calls())
    threading.Thread(target=contextvars.copy_context().run, args=arguments, daemon=True).start()
    _wait(decided)
    if raised and not calls:
        raise raised[0]
    try:
        yield calls > 0
    except BaseException as error:
        thrown.append(error)
    left.set()
    _wait(returned)
    if raised:
        raise raised[0]


@contextlib.asynccontextmanager
async def _in_task(hold: Hold, request: Request) -> AsyncIterator[bool]:
    """Like _in_thread(), for an async function. If that cancels the job, the lock is lost."""
    import asyncio  # Most drivers do not need it, and it is slow to load.

    entered, left = asyncio.get_running_loop().create_future(), asyncio.Event()
    thrown: list[BaseException] = []

    async def job(*_: object, **__: object) -> None:
        if not entered.done():
            if task.done():
                raise DriverError(_LATE_JOB)
            entered.set_result(None)
        try:
            await left.wait()
        except asyncio.CancelledError:
            request.on_lost()
            raise
        if thrown:
            raise thrown.pop()

    async def run(own: Optional[records.Calls]) -> None:
        if own:
            own.run_here()
        await hold(request.key, job)

    task: asyncio.Task[None] = asyncio.create_task(run(records.current_calls()))
    while not entered.done() and not task.done():
        try:
            await asyncio.wait([entered, task], return_when=asyncio.FIRST_COMPLETED)
        except asyncio.CancelledError:
            if not entered.done():
                task.cancel()
    if not entered.done():
        task.result()

    try:
        yield entered.done()
    except BaseException as error:
        thrown.append(error)
    left.set()
    await asyncio.wait([task])
    if not task.cancelled():
        task.result()
