"""Replaces `select` and `selectors`, for simulated sockets only."""

import select
import selectors

from .builtin import Builtin
from .sockets import by_descriptor


def _descriptor(file):
    return file if isinstance(file, int) else file.fileno()


class Poll:
    """Implements select.poll() with select.select()."""

    def __init__(self):
        self._masks = {}

    def register(self, file, eventmask=select.POLLIN | select.POLLOUT):
        self._masks[_descriptor(file)] = eventmask

    modify = register

    def unregister(self, file):
        del self._masks[_descriptor(file)]

    def poll(self, timeout=None):
        readable, writable, _ = select.select(
            [file for file, mask in self._masks.items() if mask & select.POLLIN],
            [file for file, mask in self._masks.items() if mask & select.POLLOUT],
            [],
            None if timeout is None or timeout < 0 else timeout / 1000,
        )
        events = dict.fromkeys(readable, select.POLLIN)
        for file in writable:
            events[file] = events.get(file, 0) | select.POLLOUT
        return list(events.items())


def install(scheduler, reject):
    def connection_of(file):
        descriptor = _descriptor(file)
        if descriptor < 0:
            raise ValueError("file descriptor cannot be a negative integer")
        if descriptor not in by_descriptor:
            reject(f"waiting for the file descriptor {descriptor}")
        return by_descriptor[descriptor].connection

    def simulated_select(readers, writers, exceptional, timeout=None):
        readers = [(file, connection_of(file)) for file in readers]
        writers = [(file, connection_of(file)) for file in writers]

        def ready():
            return (
                [file for file, connection in readers if connection.is_readable()],
                [file for file, connection in writers if connection.is_writable()],
                [],
            )

        scheduler.wait(lambda: any(ready()), timeout)
        return ready()

    select.select = selectors.SelectSelector._select = Builtin(simulated_select)
    select.poll = Poll
    select.epoll = lambda *arguments, **keywords: reject("select.epoll")
    for name in ("DefaultSelector", "PollSelector", "EpollSelector"):
        setattr(selectors, name, selectors.SelectSelector)
