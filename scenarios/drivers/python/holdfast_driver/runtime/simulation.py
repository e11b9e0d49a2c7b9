"""Imports a driver under the runtime, and forks one process for each run."""

import ctypes
import functools
import gc
import importlib
import itertools
import os
import queue
import signal
import threading
from os import _exit

from .. import DriverError
from ..host.channel import DESCRIPTOR, EXIT_DISCONNECTED, error_text
from ..host.driver_file import PROTOCOL, DriverFile
from ..host.inbox import Inbox
from ..host.session import Session, report_thread_failures
from . import clock, polling, sockets, threads
from .entropy import Entropy
from .guard import Guard
from .modules import SharedModules
from .network import Network
from .scheduler import MAIN_THREAD, Scheduler

# Finalizers close sockets, so cycles are collected at fixed steps and not by allocation count.
_STEPS_PER_COLLECTION = 500
_EXIT_UNSUITED = 71
_PR_SET_PDEATHSIG = 1
_prctl = ctypes.CDLL(None).prctl


class Simulation:
    """The runtime of this process. Creating it patches the standard library permanently."""

    def __init__(self, channel):
        self._channel = channel
        self._clock = clock.Clock()
        self._scheduler = Scheduler(self._clock)
        self._network = Network(channel.queue)
        self._entropy = Entropy()
        self._guard = Guard()
        self._inbox = Inbox(queue.SimpleQueue, self._scheduler.interrupt)
        self.modules = SharedModules()

        clock.install(self._clock)
        threads.install(self._scheduler, self.modules.mark_importer, self._crash)
        self._entropy.install(self.modules.mark_importer)
        sockets.install(self._network, self._scheduler, self._guard.reject)
        polling.install(self._scheduler, self._guard.reject)
        self._guard.install()
        report_thread_failures(channel.fail)
        os._exit = lambda status: self._crash(SystemExit(status))

    def load(self, driver):
        """Returns the driver's module, or None if its import needs what this runtime lacks."""
        try:
            return driver.load()
        except DriverError:
            if not self._guard.has_rejected:
                raise
        return None

    def suits(self, driver):
        """Returns whether this runtime can simulate the driver, judging from a silent trial."""
        if driver.description.system_runtime:
            return False
        child = _fork()
        if child == 0:
            try:
                self._try_out(driver)
            finally:
                _exit(0)
        return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) != _EXIT_UNSUITED

    def _try_out(self, driver):
        """Connects and begins an acquire. No server answers, and Holdfast sees no message."""
        for descriptor in (2, DESCRIPTOR):
            os.dup2(os.open(os.devnull, os.O_WRONLY), descriptor)
        config, server = driver.config(), {"host": "trial", "port": 6379}
        node = {**server, "cluster": [], "master": "trial", "sentinels": [server]}
        step = {"now": 0, "wall": 0, "client": "trial", "seed": 0, "id": 1, "key": "trial"}
        start = {**step, "type": "start", "nodes": [node] * config.node_count}

        self._begin(driver, start, lambda error: _exit(_EXIT_UNSUITED))
        self._step(start)
        self._step({**step, "type": "acquire", "ttl_ms": config.ttl * 1000, "wait_ms": 0})
        if any(map(_is_ordered_by_address, gc.get_objects())):
            _exit(_EXIT_UNSUITED)

    def _begin(self, driver, start, on_escape):
        self._guard.arm(on_escape)
        self._entropy.reset(start["seed"], start["client"])
        self._scheduler.reset(start["seed"])
        self._scheduler.spawn(lambda: self._main_thread(driver, start), MAIN_THREAD)

    def run(self, driver, start):
        """Serves the steps from `start` until `stop` or a crash, and exits without cleanup."""
        self._begin(driver, start, self._channel.fail)
        message = start
        for step in itertools.count(1):
            if step % _STEPS_PER_COLLECTION == 0:
                self._scheduler.spawn(gc.collect)
            self._step(message)
            message = self._channel.receive()
            if message["type"] == "stop":
                _exit(0)

    def _step(self, message):
        self._clock.now, self._clock.wall = message["now"], message["wall"]
        kind = message["type"]
        if kind in ("connected", "data", "closed"):
            self._network.deliver(message)
        elif kind not in ("start", "timer"):
            self._inbox.deliver(message)
        self._channel.send("idle", next=self._scheduler.run(expire=kind == "timer"))

    def _main_thread(self, driver, start):
        try:
            send = self._channel.queue
            session = Session(driver, driver.load(), start, self._inbox, send, self._crash)
            session.serve(self._next_call)
        except (SystemExit, KeyboardInterrupt) as error:
            self._crash(error)

    def _next_call(self, calls):
        self._scheduler.wait(calls.qsize)
        return calls.get_nowait()

    def _crash(self, error):
        self._channel.send("crash", message=error_text(error))
        _exit(0)


def _is_ordered_by_address(value):
    """Returns whether `value` is a set of objects. Sets of threads and classes are harmless."""
    if type(value) not in (set, frozenset):
        return False
    objects = [member for member in value if type(member).__hash__ is object.__hash__]
    return sum(not isinstance(member, (threading.Thread, type)) for member in objects) > 1


def _fork():
    child = os.fork()
    if child == 0:
        # A run that is stuck in a loop would not notice that Holdfast was killed.
        _prctl(_PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))
    return child


def _warm_up():
    """Does once what common libraries would otherwise repeat in each run."""
    importlib.import_module("secrets")
    # The first call draws a random name, which would make its caller's package a per-run import.
    importlib.import_module("tempfile").gettempdir()
    metadata = importlib.import_module("importlib.metadata")
    metadata.version = functools.cache(metadata.version)


def serve(channel, path, hello):
    """Serves any number of runs. Does not return."""
    gc.disable()
    simulation = Simulation(channel)
    _warm_up()
    driver = DriverFile(path, hello)

    def suits_runtime():
        simulation.modules.unload_per_run_modules()
        gc.freeze()
        return simulation.suits(driver)

    # Without "sim" in the reply, Holdfast starts the driver again under the system-call runtime.
    if module := simulation.load(driver):
        driver.handshake(module, channel.send, suits_runtime)
    else:
        channel.send("hello", protocol=PROTOCOL, worlds=["live"])
    while True:
        message = channel.receive()
        if message["type"] == "start":
            child = _fork()
            if child == 0:
                simulation.run(driver, message)
            status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
            if status == EXIT_DISCONNECTED:
                _exit(status)
            if status < 0:  # The host may have killed the process, for example for lack of memory.
                raise ChildProcessError(f"the interpreter was ended by signal {-status}")
            if status > 0:
                channel.queue("crash", message=f"the interpreter ended with status {status}")
        # This ends the child's last step, or a step between a crash and `stop`.
        channel.send("idle", next=None)
