"""Imports a driver under the runtime, and forks one process for each run."""

import ctypes
import functools
import gc
import importlib
import itertools
import os
import queue
import signal
from os import _exit

from ..host.channel import EXIT_DISCONNECTED, error_text
from ..host.driver_file import DriverFile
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
        self._guard = Guard(channel.fail)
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

    def run(self, driver, start):
        """Serves the steps from `start` until `stop` or a crash, and exits without cleanup."""
        self._guard.arm()
        self._entropy.reset(start["seed"], start["client"])
        self._scheduler.reset(start["seed"])
        self._scheduler.spawn(lambda: self._main_thread(driver, start), MAIN_THREAD)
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
    driver.handshake(driver.load(), channel.send)
    simulation.modules.unload_per_run_modules()
    gc.freeze()
    while True:
        message = channel.receive()
        if message["type"] == "start":
            child = os.fork()
            if child == 0:
                # A run that is stuck in a loop would not notice that Holdfast was killed.
                _prctl(_PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))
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
