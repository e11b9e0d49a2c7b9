"""Replaces socket.socket and name resolution."""

import errno
import functools
import itertools
import os
import socket
import weakref

from .. import DriverError
from .network import Connection

# Far above any real descriptor, so that a system call on a simulated one fails.
_descriptors = itertools.count(1 << 30)
by_descriptor = weakref.WeakValueDictionary()
_strerror = functools.cache(os.strerror)


def _os_error(code):
    return OSError(code, _strerror(code))


class Socket:
    """An outgoing TCP socket with an unlimited send buffer. Socket options have no effect."""

    # Set by install().
    network = scheduler = reject = None

    def __init__(self, family=socket.AF_INET, type=socket.SOCK_STREAM, proto=0, fileno=None):
        self.family, self.type, self.proto = family, type, proto
        self.connection = Connection()
        self._descriptor = next(_descriptors)
        self._timeout = socket.getdefaulttimeout()
        self._options = {}
        self._peer = None
        self._closed = False
        self._io_refs = 0  # The open files of makefile().
        is_tcp = family in (socket.AF_INET, socket.AF_INET6) and type == socket.SOCK_STREAM
        if not is_tcp or fileno is not None:
            self.reject("a socket other than a new TCP socket")
        by_descriptor[self._descriptor] = self

    def connect(self, address):
        if not self.scheduler.can_block():
            raise DriverError("a module connects while it is imported; move that into connect()")
        if self._peer:
            raise _os_error(errno.EISCONN if self.connection.established else errno.EALREADY)
        host, port = address[:2]
        self._peer = (os.fsdecode(host), port)
        self.network.connect(self.connection, *self._peer)
        self._wait(self.connection.is_writable, errno.EINPROGRESS)
        self._raise_pending_error()

    def connect_ex(self, address):
        try:
            self.connect(address)
        except OSError as error:
            return error.errno or errno.EAGAIN
        return 0

    def send(self, data, flags=0):
        self._wait(self.connection.is_writable)
        self._raise_pending_error()
        if self.connection.ended:
            raise _os_error(errno.EPIPE)
        self.network.write(self.connection, data)
        return memoryview(data).nbytes

    def sendall(self, data, flags=0):
        self.send(data, flags)

    def recv(self, size, flags=0):
        if flags not in (0, socket.MSG_PEEK):
            self.reject(f"recv() with the flags {flags!r}")
        self._wait(self.connection.is_readable)
        received = self.connection.received
        if not received:
            self._raise_pending_error()
        data = bytes(received[:size])
        if not flags:
            del received[:size]
        return data

    def recv_into(self, buffer, nbytes=0, flags=0):
        data = self.recv(nbytes or len(buffer), flags)
        buffer[: len(data)] = data
        return len(data)

    def shutdown(self, how):
        if how != socket.SHUT_RDWR:
            self.reject("a half-closed socket")
        self.network.close(self.connection)

    def close(self):
        self._closed = True
        if not self._io_refs:
            by_descriptor.pop(self._descriptor, None)
            self._descriptor = -1
            self.network.close(self.connection)

    def fileno(self):
        return self._descriptor

    def settimeout(self, seconds):
        if seconds is not None and seconds < 0:
            raise ValueError("Timeout value out of range")
        self._timeout = seconds

    def gettimeout(self):
        return self._timeout

    def setblocking(self, blocking):
        self._timeout = None if blocking else 0.0

    def getblocking(self):
        return self._timeout != 0

    def setsockopt(self, level, option, value):
        self._options[level, option] = value

    def getsockopt(self, level, option):
        if (level, option) == (socket.SOL_SOCKET, socket.SO_ERROR):
            return self.connection.take_error()
        return self._options.get((level, option), 0)

    def getpeername(self):
        if not self.connection.established:
            raise _os_error(errno.ENOTCONN)
        return self._peer

    def getsockname(self):
        return socket.gethostname(), self.connection.id or 0

    def __getattr__(self, name):
        if hasattr(socket.SocketType, name) or name in ("accept", "dup", "sendfile"):
            self.reject(f"socket.{name}")
        raise AttributeError(name)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.close()

    __del__ = close
    makefile = socket.socket.makefile
    _decref_socketios = socket.socket._decref_socketios

    def _wait(self, condition, would_block=errno.EAGAIN):
        if self._descriptor < 0:
            raise _os_error(errno.EBADF)
        if not self._peer:
            raise _os_error(errno.ENOTCONN)
        if not self.scheduler.wait(condition, self._timeout):
            raise socket.timeout("timed out") if self._timeout else _os_error(would_block)

    def _raise_pending_error(self):
        if self.connection.error:
            raise _os_error(self.connection.take_error())


def _getaddrinfo(host, port, family=0, type=0, proto=0, flags=0):
    return [(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP, "", (host, int(port or 0)))]


def install(network, scheduler, reject):
    """Calls `reject(what)` for features that are not simulated."""
    Socket.network, Socket.scheduler, Socket.reject = network, scheduler, reject
    socket.socket = Socket
    socket.getaddrinfo = _getaddrinfo
    socket.gethostbyname = lambda host: host
