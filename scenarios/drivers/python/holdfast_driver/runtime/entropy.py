"""Derives randomness and the identity of the process from the seed."""

import os
import platform
import random
import socket
import uuid

from .builtin import Builtin


class Entropy:
    """Each client gets its own random numbers, process id, host name and MAC address."""

    def __init__(self):
        self._source = random.Random(0)
        self.reset(0, "client")

    def reset(self, seed, client):
        self._source.seed(f"{client} {seed}")
        self._host = client
        self._pid = 2 + self._source.getrandbits(22)
        self._mac = self._source.getrandbits(48)
        random.seed(self._source.getrandbits(128))

    def install(self, on_use):
        """Calls `on_use()` whenever code reads a value that depends on the seed."""

        def tracked(function):
            def call(*arguments):
                on_use()
                return function(*arguments)

            return Builtin(call)

        os.urandom = random._urandom = tracked(self._source.randbytes)
        os.getrandom = lambda size, flags=0: os.urandom(size)
        os.getpid = tracked(lambda: self._pid)
        socket.gethostname = platform.node = tracked(lambda: self._host)
        socket.getfqdn = lambda name="": name or socket.gethostname()
        system = os.uname()
        os.uname = lambda: os.uname_result((system[0], self._host, *system[2:]))
        uuid.getnode = tracked(lambda: self._mac)
        uuid._generate_time_safe = None  # Makes uuid1() use `time` and `random`, not libuuid.

        real_seed = random.Random.seed

        def seed(generator, a=None, version=2):
            real_seed(generator, os.urandom(16) if a is None else a, version)

        random.Random.seed = seed
        # All functions of `random` draw from these two methods of one shared generator.
        shared = random._inst
        random.random = shared.random = tracked(shared.random)
        random.getrandbits = shared.getrandbits = tracked(shared.getrandbits)
        random.seed = shared.seed
